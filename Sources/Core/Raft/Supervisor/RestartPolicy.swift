/// Decides when the ``StreamSupervisor`` restarts the failed replication stream to one peer.
///
/// A failed stream is always restarted, however often it fails, because a leader must never give up a peer. The pause
/// before the restart doubles with each failure, from ``Configuration/minimumBackoff`` to
/// ``Configuration/maximumBackoff``. It starts again from the minimum once a stream has stayed open for the maximum. So
/// a peer that accepts connections and closes them at once is retried as slowly as one that is unreachable.
struct RestartPolicy: Sendable {
    private var backoff: Backoff
    /// How long a stream must stay open to count as a success.
    private let stableDuration: Duration
    /// When the current stream reached the peer; nil if it has not.
    private var openedAt: Instant?

    init(_ settings: borrowing Configuration) {
        backoff = Backoff(minimum: settings.minimumBackoff, maximum: settings.maximumBackoff)
        stableDuration = settings.maximumBackoff
    }

    mutating func streamOpened(now: Instant) { openedAt = now }

    /// Returns how long to wait before the next stream.
    mutating func streamFailed(now: Instant, _ random: inout RandomSource) -> Duration {
        if let openedAt = openedAt.take(), now - openedAt >= stableDuration { backoff.reset() }
        return backoff.pause(&random)
    }
}
