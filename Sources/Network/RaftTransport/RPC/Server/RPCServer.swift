public import CoreMetrics
internal import Logging
public import NIOCore
internal import NIOPosix
public import Raft

/// A server that listens on one address for all purposes. The ALPN protocol of a connection selects its purpose and
/// thereby its methods.
public final class RPCServer: Sendable {
    /// The bound port. If port 0 was requested, the port that the kernel chose.
    public let port: Int
    /// The address as given.
    public let endpoint: String

    /// A text page that is generated for each request.
    struct Page: Sendable {
        let path: String
        let text: @Sendable () -> String
    }
    struct Service: Sendable {
        var table = ServiceTable()
        /// A page that is served instead of calls.
        var page: Page?
        /// Serves the connections of a protocol that is not ours.
        var open: AcceptedConnection.Opener?
        let roles: Set<CertificateRole>
        /// The event loops of the service's connections; nil to leave them where they were accepted.
        let eventLoop: (any EventLoopGroup)?
    }
    private struct State {
        var services: [ApplicationProtocol: Service] = [:]
        /// The roles that may connect with each protocol. Kept when the server stops: a client in the middle of its
        /// handshake would otherwise take the TLS alert for a refusal of its certificate and give up for good. This way
        /// its connection is only closed.
        var roles: [ApplicationProtocol: Set<CertificateRole>] = [:]
        var onRefusal: (@Sendable (_ address: String, _ reason: String) -> Void)?
        var generation: (@Sendable () -> ClusterGeneration?)?
        var refusesMembers = false
        /// The connections of clients that wait; nil while they are served at once.
        var held: [Block]?
        var refusals = RefusalLog()
        var stalls = RefusalLog()
    }

    let tls: TLSContext
    package let limits: TransportLimits
    let connections: ConnectionRegistry
    let memory: MemoryAccount
    let callShares: CallQuotas
    package let metrics: TransportMetrics
    private let group: any EventLoopGroup
    private let handshakes: (any EventLoopGroup)?
    private let socket: ListeningSocket
    private let logger: Logger
    private let state = Locked(State())

    /// Binds `endpoint` (`host:port`) and listens, but accepts no connection until its ``TLSTransport`` starts.
    ///
    /// - Parameters:
    ///   - endpoint: the node's address, as `host:port`.
    ///   - tls: must use a peer's certificate, because callers accept no other server.
    ///   - group: the event loops of the connections.
    ///   - handshakes: the event loops that accept connections and perform handshakes; nil for `group`. A handshake
    ///     costs a hundred times as much as a call, and anybody can start one. On threads of their own, handshakes
    ///     delay nothing else.
    ///   - limits: the sizes and timeouts of connections.
    ///   - metrics: receives the counters `raft_refused_connections` by rule and `raft_requests` by method and status,
    ///     and the timer `raft_request_seconds` by method.
    ///   - label: the label of its logger.
    /// - Throws: `RaftError.Code.transport` when the address cannot be parsed, resolved or bound;
    ///   `RaftError.Code.invalidConfiguration` for invalid limits.
    public init(
        listen endpoint: String, tls: TLSContext, group: any EventLoopGroup,
        handshakes: (any EventLoopGroup)? = nil, limits: TransportLimits = TransportLimits(),
        metrics: any MetricsFactory = MetricsSystem.factory, label: String = "raft.transport"
    ) throws(RaftError) {
        guard tls.principal.role == .peer else {
            throw RaftError(
                .transport,
                "certificate \(tls.principal) cannot be used by a server, which needs a peer's; issue one for raft://\(tls.principal.cluster)/peer/<id>"
            )
        }
        try limits.validate()
        socket = try ListeningSocket(Endpoint(endpoint))
        self.endpoint = endpoint
        port = socket.port
        self.tls = tls
        self.group = group
        self.handshakes = handshakes
        self.limits = limits
        connections = ConnectionRegistry(limits: limits)
        self.metrics = TransportMetrics(metrics)
        callShares = CallQuotas(maximum: limits.maximumCallsInFlightPerCaller)
        memory = MemoryAccount(limits)
        logger = Logger(label: label)
    }

