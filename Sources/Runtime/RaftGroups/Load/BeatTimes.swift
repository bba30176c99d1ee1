internal import Raft

/// The round trips of the beats to another host. It answers each one in order, on the thread of its groups, so they also
/// show how much work waits at both ends.
struct BeatTimes {
    private static let maximumCount = 32

    private var counts = (sent: 0, answered: 0)
    private var awaited: (number: Int, since: Instant)?
    /// The newest is last.
    private var samples: [Duration] = []
    private(set) var shortest = ShortestRoundTrip()

    mutating func connected() {
        counts = (0, 0)
        awaited = nil
        // The other host may have moved.
        shortest = ShortestRoundTrip()
    }

    /// - Parameter isSilent: whether the other host has failed, so that the answer would measure an outage.
    mutating func sent(isSilent: Bool, now: Instant) {
        counts.sent += 1
        awaited = isSilent ? nil : awaited ?? (counts.sent, now)
    }

    mutating func answered(now: Instant) {
        counts.answered += 1
        guard let (number, since) = awaited, counts.answered >= number else { return }
        awaited = nil
        if samples.count == Self.maximumCount { samples.removeFirst() }
        samples.append(now - since)
        shortest.note(now - since)
    }

    /// The time that nine of ten beats need at most; the shortest while too few are measured.
    var roundTrip: Duration? { samples.count < 8 ? samples.min() : samples.sorted()[samples.count * 9 / 10 - 1] }

    /// How much longer than the way itself the current or the last beat takes.
    func delay(now: Instant) -> Duration {
        max(samples.last ?? .zero, awaited.map { now - $0.since } ?? .zero) - (samples.min() ?? .zero)
    }
}
