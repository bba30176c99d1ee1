internal import Raft
internal import RaftKeyValue
internal import Synchronization

/// Holds answers back until this node has applied their writes, so that its own reads see what it has acknowledged.
final class RevisionWaits: Sendable {
    private struct Wait {
        let revision: UInt64
        let deadline: Duration
        let done: @Sendable (_ isApplied: Bool) -> Void
    }
    private let published: PublishedState
    private let commitWaiters: CommitWaiters?
    private let now: @Sendable () -> Duration
    private let waits = Locked<[Wait]>([])
    private let hasWaits = Atomic(false)

    init(_ published: PublishedState, _ commitWaiters: CommitWaiters?, now: @escaping @Sendable () -> Duration) {
        self.commitWaiters = commitWaiters
        self.published = published
        self.now = now
    }

    /// - Parameter done: called once, on any thread.
    func wait(for revision: UInt64, within timeout: Duration, done: @escaping @Sendable (_ isApplied: Bool) -> Void) {
        let wait = Wait(revision: revision, deadline: now() + timeout, done: done)
        commitWaiters?.beginWait()
        waits.withLock { waits in
            waits.append(wait)
            hasWaits.store(true, ordering: .sequentiallyConsistent)
        }
        // It may have been applied before the flag was set.
        if published.current >= revision { release() }
    }

    /// Call this after each batch of commands.
    func release() { end(dueAt: nil) }

    /// Also ends the waits whose time is over.
    func expire() { end(dueAt: now()) }

    func stop() { end(dueAt: .seconds(Int64.max)) }

    private func end(dueAt time: Duration?) {
        guard hasWaits.load(ordering: .sequentiallyConsistent) else { return }
        let current = published.current
        func isOver(_ wait: Wait) -> Bool { wait.revision <= current || time.map { wait.deadline <= $0 } ?? false }
        let ended = waits.withLock { waits in
            let ended = waits.filter(isOver)
            if !ended.isEmpty { waits.removeAll(where: isOver) }
            hasWaits.store(!waits.isEmpty, ordering: .sequentiallyConsistent)
            return ended
        }
        for wait in ended {
            commitWaiters?.endWait()
            wait.done(wait.revision <= current)
        }
    }
}
