/// A leader's question to its followers, in its heartbeats: which members do they reach? See ``ReachProbe``.
///
/// It is asked only while the leader cannot commit, or looks for a successor that reaches several zones.
struct ReachSurvey: Sendable {
    private var period: ClosedRange<Instant>?
    /// The latest answer of each follower.
    private(set) var reports: [NodeID: [NodeID]] = [:]
    /// Since when the answers have shown that others could commit what this leader cannot.
    var alternativeSince: Instant?

    var isOpen: Bool { period != nil }

    func age(now: Instant) -> Duration { period.map { now - $0.lowerBound } ?? .zero }

    mutating func keepOpen(now: Instant, for duration: Duration) {
        period = min(period?.lowerBound ?? now, now)...(now + duration)
    }

    mutating func expire(now: Instant) {
        if let period, now > period.upperBound { self = ReachSurvey() }
    }

    mutating func note(_ reached: [NodeID], by follower: NodeID) {
        if isOpen { reports[follower] = reached }
    }
}
