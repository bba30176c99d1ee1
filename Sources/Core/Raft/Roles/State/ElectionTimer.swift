/// The time at which to start an election if no leader appears. Each reset draws a new random time (Raft §5.2).
struct ElectionTimer: Sendable {
    private(set) var deadline: Instant?

    mutating func reset(now: Instant, range: ClosedRange<Duration>, random: inout RandomSource) {
        deadline = now + random.duration(in: range)
    }

    mutating func set(_ moment: Instant) { deadline = moment }

    mutating func stop() { deadline = nil }

    func isDue(_ now: Instant) -> Bool { deadline.map { now >= $0 } ?? false }
}

/// The earlier of two times, either of which may be nil for never.
func earliest(_ a: Instant?, _ b: Instant?) -> Instant? {
    guard let a, let b else { return a ?? b }
    return min(a, b)
}
