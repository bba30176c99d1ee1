public import NIOCore
internal import NIOPosix
public import Raft
internal import RaftPlatform

/// The transport between nodes over TLS. It uses one connection per direction and peer, shared by all links to that
/// peer, and one more while a snapshot is sent.
///
/// Everything happens on the node's loop: connections are dialled there, and accepted ones move there once their
/// handshake shows that they come from a peer. Connections for snapshots use a separate loop for bulk data, where
/// encryption delays nothing else. Callbacks come from these loops, never from within a call.
public final class TLSTransport: Transport, @unchecked Sendable {
    // @unchecked: all properties are constant; for the mutable state inside `Ways`, see there.
    private let server: RPCServer
    private let peerServer: RPCServer?
    private let routes: PeerRoutes
    private var tls: TLSContext { routes.main }
    /// The listeners that accept members.
    var memberServers: [RPCServer] { [routes.isSeparate ? nil : server, peerServer].compactMap { $0 } }
    private let limits: TransportLimits
    private let connections: ConnectionSet
    private let bulkConnections: ConnectionSet
    private let loop: NIOLoop
    private let isStopped = Locked(false)

    /// The connections of one purpose, on its loop.
    private final class ConnectionSet: @unchecked Sendable {
        // @unchecked: all mutable state belongs to the event loop, except that `receiver` is set once before the
        // listener accepts connections.
        let purpose: Purpose
        let eventLoop: any EventLoop
        /// Nil before ``start(_:)`` and after ``stop()``.
        var receiver: (any PeerReceiver)?
        /// One for each address that is tried. An attempt at a second address must not end the one that it backs up.
        var peers: [NodeID: [PeerConnection]] = [:]

        init(_ purpose: Purpose, _ eventLoop: any EventLoop) {
            self.purpose = purpose
            self.eventLoop = eventLoop
        }

        func remove(_ link: TLSPeerLink) {
            eventLoop.execute { for connection in self.peers[link.peer] ?? [] { connection.remove(link) } }
        }

        func stop() {
            eventLoop.execute {
                self.receiver = nil
                let ended = self.peers
                self.peers = [:]
                for connection in ended.values.joined() { connection.stop() }
            }
        }
    }

    /// - Parameters:
    ///   - server: the node's listener. ``start(_:)`` adds the peer service to it and starts it; ``stop()`` stops it.
    ///   - tls: the node's certificate for outgoing connections.
    ///   - loop: the node's loop.
    ///   - bulk: the event loop for snapshot connections; nil for the node's loop.
    ///   - limits: the sizes and timeouts of connections.
    public convenience init(
        server: RPCServer, tls: TLSContext, loop: NIOLoop, bulk: (any EventLoop)? = nil,
        limits: TransportLimits = TransportLimits()
    ) {
        self.init(server: server, peerServer: nil, routes: PeerRoutes(tls), loop: loop, bulk: bulk, limits: limits)
    }

    /// - Parameter peerServer: the separate listener for members, if there is one.
    package init(
        server: RPCServer, peerServer: RPCServer?, routes: PeerRoutes, loop: NIOLoop, bulk: (any EventLoop)? = nil,
        limits: TransportLimits
    ) {
        self.server = server
        self.peerServer = peerServer
        self.routes = routes
        self.limits = limits
        self.loop = loop
        connections = ConnectionSet(.peer, loop.eventLoop)
        bulkConnections = ConnectionSet(.snapshot, bulk ?? loop.eventLoop)
    }

    /// - Throws: `RaftError.Code.transport` when the certificate is not this node's.
    public func start(_ receiver: any PeerReceiver) throws {
        let hello = receiver.hello
        for principal in [tls.principal, server.tls.principal] {
            guard principal.node == hello.node, principal.cluster == hello.cluster else {
                throw RaftError(
                    .transport,
                    "certificate \(principal) is not this node's, which is node \(hello.node) of cluster \(hello.cluster); give the certificate for raft://\(hello.cluster)/peer/\(hello.node)"
                )
            }
        }
        let callers = routes.callers ?? CallerCheck([server.tls]) { _, _ in }
        for connections in [connections, bulkConnections] {
            connections.receiver = receiver
            var table = PeerService.table(receiver, connections.purpose, callers: callers) { [weak server] in
                server?.passedOnEntry(named: $0)
            }
            if connections.purpose == .peer { routes.revocations?.offer(in: &table) }
            for listener in memberServers { listener.serve(connections.purpose, table, on: connections.eventLoop) }
        }
        startServers()
    }

    func startServers() {
        if routes.isSeparate { server.refuseMembers() }
        server.start()
        peerServer?.start()
    }

    public func connect(to peer: NodeID, at address: String, observer: any PeerLinkObserver) -> any PeerLink {
        connect(to: peer, at: address, connections, observer)
    }

    public func connectForSnapshot(
        to peer: NodeID, at address: String, observer: any PeerLinkObserver
    ) -> any PeerLink {
        connect(to: peer, at: address, bulkConnections, observer)
    }

    private func connect(
        to peer: NodeID, at address: String, _ connections: ConnectionSet, _ observer: any PeerLinkObserver
    ) -> any PeerLink {
        let link = TLSPeerLink(to: peer, connections.purpose, on: connections.eventLoop, observer) {
            [weak connections] link in
            connections?.remove(link)
        }
        connections.eventLoop.execute { [self] in attach(link, address, connections) }
        return link
    }

    public func prepareConnection(to peer: NodeID, at address: String) {
        connections.eventLoop.execute { [self] in
            // A link may have found the peer at another address.
            if connections.peers[peer]?.contains(where: { $0.isUsable && $0.address != address }) == true { return }
            connection(to: peer, at: address, connections)?.keepOpen()
        }
    }

