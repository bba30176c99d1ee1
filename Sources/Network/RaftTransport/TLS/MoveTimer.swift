internal import NIOCore
internal import Raft

/// Tells the handlers of another protocol that the client's certificate expires soon. They should ask it to make its next
/// calls on a new connection, and go on serving this one.
package struct ConnectionShouldMoveEvent: Sendable {
    package init() {}
}

/// Follows a ``MoveSchedule`` for as long as a channel is open.
final class MoveTimer: @unchecked Sendable {
    // @unchecked: belongs to the channel's event loop.
    private let schedule: MoveSchedule
    private let end: Int64
    private let eventLoop: any EventLoop
    private var attempt: (@Sendable () -> Void)?
    private var task: Scheduled<Void>?

    /// Starts the timer, on the channel's event loop.
    ///
    /// - Parameter end: when the certificates expire, in seconds since 1970.
    init(_ schedule: MoveSchedule, until end: Int64, on channel: any Channel, attempt: @escaping @Sendable () -> Void) {
        (self.schedule, self.end, self.attempt, eventLoop) = (schedule, end, attempt, channel.eventLoop)
        plan()
        channel.closeFuture.whenComplete { [self] _ in stop() }
    }

    static func timeLeft(until end: Int64) -> Duration { .seconds(end) - .nanoseconds(WallClock.nanoseconds) }

    func stop() {
        attempt = nil
        task.take()?.cancel()
    }

    private func plan() {
        let left = Self.timeLeft(until: end)
        wait(untilTimeLeft: left - schedule.pause(withTimeLeft: left, jitter: .random(in: 0...1)))
    }

    /// Certificates expire by the wall clock, which may be set meanwhile.
    private func wait(untilTimeLeft due: Duration) {
        task = eventLoop.scheduleTask(in: min(Self.timeLeft(until: end) - due, .seconds(60)).timeAmount) { [self] in
            guard let attempt else { return }
            guard Self.timeLeft(until: end) <= due else { return wait(untilTimeLeft: due) }
            plan()
            attempt()
        }
    }
}
