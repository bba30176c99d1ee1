internal import NIOCore
internal import Raft
internal import Synchronization

/// The sockets that one ``RPCConnection`` has used, which is their only owner.
///
/// A separate object, because the ``ConnectionMover`` needs a weak reference. That triples the cost of each retain and
/// release, and every call retains its connection several times.
final class SocketSeries: Sendable {
    typealias Socket = RPCConnection.Socket

    let server: Principal
    let source: ConnectionMover.Source
    private let first: Socket
    /// The sockets after the first, the current one last.
    private let later = Locked<(sockets: [Socket], isClosed: Bool)>(([], false))

    init(_ socket: Socket, server: Principal, source: ConnectionMover.Source) {
        (first, self.server, self.source) = (socket, server, source)
    }

    var current: Socket { later.withLock { $0.sockets.last } ?? first }

    /// - Returns: the former socket; nil if either has closed, and nothing was replaced.
    func replace(by next: Socket) -> Socket? {
        later.withLock { later in
            let former = later.sockets.last ?? first
            guard !later.isClosed, former.outbox.isOpen, next.outbox.isOpen else { return nil }
            later.sockets = later.sockets.filter(\.channel.isActive) + [next]
            former.isReplaced.store(true, ordering: .relaxed)
            return former
        }
    }

    /// Accepts no further socket, and returns those to close.
    func end() -> [Socket] {
        later.withLock { later in
            later.isClosed = true
            return [first] + later.sockets
        }
    }
}
