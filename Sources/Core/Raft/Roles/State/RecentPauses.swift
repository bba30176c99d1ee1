/// The longest recent pause of a node's thread. A leader sends no heartbeats in such a pause, and every voter may become
/// leader, so derived timers outlast the pauses of all voters.
struct RecentPauses: Sendable {
    private var milliseconds: UInt16 = 0
    private var forgottenAt: Instant = .zero

    /// Pauses raise the election timeout to at most this. A longer one is a failure, and another member should lead.
    private static var limit: Duration { .milliseconds(1920) }
    private static var memory: Duration { .seconds(600) }

    /// The election timeout for a pause. The next one may be longer.
    static func electionTimeout(for pause: Duration) -> Duration { min(pause * 3, limit) }

    mutating func note(_ pause: Duration, now: Instant) {
        let known = longestMilliseconds(now: now)
        // Much shorter pauses do not keep a long one in memory.
        guard pause < Self.limit, pause * 2 >= .milliseconds(known) else { return }
        milliseconds = max(known, UInt16((pause / .milliseconds(1)).rounded()))
        forgottenAt = now + Self.memory
    }

    func longestMilliseconds(now: Instant) -> UInt16 { milliseconds > 0 && now < forgottenAt ? milliseconds : 0 }
}