    /// Starts serving a purpose. May be called before and after ``start()``. Connections for other purposes are refused
    /// in the handshake, and so are callers whose role may call none of the purpose's methods.
    package func serve(_ purpose: Purpose, _ table: ServiceTable) { serve(purpose, table, on: nil) }

    package func serve(_ purpose: Purpose, _ table: ServiceTable, on eventLoop: (any EventLoopGroup)?) {
        for method in table.methods {
            precondition(
                method.purpose == purpose, "method \(method.name) is of purpose \(method.purpose), not \(purpose)")
        }
        offer(Service(table: table, roles: table.roles, eventLoop: eventLoop), for: ApplicationProtocol(purpose))
    }

    /// Serves one page over HTTP/1.1 (``Purpose/metrics``) to holders of the given roles.
    ///
    /// `text` generates the page. It is called on the event loop of the connection, and must not block for long.
    package func servePage(_ path: String, to roles: Set<Role>, text: @escaping @Sendable () -> String) {
        servePage(path, to: roles, also: [], text: text)
    }

    package func servePage(
        _ path: String, to roles: Set<Role>, also: Set<CertificateRole>, text: @escaping @Sendable () -> String
    ) {
        offer(Service(page: Page(path: path, text: text), roles: roles.adding(also), eventLoop: nil), for: .http1)
    }

    /// Serves a protocol that is not ours, such as HTTP/2, to holders of the given roles. The listener checks
    /// certificates and limits as for all connections.
    ///
    /// - Parameters:
    ///   - name: the protocol's name in the TLS handshake (ALPN). `http/1.1` also gets the clients that name none.
    ///   - eventLoops: the event loops of its connections; nil for those of the server.
    ///   - open: called for each connection after its handshake.
    package func serve(
        protocol name: String, to roles: Set<Role>, also: Set<CertificateRole> = [],
        on eventLoops: (any EventLoopGroup)? = nil,
        open: @escaping AcceptedConnection.Opener
    ) {
        offer(
            Service(open: open, roles: roles.adding(also), eventLoop: eventLoops), for: ApplicationProtocol(name: name))
    }

    /// Refuses the certificates of nodes for every purpose, because members have another listener.
    func refuseMembers() {
        state.withLock {
            $0.refusesMembers = true
            // The handshake then gets as far as the certificate, and the log can say who called.
            ($0.roles[.peer], $0.roles[.snapshot]) = ([], [])
        }
    }

    /// Tells each new client the generation that it has reached.
    package func announce(_ generation: @escaping @Sendable () -> ClusterGeneration?) {
        state.withLock { $0.generation = generation }
    }

    package var generation: ClusterGeneration? { state.withLock { $0.generation }?() }

    /// Lets the connections of all but members wait after their handshake, until ``releaseClients()``.
    package func holdClients() { state.withLock { $0.held = $0.held ?? [] } }

    package func releaseClients() { for block in state.withLock({ $0.held.take() }) ?? [] { block.activate() } }

    /// Returns false if clients are not held. Otherwise `resume` is called later, on any thread.
    func holds(until resume: @autoclosure () -> Block) -> Bool { state.withLock { $0.held?.append(resume()) != nil } }

    private func offer(_ service: Service, for name: ApplicationProtocol) {
        state.withLock {
            $0.services[name] = service
            $0.roles[name] = service.roles
        }
    }

    /// All served methods, ordered by purpose and id: for tests that check who may call what.
    package var methods: [Method] {
        let services = state.withLock { $0.services }
        return Purpose.ofCalls.flatMap { services[ApplicationProtocol($0)]?.table.methods ?? [] }
    }

    /// The served methods that differ from all these declarations in id, name, roles or kind.
    package func methods(notIn declarations: [MethodDeclaration]) -> [Method] {
        let entries = state.withLock { $0.services }.values.flatMap(\.table.entries.values)
        return entries.filter { entry in
            !declarations.contains { $0.method == entry.method && $0.kind == entry.service.kind }
        }.map(\.method)
    }

