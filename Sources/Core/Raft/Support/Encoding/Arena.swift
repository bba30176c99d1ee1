internal import RaftPlatform

/// Memory for one protobuf-c message. It is freed all at once, and has a limit that hostile messages cannot exceed.
///
/// The unpacker of protobuf-c allocates as much as a message *claims* to contain, with one allocation per field. Here
/// an allocation only moves a pointer forward (2 to 13 times cheaper than malloc), and exceeding the limit fails the
/// message instead of the process.
package struct Arena {
    private var next: UnsafeMutableRawPointer?
    private var left = 0
    private var budget: Int
    /// Whether an allocation has exceeded the budget.
    package private(set) var isExceeded = false
    /// The blocks from malloc, as a linked list: each begins with a pointer to the previous one.
    private var blocks: UnsafeMutableRawPointer?

    /// The owner must call ``release()``.
    package init(budget: Int) { self.budget = budget }

    /// Lends an arena whose first KiB is on the stack, which is enough for most messages.
    package static func with(budget: Int, _ body: (UnsafeMutablePointer<Arena>) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: 1024, alignment: 16) { chunk in
            var arena = Arena(budget: budget)
            (arena.next, arena.left) = (chunk.baseAddress, chunk.count)
            body(&arena)
            arena.release()
        }
    }

    /// The `alloc` of a `ProtobufCAllocator` whose data points to an arena.
    package static var callback: @convention(c) (UnsafeMutableRawPointer?, Int) -> UnsafeMutableRawPointer? {
        { arena, size in arena?.assumingMemoryBound(to: Arena.self).pointee.allocate(size) }
    }

    /// Allocates memory aligned to 16 bytes; returns nil if the budget is exceeded.
    package mutating func allocate(_ size: Int) -> UnsafeMutableRawPointer? {
        guard size >= 0, size <= min(budget, .max - 32) else {
            isExceeded = true
            return nil
        }
        let size = (size + 15) & ~15
        if size > left {
            let room = max(size, 8192)
            guard let block = malloc(room + 16) else { return nil }
            block.storeBytes(of: blocks, as: UnsafeMutableRawPointer?.self)
            (blocks, next, left) = (block, block + 16, room)
        }
        defer { next? += size }
        left -= size
        budget -= size
        return next
    }

    package mutating func release() {
        while let block = blocks {
            blocks = block.load(as: UnsafeMutableRawPointer?.self)
            free(block)
        }
    }
}
