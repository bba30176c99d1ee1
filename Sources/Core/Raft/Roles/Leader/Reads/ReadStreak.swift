/// Decides which peers a round for reads asks. A quorum's answers are enough, and each further one only costs time.
///
/// A read after a pause asks all peers, which needs no timer. While each round follows closely on the last one, it asks
/// only those that were the first to answer. That choice is a guess, so the others are asked if it delays a read.
struct ReadStreak: Sendable {
    /// A longer time between two rounds ends the streak.
    static let longestPause = Duration.milliseconds(1)
    static let patience = RoundTrip.farAway

    /// Peers that form a quorum with the leader; empty if the next round must ask all.
    private var quickest: [NodeID] = []
    private var confirmedAt = Instant.zero
    /// When the round under way asks all peers; nil if it has done so.
    private(set) var asksAllAt: Instant?

    /// Returns the peers that a new round asks; nil for all.
    mutating func beginRound(now: Instant) -> [NodeID]? {
        guard !quickest.isEmpty, now - confirmedAt <= Self.longestPause else { return nil }
        asksAllAt = now + Self.patience
        return quickest
    }

    /// Returns whether the round under way must ask all peers now.
    mutating func losesPatience(now: Instant) -> Bool {
        guard let asksAllAt, now >= asksAllAt else { return false }
        self.asksAllAt = nil
        return true
    }

    /// - Parameter first: the peers whose answers have confirmed the round. Only evaluated if all were asked.
    mutating func noteConfirmed(by first: @autoclosure () -> [NodeID], now: Instant) {
        if asksAllAt.take() == nil { quickest = first() }
        confirmedAt = now
    }

    /// Lets the next round ask all peers, because others may have become quicker.
    mutating func forgetQuickest() { quickest = [] }
}
