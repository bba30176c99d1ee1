/// Decides whether callers wait for new entries at a node.
struct CommitWaiterRules: Sendable {
    /// A caller that has waited or read is likely to do so again, and counts as waiting for this long.
    static let gracePeriod = Duration.seconds(2)

    /// It begins as true, like ``NodeState/hasCommitWaiters``, so a node gets no message about it before its first step.
    private(set) var hasWaiters = true
    private var count = 0
    private var lastCallAt: Instant?

    mutating func beginWait() {
        count += 1
        hasWaiters = true
    }

    mutating func endWait(now: Instant) {
        count -= 1
        lastCallAt = now
    }

    mutating func noteRead(now: Instant) {
        lastCallAt = now
        hasWaiters = true
    }

    mutating func expire(now: Instant) {
        if let lastCallAt, now - lastCallAt < Self.gracePeriod { return }
        hasWaiters = count > 0
    }
}
