internal import Raft

/// Decides when a replica is reconciled: at once if there is news, and otherwise after it has been out of order for a
/// while. Without a leader that time doubles twice, until a host becomes reachable.
///
/// `openedCount` is always ``HostConnections/openedCount``, which grows whenever a host becomes reachable.
struct ReconcileSchedule {
    /// Whether the next scan reconciles the replica, without waiting.
    var isUrgent = false
    /// When it was last in order, or last reconciled.
    private(set) var reconciledAt: Instant
    /// How often a leader has asked it to join. That outdates the answers to earlier questions.
    private(set) var joinCount = 0
    private var isAsking = false
    /// How often the hosts were asked since it had a leader, or since one became reachable.
    private var attemptCount = 0
    private var lastOpenedCount = 0
    /// The `openedCount` at which the other hosts were last told of its recovery.
    private var announcedAt: Int?

    init(now: Instant) { reconciledAt = now }

    /// Takes what a scan has seen, and returns whether the replica is due.
    mutating func note(_ summary: ReplicaSummary, isMoving: Bool, openedCount: Int, now: Instant, patience: Duration)
        -> Bool
    {
        if summary.isInOrder, !isMoving { reconciledAt = now }
        if summary.hasLeader || lastOpenedCount != openedCount {
            attemptCount = 0
            lastOpenedCount = openedCount
        }
        if isAsking { return false }
        if summary.hasEnded || summary.isRemoved || isUrgent { return true }
        if summary.isRecovered, summary.role != .stopped, announcedAt != openedCount { return true }
        return now - reconciledAt >= patience * (1 << min(attemptCount, 2))
    }

    mutating func noteJoin(at now: Instant) {
        joinCount += 1
        reconciledAt = now
    }

    mutating func begin(at now: Instant) {
        reconciledAt = now
        isUrgent = false
    }

    mutating func noteQuestion(openedCount: Int) {
        isAsking = true
        announcedAt = openedCount
        attemptCount += 1
    }

    /// - Parameter areComplete: whether every connected host has answered, and none of their replicas was starting.
    mutating func noteAnswers(areComplete: Bool) {
        isAsking = false
        if !areComplete { announcedAt = nil }
    }
}
