internal import NIOCore
internal import NIOPosix
internal import Raft

/// One attempt to connect to a server: name lookup, TCP connection, handshake and first frame, all within one deadline.
///
/// A client's TLS 1.3 handshake ends *before* the server has checked the client's certificate. Only the server's first
/// frame shows that it was accepted. An eager attempt does not wait for it, so that the first call travels with the end
/// of the handshake; the calls fail if the server refuses the certificate.
final class Dial: @unchecked Sendable {
    // @unchecked: all mutable state belongs to `eventLoop`.
    private let eventLoop: any EventLoop
    private let endpoint: String
    private let tls: TLSContext
    private let purpose: Purpose
    private let limits: TransportLimits
    private let names: NameResolver
    private let isEager: Bool
    private let generations: GenerationWatch?
    /// Set while the host name is looked up.
    private var inquiry: NameResolver.Inquiry?
    private var completion: (@Sendable (Result<RPCConnection, RPCStatus>) -> Void)?
    private var channel: (any Channel)?
    private var timer: Scheduled<Void>?

    init(
        to endpoint: String, tls: TLSContext, purpose: Purpose, on eventLoop: any EventLoop, limits: TransportLimits,
        names: NameResolver = .shared, isEager: Bool = false, generations: GenerationWatch? = nil,
        completion: @escaping @Sendable (Result<RPCConnection, RPCStatus>) -> Void
    ) {
        (self.isEager, self.generations) = (isEager, generations)
        self.names = names
        self.endpoint = endpoint
        self.tls = tls
        self.purpose = purpose
        self.eventLoop = eventLoop
        self.limits = limits
        self.completion = completion
    }

    /// Starts the attempt. `completion` is called once, on the event loop.
    func begin(timeout: Duration, expecting: @escaping @Sendable (Principal) -> String?) {
        eventLoop.execute { self.connect(timeout, expecting) }
    }

    /// Fails the attempt. Called before it begins, nothing is dialled.
    func refuse(_ reason: String) {
        eventLoop.execute { self.fail(.unavailable, reason) }
    }

    /// Cancels the attempt.
    func cancel() {
        eventLoop.execute { self.finish(.failure(.init(.cancelled, "the caller cancelled", wasSent: false))) }
    }

    private func finish(_ result: Result<RPCConnection, RPCStatus>) {
        guard let completion else { return }
        self.completion = nil
        timer?.cancel()
        if let inquiry = inquiry.take() { names.cancel(inquiry) }
        if case .failure = result { channel?.close(promise: nil) }
        channel = nil
        completion(result)
    }

    private func fail(_ code: RPCStatus.Code, _ reason: String, isRevocation: Bool = false) {
        var status = RPCStatus(code, "\(endpoint): \(reason)", wasSent: false)
        status.isRevocation = isRevocation
        finish(.failure(status))
    }

    private func connect(_ timeout: Duration, _ expecting: @escaping @Sendable (Principal) -> String?) {
        guard completion != nil else { return }
        let target: Endpoint
        do throws(RaftError) {
            target = try Endpoint(endpoint)
        } catch {
            return fail(.invalidArgument, error.message)
        }
        timer = eventLoop.scheduleTask(in: timeout.timeAmount) {
            self.fail(
                .deadlineExceeded,
                self.inquiry == nil
                    ? "no answer within \(timeout)"
                    : "the host name was not resolved within \(timeout); check the name server, or use an IP address"
            )
        }
        if let address = target.address { return connect(to: [address], of: target, timeout, expecting) }
        let inquiry = names.look(up: target) { [self] answer in
            eventLoop.execute { self.found(answer, target, timeout, expecting) }
        }
        self.inquiry = inquiry
        // The timer fails if the event loop shuts down, which a late answer must not use.
        timer?.futureResult.whenFailure { [names] _ in names.cancel(inquiry) }
    }

    private func found(
        _ answer: NameResolver.Answer, _ target: Endpoint, _ timeout: Duration,
        _ expecting: @escaping @Sendable (Principal) -> String?
    ) {
        // The attempt may have been cancelled in the meantime.
        guard inquiry.take() != nil, completion != nil else { return }
        switch answer {
        case .success(let addresses): connect(to: addresses, of: target, timeout, expecting)
        case .failure(let failure): fail(.unavailable, "the host name cannot be resolved: \(failure.reason)")
        }
    }

