/// Counts the callers that wait for new entries at a node. Safe to use on any thread.
///
/// Without such callers a follower saves work in two ways: it learns of commits later (``NoticeWaiver``), and it applies
/// them later (``ApplyDelay``).
///
/// Watches, `changes`, `statuses`, and waits for a state, a status or an index count as waiting, and so do recent reads
/// that ask no leader. The key-value server and a plain state machine may act on each command, so they always count as
/// waiting, as does a node of a `TestCluster`.
package final class CommitWaiters: Sendable {
    /// Nil if the node may have waiters that it does not know.
    private let rules: Locked<CommitWaiterRules>?
    private let delay: ApplyDelay?
    private let node: MessageQueue<Message>

    init(_ settings: Configuration, node: MessageQueue<Message>, delay: ApplyDelay?) {
        rules = settings.environment.knowsAllWaiters ? Locked(CommitWaiterRules()) : nil
        self.delay = delay
        self.node = node
    }

    /// Makes the node learn of each commit and apply it promptly, until ``endWait()``. Reads need not call it.
    package func beginWait() {
        delay?.beginWait()
        update { $0.beginWait() }
    }

    package func endWait() {
        delay?.endWait()
        update { $0.endWait(now: node.loop.now) }
    }

    /// Notes a read that does not ask the leader for its commit index.
    func noteRead() { update { $0.noteRead(now: node.loop.now) } }

    /// Call it about once per heartbeat interval, while the node has steps.
    func expire(now: Instant) { update { $0.expire(now: now) } }

    private func update(_ change: (inout CommitWaiterRules) -> Void) {
        rules?.withLock { rules in
            let hadWaiters = rules.hasWaiters
            change(&rules)
            guard rules.hasWaiters != hadWaiters else { return }
            // The message is posted under the lock, so that the node gets the changes in order.
            node.post(.local(.commitWaiters(arePresent: rules.hasWaiters)), wakes: rules.hasWaiters)
        }
    }
}
