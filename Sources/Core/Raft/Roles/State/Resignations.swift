/// When a node has given up its leadership because of its links.
///
/// A small request may pass where a leader's messages do not, and a link may come and go. Leadership would then move back
/// and forth, so each repetition doubles the node's waits.
struct Resignations: Sendable {
    private var count = 0
    private var forgottenAt = Instant.zero
    /// Until when the node does not want the leadership back.
    private(set) var declinesUntil = Instant.zero

    private static let maximumCount = 6
    /// Longer than the longest wait.
    private static let memory = Duration.seconds(2 * 3600)

    /// How many times longer than at first the node waits.
    func factor(now: Instant) -> Int { now < forgottenAt ? 1 << count : 1 }

    mutating func note(now: Instant, decliningFor duration: Duration = .zero) {
        declinesUntil = max(declinesUntil, now + duration * factor(now: now))
        count = now < forgottenAt ? min(count + 1, Self.maximumCount) : 1
        forgottenAt = now + Self.memory
    }
}

extension NodeState {
    /// Whether a write is overdue for a healthy disk, or one of the last two was. Only faster writes end that: an idle
    /// disk proves nothing.
    var hasSlowDisk: Bool { max(oldestWriteAge, pace.longestRecentWrite) > usualLongestWrite }

    /// See ``HeartbeatReply/declinesLeadership``.
    var declinesLeadership: Bool { now < resignations.declinesUntil || hasSlowDisk }
}