    private func connect(
        to addresses: [SocketAddress], of target: Endpoint, _ timeout: Duration,
        _ expecting: @escaping @Sendable (Principal) -> String?
    ) {
        let cluster = tls.principal.cluster
        let policy = TLSPolicy(
            serves: { _ in false },
            judge: { principal, _ in
                guard principal.role == .peer else {
                    return TLSRefusal(.role, "server certificate \(principal) is not a peer's")
                }
                guard principal.cluster == cluster else {
                    return TLSRefusal(
                        .cluster, "server certificate \(principal) is of another cluster than \(cluster)")
                }
                return expecting(principal).map { TLSRefusal(.identity, $0) }
            })
        ClientBootstrap(group: eventLoop)
            .connectTimeout(timeout.timeAmount)
            .channelOption(ConnectionSetup.noDelay, value: 1)
            .channelOption(ConnectionSetup.unsentLimit, value: ConnectionSetup.maximumUnsentBytes)
            .channelOption(.recvAllocator, value: ConnectionSetup.receiveBuffers)
            .channelInitializer { [self] channel in
                channel.eventLoop.makeCompletedFuture {
                    self.channel = channel
                    channel.closeOnExec()
                    guard let session = TLSSession(tls, purpose: purpose, policy: policy) else {
                        throw RaftError(.transport, "out of memory for a connection")
                    }
                    let handler = TLSHandler(session, deadline: limits.handshakeTimeout.timeAmount)
                    try channel.pipeline.syncOperations.addHandlers(handler, DialHandler(self))
                }
            }
            .connect(toAnyOf: addresses, of: target, on: eventLoop)
            .whenComplete { [self] result in
                if case .failure(let error) = result { fail(.unavailable, Self.explain(error)) }
            }
    }

    /// Describes why no TCP connection was opened.
    static func explain(_ error: any Error) -> String {
        if let error = error as? NIOConnectionError {
            if let first = error.connectionErrors.first { return explain(first.error) }
            return "cannot connect"
        }
        if case ChannelError.connectTimeout? = error as? ChannelError { return "cannot connect in time" }
        return "cannot connect: \(describe(error))"
    }

    /// The handshake is complete. Waits for the server's first frame.
    fileprivate func established(_ established: TLSEstablished, _ context: ChannelHandlerContext, after: DialHandler) {
        guard completion != nil else { return context.close(promise: nil) }
        let outbox = Outbox(eventLoop: eventLoop)
        let channel = context.channel
        let ready = { [self] in
            // Releasing a second `RPCConnection` would close the connection.
            guard completion != nil else { return }
            let socket = RPCConnection.Socket(
                outbox, channel: channel, validUntil: min(established.validUntil, established.ownValidUntil))
            finish(.success(RPCConnection(socket, server: established.principal, source: source)))
        }
        let isClient = [.client, .clientRead].contains(tls.principal.role)
        let advice = purpose == .client && !isClient ? "; use one of role client or client-read" : ""
        let side = ClientSide(
            refusalHint: " (the server does not accept certificate \(tls.principal) for \(purpose.rawValue)\(advice))"
        ) { [self] failure in
            guard var failure else { return ready() }
            failure.message = "\(endpoint): \(failure.message)"
            failure.wasSent = false
            finish(.failure(failure))
        }
        let connection = Connection(
            outbox, on: eventLoop, principal: established.principal, isServer: false, greets: isEager,
            isBetweenMembers: purpose == .peer || purpose == .snapshot,
            generations: generations?.exchange(with: endpoint, outbox), limits: limits, side: side)
        try? context.pipeline.syncOperations.addHandler(connection, position: .after(after))
        if isEager { ready() }
    }

    private var source: ConnectionMover.Source {
        .init(tls: tls, schedule: limits.moves) {
            [endpoint, tls, purpose, eventLoop, limits, names, generations] done in
            Dial(
                to: endpoint, tls: tls, purpose: purpose, on: eventLoop, limits: limits, names: names,
                generations: generations
            ) { done(try? $0.get()) }.begin(timeout: limits.handshakeTimeout) { _ in nil }
        }
    }

    fileprivate func failed(_ error: any Error) {
        guard let failure = error as? TLSFailure else { return fail(.unavailable, describe(error)) }
        fail(failure.isCutOff ? .unavailable : .unauthenticated, failure.reason, isRevocation: failure.isRevocation)
    }
}

/// Sits above the TLS handler and reports the result of the handshake.
private final class DialHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    private let dial: Dial
    private var isEstablished = false

    init(_ dial: Dial) { self.dial = dial }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard let established = event as? TLSEstablished else { return context.fireUserInboundEventTriggered(event) }
        isEstablished = true
        dial.established(established, context, after: self)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if isEstablished { context.fireErrorCaught(error) } else { dial.failed(error) }
    }
}