    private func attach(_ link: TLSPeerLink, _ address: String, _ connections: ConnectionSet) {
        guard !link.isClosed else { return }
        guard let connection = connection(to: link.peer, at: address, connections) else {
            return link.failed("this node's transport is not running")
        }
        connection.add(link)
    }

    /// Returns the connection to a peer, and creates it if there is none. Nil before ``start(_:)`` and after
    /// ``stop()``.
    private func connection(to peer: NodeID, at address: String, _ connections: ConnectionSet) -> PeerConnection? {
        guard let receiver = connections.receiver else { return nil }
        connections.peers[peer]?.removeAll { !$0.isUsable }
        if let connection = connections.peers[peer]?.first(where: { $0.address == address }) { return connection }
        let connection = PeerConnection(
            to: peer, at: address, routes: routes, purpose: connections.purpose, on: connections.eventLoop, receiver,
            limits: limits)
        connections.peers[peer, default: []].append(connection)
        return connection
    }

    /// Forwards a client's call to the leader, which serves it as if the client had called there, and passes the answer
    /// back to the client.
    ///
    /// - Parameter refusal: the answer if the leader was not reached, or runs a version without forwarded calls.
    package func forwardToLeader(_ call: ServerCall, to leader: NodeID, at address: String, or refusal: RPCStatus) {
        self.call(
            call.method, as: call.principal,
            call.span.map { TraceField.adding($0.context, to: call.request) } ?? call.request, of: leader, at: address,
            timeout: call.timeout ?? .seconds(60)
        ) { result in
            switch result {
            case .success(let bytes): call.respond(bytes)
            case .failure(let status): call.fail(status.wasSent && status.code != .unimplemented ? status : refusal)
            }
        }
    }

    /// Calls a method of another member that members may forward.
    ///
    /// - Parameters:
    ///   - principal: the client for whom this node makes the call; nil if it calls for itself.
    ///   - completion: called once, normally on the node's loop.
    package func call(
        _ method: Method, as principal: Principal? = nil, _ request: [UInt8], of peer: NodeID, at address: String,
        timeout: Duration, completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        let unreachable = RPCStatus(.unavailable, "this node's transport is not running", wasSent: false)
        guard let node = tls.principal.node else { return completion(.failure(unreachable)) }
        let forwarded = ForwardRequest(
            sender: node, id: 0, kind: .command, onlyInTerm: nil, timeout: nil,
            caller: ForwardedCaller(principal ?? tls.principal, calling: method), payload: request)
        let passed = PeerConnection.Call(
            request: PeerCodec.encode(.forward(forwarded)), deadline: .now() + timeout.timeAmount,
            completion: completion)
        connections.eventLoop.execute { [self] in
            // The links may have found the peer at another address.
            let proven = connections.peers[peer]?.last(where: \.carriesLinks)
            guard let connection = proven ?? connection(to: peer, at: address, connections) else {
                return completion(.failure(unreachable))
            }
            connection.call(passed)
        }
    }

    public func probe(_ peer: NodeID, at address: String, refused: @escaping @Sendable () -> Void) {
        guard let target = try? Endpoint(routes.endpoint(of: address)) else { return }
        if let address = target.address { return probe(target, [address], again: Self.probePauses[...], refused) }
        _ = NameResolver.shared.look(up: target) { [weak self] answer in
            guard let self, case .success(let addresses) = answer else { return }
            // A lookup can outlast the node. The lock makes the probe reach the loop before `stop()` returns, or never.
            isStopped.withLock { isStopped in
                guard !isStopped else { return }
                self.loop.post(Block { self.probe(target, addresses, again: Self.probePauses[...], refused) })
            }
        }
    }

    /// The pauses between repeated attempts. A dying process closes its sockets one by one, connections before the
    /// listener, so a successful attempt is repeated to see whether the listener closes soon.
    private static let probePauses: [TimeAmount] = [.milliseconds(5), .milliseconds(20), .milliseconds(100)]

    private func probe(
        _ target: Endpoint, _ addresses: [SocketAddress], again: ArraySlice<TimeAmount>,
        _ refused: @escaping @Sendable () -> Void
    ) {
        ClientBootstrap(group: connections.eventLoop)
            .connectTimeout(limits.handshakeTimeout.timeAmount)
            .channelInitializer { channel in channel.eventLoop.makeCompletedFuture { channel.closeOnExec() } }
            .connect(toAnyOf: addresses, of: target, on: connections.eventLoop)
            .whenComplete { [self] result in
                switch result {
                case .success(let channel):
                    channel.close(promise: nil)
                    guard let pause = again.first else { return }
                    connections.eventLoop.scheduleTask(in: pause) {
                        self.probe(target, addresses, again: again.dropFirst(), refused)
                    }
                case .failure(let error): if Self.isRefusal(error) { refused() }
                }
            }
    }

    /// Whether all addresses of the host refused the connection, or reset it before it was open.
    private static func isRefusal(_ error: any Error) -> Bool {
        switch error {
        case let error as NIOConnectionError:
            error.dnsAError == nil && error.dnsAAAAError == nil && !error.connectionErrors.isEmpty
                && error.connectionErrors.allSatisfy { isRefusal($0.error) }
        case let error as IOError: [ECONNREFUSED, ECONNRESET].contains(error.errnoCode)
        default: false
        }
    }

    public func stop() {
        isStopped.withLock { $0 = true }
        server.beginStop()
        peerServer?.beginStop()
        connections.stop()
        bulkConnections.stop()
    }
}
