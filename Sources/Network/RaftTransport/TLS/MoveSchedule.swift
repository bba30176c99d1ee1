/// Decides when a connection tries to move to a new one, because its certificates will expire. Pure.
///
/// Neither side knows when the other one renews its certificate. So the first attempt comes when about a third of the
/// connection's time is left, the next one at a third of that, and so on.
///
/// A client opens the new connection before it closes the old one, so the node's limits must leave room for both.
struct MoveSchedule: Sendable {
    /// The share of the time that is left after a pause. It varies, so that connections do not all move at once.
    var share = 0.25...0.4
    /// Time beyond this does not make the first attempt earlier.
    var horizon = Duration.seconds(3 * 3600)
    var minimumPause = Duration.milliseconds(500)
    var maximumGrace = Duration.seconds(60)

    /// Returns the time until the next attempt.
    ///
    /// - Parameter jitter: from 0 to 1.
    func pause(withTimeLeft left: Duration, jitter: Double) -> Duration {
        // An expired certificate ends a connection only where a watcher runs.
        guard left > .zero else { return max(minimumPause, min(.zero - left, .seconds(60))) }
        let share = share.lowerBound + (share.upperBound - share.lowerBound) * jitter
        return max(minimumPause, left - min(left, horizon) * share)
    }

    /// Returns how long the streams of a former connection stay open.
    func grace(withTimeLeft left: Duration) -> Duration { min(max(left / 2, .seconds(1)), maximumGrace) }
}