    /// What the calls of all methods for which `isWanted` returns true have come to since this server was created.
    package func calls(where isWanted: (Method) -> Bool) -> CallSummary { metrics.summary(isWanted) }

    /// The number of connections, including those still in their handshake.
    package var connectionCount: Int { connections.count }

    /// The bytes that the memory account has for clients now, and ``TransportLimits/maximumMemoryBytes``.
    package var memoryUse: (requestBytes: Int, answerBytes: Int, maximumBytes: Int) {
        (memory.requests.byteCount, memory.answers.byteCount, limits.maximumMemoryBytes)
    }

    func service(_ name: ApplicationProtocol) -> Service? { state.withLock { $0.services[name] } }

    /// Returns the method with this name, if members may forward calls of it.
    func passedOnEntry(named name: String) -> ServiceTable.Entry? {
        let services = state.withLock { $0.services }
        return Purpose.ofCalls.lazy.compactMap { purpose in
            services[ApplicationProtocol(purpose)]?.table.entries.values.first {
                $0.canBeForwarded && $0.method.name == name
            }
        }.first
    }

    private func roles(_ name: ApplicationProtocol) -> Set<CertificateRole>? { state.withLock { $0.roles[name] } }

    /// Returns the event loop that a connection moves to after its handshake; nil to leave it where it is.
    func home(of service: Service) -> (any EventLoop)? {
        service.eventLoop?.next() ?? (handshakes == nil ? nil : group.next())
    }

