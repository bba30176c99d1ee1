internal import NIOCore
internal import NIOPosix
package import Raft

/// The TLS connections between hosts of many groups: two streams of bytes on each. Everything happens on one loop.
package final class HostWire: Sendable {
    /// Hears of one connection, never during a call of the wire or a session.
    package protocol Listener: AnyObject, Sendable {
        func opened(_ session: Session)
        func received(_ bytes: [UInt8], isBulk: Bool)
        func ended(_ reason: String, isBroken: Bool)
    }

    private let calls = Locked<[(Method, ServiceTable.Handler)]>([])
    private let routes: PeerRoutes
    private let admitted: Set<NodeID>?
    private let eventLoop: any EventLoop
    private let limits: TransportLimits
    /// Only probes, and starts the listeners.
    private let transport: TLSTransport

    /// - Parameter admitted: the only hosts that may call or be called; nil for all.
    package init(
        server: RPCServer, peerServer: RPCServer?, routes: PeerRoutes, admitted: Set<NodeID>?, loop: NIOLoop,
        limits: TransportLimits
    ) {
        (self.routes, self.admitted, self.limits, eventLoop) = (routes, admitted, limits, loop.eventLoop)
        transport = TLSTransport(server: server, peerServer: peerServer, routes: routes, loop: loop, limits: limits)
    }

    /// Sets the handler of a unary method. Call it before the start.
    package func serve(_ method: Method, _ handler: @escaping ServiceTable.Handler) {
        calls.withLock { $0.append((method, handler)) }
    }

    /// Starts the server.
    package func start(accepting: @escaping @Sendable (NodeID, Session) -> any Listener) {
        var table = ServiceTable()
        HostMoves.offer(&table)
        routes.revocations?.offer(in: &table)
        for (method, handler) in calls.withLock({ exchange(&$0, with: []) }) {
            table.register(method) { [admitted] call in
                guard let host = call.principal.node, admitted?.contains(host) == false else { return handler(call) }
                call.fail(RPCStatus(.permissionDenied, Self.unlisted(host)))
            }
        }
        table.register(PeerService.hello(.peer)) {
            $0.fail(RPCStatus(.failedPrecondition, "this is a host of many groups, and takes no single nodes"))
        }
        table.add(
            HostMethods.light,
            .connectedStream { [admitted] stream, connection in
                if let host = connection.principal.node, admitted?.contains(host) == false {
                    return .failure(RPCStatus(.permissionDenied, Self.unlisted(host)))
                }
                if let session = connection.attachment as? Session, session.successor === connection {
                    return session.adopt(stream) ? .success(session) : .failure(Self.disorder)
                }
                guard connection.attachment == nil else { return .failure(Self.disorder) }
                let session = Session()
                (session.light.stream, session.accepted, connection.attachment) = (stream, connection, session)
                return .success(session)
            })
        table.add(
            HostMethods.bulk,
            .connectedStream { stream, connection in
                if let session = connection.attachment as? Session, session.successor === connection {
                    return session.adopt(stream) ? .success(session) : .failure(Self.disorder)
                }
                guard let session = connection.attachment as? Session, session.light.stream != nil,
                    session.bulk.stream == nil,
                    let host = connection.principal.node
                else { return .failure(Self.disorder) }
                session.bulk.stream = stream
                session.listener = accepting(host, session)
                return .success(session)
            })
        for server in transport.memberServers { server.serve(.peer, table, on: eventLoop) }
        transport.startServers()
    }

    private static func unlisted(_ host: NodeID) -> String {
        "host \(host) is not listed, and acceptsUnlistedHosts is off; add it to the `hosts` of every host"
    }

    private static var disorder: RPCStatus {
        RPCStatus(.failedPrecondition, "open the light stream and then the bulk stream, once each")
    }

    package func dial(_ host: NodeID, at address: String, _ listener: any Listener) {
        let dial = routes.dial(to: address, purpose: .peer, on: eventLoop, limits: limits) { result in
            switch result {
            case .failure(let status): listener.ended(status.message, isBroken: false)
            case .success(let connection):
                let session = Session()
                (session.listener, session.dialled) = (listener, connection)
                session.light.stream = connection.open(HostMethods.light, session)
                session.bulk.stream = connection.open(HostMethods.bulk, session)
                HostMoves.enable(for: session, timeout: self.limits.handshakeTimeout)
                listener.opened(session)
            }
        }
        begin(dial, to: host, timeout: limits.handshakeTimeout)
    }

    /// Opens a connection for unary methods, on another thread than the wire's.
    package func connect(
        to host: NodeID, at address: String, timeout: Duration,
        done: @escaping @Sendable (Result<RPCConnection, RPCStatus>) -> Void
    ) {
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let dial = routes.dial(to: address, purpose: .peer, on: eventLoop, limits: limits) { result in
            try? result.get().moveBeforeExpiry()
            done(result)
        }
        begin(dial, to: host, timeout: timeout)
    }

    private func begin(_ dial: Dial, to host: NodeID, timeout: Duration) {
        if admitted?.contains(host) == false { dial.refuse(Self.unlisted(host)) }
        dial.begin(timeout: timeout) { principal in
            principal.node == host
                ? nil : "its certificate names \(principal), but host \(host) was dialled; correct the address"
        }
    }

    package func probe(_ host: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        transport.probe(host, at: address, refused: refused)
    }
}
