internal import CProtobufC

/// An allocator for unpacking one message. It hands out a single block from front to back, which is released as a
/// whole.
///
/// If a message needs more, as a malicious one may, unpacking fails without allocating anything.
enum UnpackArena {
    private struct State {
        var next: UnsafeMutableRawPointer
        var left: Int
    }

    private static let alignment = 16

    /// Calls `body` with an allocator of `byteCount` bytes, which are released when it returns.
    ///
    /// Up to 1 KiB they are on the stack. Heap blocks of about that size are especially expensive, and every command
    /// needs one on every node.
    static func withAllocator<Result>(
        byteCount: Int, _ body: (UnsafeMutablePointer<ProtobufCAllocator>) throws -> Result
    ) throws -> Result {
        try withUnsafeTemporaryAllocation(byteCount: byteCount, alignment: alignment) { block in
            var state = State(next: block.baseAddress!, left: block.count)
            return try withUnsafeMutablePointer(to: &state) { state in
                var allocator = ProtobufCAllocator(
                    alloc: { data, size in
                        let state = data!.assumingMemoryBound(to: State.self)
                        let (padded, overflow) = size.addingReportingOverflow(UnpackArena.alignment - 1)
                        let take = padded & ~(UnpackArena.alignment - 1)
                        guard !overflow, take <= state.pointee.left else { return nil }
                        defer {
                            state.pointee.next += take
                            state.pointee.left -= take
                        }
                        return state.pointee.next
                    },
                    free: { _, _ in },
                    allocator_data: UnsafeMutableRawPointer(state))
                return try body(&allocator)
            }
        }
    }
}