    /// Starts accepting connections. Further calls do nothing.
    package func start() {
        let bootstrap = ServerBootstrap(group: handshakes ?? group)
            .serverChannelInitializer { [weak self] channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        ConnectionGate { self?.refusesConnection($0) ?? true })
                }
            }
            .childChannelOption(ConnectionSetup.noDelay, value: 1)
            .childChannelOption(ConnectionSetup.unsentLimit, value: ConnectionSetup.maximumUnsentBytes)
            .childChannelOption(.recvAllocator, value: ConnectionSetup.receiveBuffers)
            .childChannelInitializer { [weak self] channel in
                channel.eventLoop.makeCompletedFuture { try self?.accepted(channel) ?? channel.close(promise: nil) }
            }
        socket.accept(with: bootstrap)?.whenFailure { [logger] in logger.error("cannot accept connections: \($0)") }
    }

    /// Stops accepting, and closes every connection. Each client is notified, and open calls have one second to finish.
    /// Returns when the port is free and all connections are closed.
    public func stop() async {
        beginStop()
        await socket.waitUntilClosed()
        await connections.waitUntilClosed()
    }

    /// Does the same as ``stop()`` without waiting for it.
    func beginStop() {
        state.withLock { ($0.services, $0.held) = ([:], nil) }
        socket.close()
        connections.retireAll("the server is stopping", grace: .seconds(1))
    }

    // MARK: Accepting

    private func refusesConnection(_ channel: any Channel) -> Bool {
        guard SpareFiles.shared.areWhole() else {
            refuse(
                .places,
                "this process has reached its limit of open files, and keeps the last ones for its data; raise the limit (ulimit -n, LimitNOFILE)",
                channel)
            return true
        }
        guard let reason = connections.refusal(from: RemoteAddress(channel.remoteAddress), now: .now()) else {
            return false
        }
        refuse(.failures, reason, channel)
        return true
    }

    private func accepted(_ channel: any Channel) throws {
        channel.closeOnExec()
        guard let place = connections.enter(channel) else {
            if !connections.isClosed {
                refuse(.places, "\(limits.maximumConnections) connections are open already", channel)
            }
            return channel.close(promise: nil)
        }
        let policy = TLSPolicy(
            serves: { [weak self] in self?.roles($0) != nil },
            // ALPN is optional; a client that does not use it speaks HTTP/1.1 (RFC 7301).
            defaultProtocol: { [weak self] in self?.roles(.http1) == nil ? nil : .http1 },
            judge: { [weak self] principal, name in
                guard let self else { return TLSRefusal(.protocol, "the server has stopped") }
                return self.judge(principal, name)
            })
        guard let session = TLSSession(tls, purpose: nil, policy: policy) else {
            throw RaftError(.transport, "out of memory for a connection")
        }
        let handler = TLSHandler(session, deadline: limits.handshakeTimeout.timeAmount)
        try channel.pipeline.syncOperations.addHandlers(handler, AcceptHandler(self, handler, place))
    }

    /// Decides by the certificate alone whether a caller may connect with a protocol.
    private func judge(_ principal: Principal, _ chosen: ApplicationProtocol) -> TLSRefusal? {
        guard principal.cluster == tls.principal.cluster else {
            return TLSRefusal(
                .cluster, "certificate \(principal) is of another cluster than \(tls.principal.cluster)")
        }
        if principal.role == .peer, state.withLock({ $0.refusesMembers }) {
            return TLSRefusal(
                .role,
                "\(principal) called the listener for clients; it needs a listener for members, and this node's address for members"
            )
        }
        guard let roles = roles(chosen), roles.contains(principal.certificateRole) else {
            return TLSRefusal(
                .role,
                "the role of certificate \(principal) may not use \(chosen.name); use a certificate of another role")
        }
        return nil
    }

    /// Returns a client's part in the memory account. It logs stalls, at most five a second for all clients.
    func makeMemory(for principal: Principal, on channel: any Channel) -> ConnectionMemory {
        let address = channel.remoteAddress
        return ConnectionMemory(memory, for: principal, limits: limits) { [weak self] reason in
            guard let self, let skipped = state.withLock({ $0.stalls.admit(.now()) }) else { return }
            let more = skipped > 0 ? " (\(skipped) earlier stalls were not logged)" : ""
            logger.notice("client \(principal) at \(address?.text ?? "an unknown address") stalls: \(reason)\(more)")
        }
    }

    func noteFailure(_ what: String) { logger.error("\(what)") }

    /// Sets who is told of each connection that is refused for its certificate.
    package func onRefusal(_ body: @escaping @Sendable (_ address: String, _ reason: String) -> Void) {
        state.withLock { $0.onRefusal = body }
    }

    /// Counts a refused connection, and logs the reason, at most five times a second.
    func refuse(_ rule: RefusalRule, _ reason: String, _ channel: any Channel) {
        metrics.refused(rule)
        if rule.isAboutCertificate {
            state.withLock { $0.onRefusal }?(channel.remoteAddress?.text ?? "unknown", reason)
        }
        guard logger.logLevel <= rule.logLevel else { return }
        guard let skipped = state.withLock({ $0.refusals.admit(.now()) }) else { return }
        let more = skipped > 0 ? " (\(skipped) earlier refusals were not logged)" : ""
        let from = channel.remoteAddress?.text ?? "an unknown address"
        let event = rule == .abandoned ? "lost" : "refused"
        logger.log(level: rule.logLevel, "\(event) a connection from \(from): \(reason)\(more)")
    }
}

/// Checks each accepted connection before any work is done for it. A connection that is refused here is closed without
/// a reply.
private final class ConnectionGate: ChannelInboundHandler {
    typealias InboundIn = any Channel
    typealias InboundOut = any Channel

    private let refusesConnection: (any Channel) -> Bool

    init(_ refusesConnection: @escaping (any Channel) -> Bool) { self.refusesConnection = refusesConnection }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let channel = unwrapInboundIn(data)
        if refusesConnection(channel) { channel.close(promise: nil) } else { context.fireChannelRead(data) }
    }
}

/// Limits the log to five refusals a second and counts the others, so that a flood cannot fill the disk.
private struct RefusalLog {
    private var second = NIODeadline.uptimeNanoseconds(0)
    private var count = 0
    private var skipped = 0

    /// - Returns: how many refusals were not logged since the last line; nil if this one must not be logged either.
    mutating func admit(_ now: NIODeadline) -> Int? {
        if now - second > .seconds(1) {
            second = now
            count = 0
        }
        guard count < 5 else {
            skipped += 1
            return nil
        }
        count += 1
        defer { skipped = 0 }
        return skipped
    }
}
