/// When and how quickly a peer answers its leader.
struct PeerContact: Sendable {
    /// Why the latest stream ended or could not be opened; nil while one is open.
    private(set) var lastFailure: String?
    /// When the peer last answered in this term. Until its first answer, when this leader first contacted it.
    private(set) var answeredAt: Instant
    private(set) var hasAnswered = false
    /// Since when the peer has been steady at every check; nil if it was not at the last one. See
    /// ``Configuration/steadyInterval``.
    private(set) var steadySince: Instant?
    var roundTrip = RoundTrip()

    init(now: Instant) { answeredAt = now }

    mutating func streamStarted() { lastFailure = nil }

    mutating func streamEnded(_ reason: String) {
        lastFailure = reason
        steadySince = nil
        roundTrip.streamEnded()
    }

    mutating func answered(now: Instant) {
        answeredAt = now
        hasAnswered = true
    }

    mutating func noteSteady(_ isSteady: Bool, now: Instant) { steadySince = isSteady ? steadySince ?? now : nil }

    func isSteady(_ state: borrowing NodeState) -> Bool {
        let (now, interval) = (state.now, state.settings.steadyInterval)
        return steadySince.map { now - $0 >= interval } ?? false
    }

    /// Whether the peer has answered in this term and within `limit`. An open stream alone proves nothing: it can
    /// outlive the peer for a long time.
    func hasAnswered(within limit: Duration, now: Instant) -> Bool { hasAnswered && now - answeredAt < limit }

    /// Whether distance, and not load, makes the round trips long. Only then does compression save time.
    var isLongWay: Bool { isFarAway && !roundTrip.wasNearRecently }

    /// Whether the latest round trips were as long as those to another data center.
    var isFarAway: Bool { roundTrip.shortest.map { $0 >= RoundTrip.farAway } ?? false }
}
