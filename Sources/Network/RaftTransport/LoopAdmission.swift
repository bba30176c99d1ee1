internal import Raft
internal import Synchronization

/// Counts the work that other threads are passing to an event loop, so that the loop is not shut down under it.
///
/// SwiftNIO drops such work without telling the caller. A lock would do too, but would be held while the loop is woken.
///
/// Invariant: once the completion of ``close(_:)`` has been called, nothing is admitted, and all admitted work has left.
final class LoopAdmission: Sendable {
    private let count = Atomic(0)
    private let closed = Atomic(false)
    private let whenEmpty = Locked<Block?>(nil)

    var isClosed: Bool { closed.load(ordering: .sequentiallyConsistent) }

    /// Returns whether the event loop may be used. If so, call ``leave()`` once the work has reached it.
    func admit() -> Bool {
        // Late callers do not count, because they could keep the count above zero for ever.
        guard !isClosed else { return false }
        count.add(1, ordering: .sequentiallyConsistent)
        guard isClosed else { return true }
        leave()
        return false
    }

    func leave() {
        guard count.subtract(1, ordering: .sequentiallyConsistent).newValue == 0, isClosed else { return }
        whenEmpty.withLock { $0.take() }?.activate()
    }

    /// Admits nothing more.
    func close() { closed.store(true, ordering: .sequentiallyConsistent) }

    /// Admits nothing more, and calls `done` on any thread once all admitted work has left. Call it only once.
    func close(_ done: @escaping @Sendable () -> Void) {
        count.add(1, ordering: .sequentiallyConsistent)
        whenEmpty.withLock { $0 = Block(done) }
        close()
        leave()
    }
}
