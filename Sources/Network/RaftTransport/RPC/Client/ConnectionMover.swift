internal import NIOCore

/// Moves a dialled connection to a new socket before the certificates of either side expire.
///
/// The old socket is used until the server has accepted the new one, so a failed attempt costs nothing. Open calls finish
/// where they began.
final class ConnectionMover: @unchecked Sendable {
    // @unchecked: belongs to the connection's event loop.

    /// Makes the first calls on a new connection, and reports whether to use it.
    typealias Prepare = @Sendable (_ next: RPCConnection, _ done: @escaping @Sendable (Bool) -> Void) -> Void

    /// How a connection was made.
    struct Source: Sendable {
        let tls: TLSContext
        let schedule: MoveSchedule
        /// Makes another one on the same event loop.
        let dial: @Sendable (_ done: @escaping @Sendable (RPCConnection?) -> Void) -> Void
    }

    /// The status of the streams that are left on a former socket.
    static let moved = RPCStatus(.unavailable, "the connection has moved, because its certificates expire")

    private weak var connection: SocketSeries?
    private let reloads: Bool
    private let prepare: Prepare
    private let didMove: @Sendable () -> Void
    private var timer: MoveTimer?
    private var isMoving = false

    fileprivate init(
        _ connection: RPCConnection, reloads: Bool, prepare: @escaping Prepare, didMove: @escaping @Sendable () -> Void
    ) {
        (self.reloads, self.prepare, self.didMove) = (reloads, prepare, didMove)
        self.connection = connection.sockets
    }

    fileprivate func watch() {
        guard let connection else { return }
        let socket = connection.current
        timer?.stop()
        timer = MoveTimer(connection.source.schedule, until: socket.validUntil, on: socket.channel) { self.attempt() }
    }

    private func attempt() {
        guard let source = connection?.source, connection?.current.outbox.isOpen == true, !isMoving else { return }
        isMoving = true
        if reloads { source.tls.reloadIfChanged() }
        source.dial { [self] next in
            guard let connection, let next, next.server == connection.server,
                next.socket.validUntil > connection.current.validUntil
            else { return finish(with: nil) }
            prepare(next) { [self] in finish(with: $0 ? next : nil) }
        }
    }

    private func finish(with next: RPCConnection?) {
        isMoving = false
        guard let connection, let next, let former = connection.replace(by: next.socket) else { return }
        didMove()
        watch()
        let grace = connection.source.schedule.grace(withTimeLeft: MoveTimer.timeLeft(until: former.validUntil))
        // Not at once: another thread may just have chosen the former socket for a call.
        for (delay, command) in [(.seconds(1), Command.retire(Self.moved.message)), (grace, .endStreams(Self.moved))] {
            let task = former.channel.eventLoop.scheduleTask(in: delay.timeAmount) { [outbox = former.outbox] in
                outbox.post(command)
            }
            former.channel.closeFuture.whenComplete { _ in task.cancel() }
        }
    }
}

extension RPCConnection {
    /// Lets the connection outlast its certificates if they are renewed. Streams end some time after each move.
    ///
    /// - Parameters:
    ///   - reloads: whether to read changed certificate files before each attempt.
    ///   - prepare: makes the first calls on the new connection, and reports on its event loop whether to use it.
    ///   - didMove: called on the event loop when calls and streams begin to use the new socket.
    package func moveBeforeExpiry(
        reloads: Bool = false,
        prepare: @escaping @Sendable (RPCConnection, @escaping @Sendable (Bool) -> Void) -> Void = { $1(true) },
        didMove: @escaping @Sendable () -> Void = {}
    ) {
        let mover = ConnectionMover(self, reloads: reloads, prepare: prepare, didMove: didMove)
        socket.channel.eventLoop.execute { mover.watch() }
    }
}
