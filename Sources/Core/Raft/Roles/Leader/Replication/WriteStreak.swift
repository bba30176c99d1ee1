/// Decides how long a leader waits for an append that would carry a commit to its peers; see ``CommitNotice``.
///
/// A write after a pause is announced at once, which needs no timer. While each write follows closely on the last one, the
/// next is likely to do so too. The wait then grows with the streak, so that many writes share a timer, and a short streak
/// delays a waiting reader only a little.
struct WriteStreak: Sendable {
    /// A longer time without an append or a commit ends the streak.
    static let longestPause = Duration.milliseconds(1)
    static let longestDelay = ApplyDelay.usualLength

    private var beganAt = Instant.zero
    private var activeAt: Instant?
    private(set) var noticeDelay = Duration.zero

    mutating func noteAppend(now: Instant) {
        if activeAt.map({ now - $0 > Self.longestPause }) ?? true { beganAt = now }
        activeAt = now
        noticeDelay = min(now - beganAt, Self.longestDelay)
    }

    mutating func noteCommit(now: Instant) { activeAt = now }
}
