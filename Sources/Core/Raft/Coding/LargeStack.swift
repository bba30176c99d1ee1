internal import RaftPlatform

/// Runs a coder, which takes stack for each level of a value. One that is too deep for the calling thread is coded again
/// on a thread with a large stack, for which the caller waits.
///
/// - Parameters:
///   - hasLargeStack: Whether the calling thread is known to have megabytes of stack. The limits do not depend on it.
///   - body: Gets the maximum depth, and throws ``CBOR/TooDeep`` above it.
func withEnoughStack<Value>(
    for kind: CBOR.Use, hasLargeStack: Bool = raft_has(RAFT_LARGE_STACKS),
    _ body: (_ maximumDepth: Int) throws -> Value
) throws -> Value {
    let safeDepth = hasLargeStack ? CBOR.usualDepth : smallStackBytes / levelBytes
    let limit = kind == .command ? CBOR.usualDepth : CBOR.greatestDepth
    do { return try body(safeDepth) } catch let error as CBOR.TooDeep { if safeDepth == limit { throw error } }
    return try withLargeStack(limit: limit, body)
}

/// Not inlined, because the caller would then look up the result's type for every value.
@inline(never)
private func withLargeStack<Value>(limit: Int, _ body: (_ maximumDepth: Int) throws -> Value) throws -> Value {
    var result: Result<Value, any Error>?
    try onLargeStack(byteCount: limit * levelBytes) { result = Result { try body(limit) } }
    return try result!.get()
}

/// A level takes up to about 4 KiB in a debug build. Only the pages that are used take memory.
private let levelBytes = 16 << 10
/// The stack of the threads that run tasks on macOS. It cannot be changed.
private let smallStackBytes = 512 << 10

private func onLargeStack(byteCount: Int, _ work: () -> Void) throws(RaftError) {
    // Unsafe: the thread gets a pointer to `work`, which is valid because the thread ends before this function does.
    let code = withoutActuallyEscaping(work) { work in
        let box = UnsafeMutablePointer<() -> Void>.allocate(capacity: 1)
        box.initialize(to: work)
        defer { box.deinitialize(count: 1).deallocate() }
        var thread: UInt = 0
        let code = raft_thread_start(byteCount, &thread, box) { box in
            box?.assumingMemoryBound(to: (() -> Void).self).pointee()
            return nil
        }
        return code == 0 ? raft_thread_join(thread) : code
    }
    guard code == 0 else {
        throw RaftError(.overloaded, "cannot start a thread for a deep value: \(String(cString: strerror(code)))")
    }
}
