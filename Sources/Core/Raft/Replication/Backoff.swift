/// The pause before another attempt. It doubles each time, up to a maximum. It has random jitter, so that nodes that
/// lost contact at the same moment do not all reconnect at the same moment.
struct Backoff: Sendable {
    private let minimum: Duration
    private let maximum: Duration
    private var next: Duration

    init(minimum: Duration, maximum: Duration) {
        self.minimum = minimum
        self.maximum = maximum
        next = minimum
    }

    /// Returns the next pause: at least half of the current step and at most all of it.
    mutating func pause(_ random: inout RandomSource) -> Duration {
        defer { next = min(next * 2, maximum) }
        return random.duration(in: (next / 2)...next)
    }

    /// Starts again from the minimum, after a success.
    mutating func reset() { next = minimum }
}
