internal import NIOCore
internal import NIOPosix
internal import Raft

/// Sits above the TLS handler of an accepted connection until the handshake has determined its purpose. Then it adds
/// the connection's own handler, on the event loop that serves this purpose.
final class AcceptHandler: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let server: RPCServer
    private let tls: TLSHandler
    private let place: ConnectionRegistry.Place
    private var isSettled = false
    /// Whether the connection's protocol is not ours, and whether it was told to end.
    private var isForeign = false
    private var isQuiescing = false
    private let hasMoved: Bool
    /// What has arrived while the server holds its clients; nil while it does not.
    private var early: ByteBuffer?
    private static let maximumEarlyBytes = 8 << 20

    /// - Parameter hasMoved: whether this is the channel that the connection was moved to.
    init(_ server: RPCServer, _ tls: TLSHandler, _ place: ConnectionRegistry.Place, hasMoved: Bool = false) {
        self.hasMoved = hasMoved
        self.server = server
        self.tls = tls
        self.place = place
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard let established = event as? TLSEstablished else { return pass(event, context) }
        guard let service = server.service(established.applicationProtocol) else {
            return context.close(promise: nil)
        }
        if !hasMoved, let eventLoop = server.home(of: service), !eventLoop.inEventLoop {
            return move(to: eventLoop, context)
        }
        isSettled = true
        if !established.applicationProtocol.isBetweenMembers, server.holds(until: resumption(established, context)) {
            early = ByteBuffer()
            return
        }
        if let page = service.page { return serve(page, established, context) }
        if let open = service.open {
            guard server.tls.fence != nil else { return serve(open, established, context) }
            // With a place, the handshake does not count as one that has failed.
            if hasRoom(established, context, .atOnce) { context.close(promise: nil) }
            return
        }
        let fence = server.tls.fence(against: established.principal)
        let isPeer = established.applicationProtocol.isBetweenMembers
        let memory = isPeer ? nil : server.makeMemory(for: established.principal, on: context.channel)
        let outbox = Outbox(eventLoop: context.eventLoop, memory: memory)
        // Keeps the place reserved for as long as the connection's handler exists.
        let side = ServerSide(
            service.table, share: isPeer ? nil : server.callShares.share(of: established.principal),
            metrics: server.metrics
        ) { [place] _ in withExtendedLifetime(place) {} }
        let refusal = server.connections.settle(
            place, isPeer: isPeer, channel: context.channel, ending: .gracefully(outbox))
        let connection = Connection(
            outbox, on: context.eventLoop, principal: established.principal, isServer: true,
            greets: refusal == nil && fence == nil,
            isBetweenMembers: isPeer, generations: isPeer ? nil : server.generation.map(GenerationExchange.serving),
            limits: server.limits, side: side)
        try? context.pipeline.syncOperations.addHandler(connection, position: .after(self))
        if let fence {
            connection.refuse("it serves no clients, because \(fence)", code: .unavailable)
        } else if let refusal {
            server.refuse(.places, "\(refusal) (\(established.principal))", context.channel)
            connection.refuse(
                "no room for another connection: \(refusal); reuse an open one, or try another node",
                code: .resourceExhausted)
        }
    }

    private func resumption(_ established: TLSEstablished, _ context: ChannelHandlerContext) -> Block {
        let (eventLoop, bound) = (
            context.eventLoop,
            NIOLoopBoundBox<(AcceptHandler, ChannelHandlerContext)?>((self, context), eventLoop: context.eventLoop)
        )
        context.channel.closeFuture.whenComplete { _ in bound.value = nil }
        return Block {
            eventLoop.execute {
                guard let (handler, context) = bound.value, context.channel.isActive, let bytes = handler.early.take()
                else { return }
                handler.userInboundEventTriggered(context: context, event: established)
                guard bytes.readableBytes > 0 else { return }
                context.fireChannelRead(NIOAny(bytes))
                context.fireChannelReadComplete()
            }
        }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard early != nil else { return context.fireChannelRead(data) }
        early?.writeImmutableBuffer(unwrapInboundIn(data))
        if early?.readableBytes ?? 0 > Self.maximumEarlyBytes { context.close(promise: nil) }
    }

    private func serve(_ page: RPCServer.Page, _ established: TLSEstablished, _ context: ChannelHandlerContext) {
        guard hasRoom(established, context, .atOnce) else { return }
        try? context.pipeline.syncOperations.addHandlers(PageHandler(page, place).pipeline, position: .after(self))
    }

    private func serve(
        _ open: AcceptedConnection.Opener, _ established: TLSEstablished, _ context: ChannelHandlerContext
    ) {
        guard hasRoom(established, context, .quiescing) else { return }
        isForeign = true
        for (option, value) in ConnectionSetup.keepalive { _ = context.channel.setOption(option, value: value) }
        let connection = AcceptedConnection(
            established.principal, limits: server.limits, quota: server.callShares.share(of: established.principal),
            memory: server.makeMemory(for: established.principal, on: context.channel), metrics: server.metrics,
            place: place)
        // Such clients do not check the server's certificate again, so only their own one counts.
        _ = MoveTimer(server.limits.moves, until: established.validUntil, on: context.channel) {
            [pipeline = context.pipeline] in pipeline.fireUserInboundEventTriggered(ConnectionShouldMoveEvent())
        }
        do { try open(connection, context.channel) } catch {
            server.noteFailure("cannot serve \(established.applicationProtocol.name): \(error)")
            context.close(promise: nil)
        }
    }

    /// Closes the connection if the listener has no place left for it.
    private func hasRoom(
        _ established: TLSEstablished, _ context: ChannelHandlerContext, _ ending: ConnectionRegistry.Ending
    ) -> Bool {
        guard
            let refusal = server.connections.settle(place, isPeer: false, channel: context.channel, ending: ending)
        else { return true }
        server.refuse(.places, "\(refusal) (\(established.principal))", context.channel)
        context.close(promise: nil)
        return false
    }

    /// Other protocols are told only once that their connection must end, and always in the same way.
    private func pass(_ event: Any, _ context: ChannelHandlerContext) {
        guard isForeign, event is Expulsion || event is ChannelShouldQuiesceEvent else {
            return context.fireUserInboundEventTriggered(event)
        }
        guard !isQuiescing else { return }
        isQuiescing = true
        context.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
    }

    /// Moves the connection to the event loop that serves its purpose. Connections of peers use the node's own loop,
    /// which avoids thread switches. NIO cannot move a channel, but the socket can move: a duplicate of its descriptor
    /// and the TLS session go to a new channel on the other loop, and the old channel closes silently.
    private func move(to eventLoop: any EventLoop, _ context: ChannelHandlerContext) {
        isSettled = true
        let copy = try? context.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            ListeningSocket.duplicate($0)
        }
        guard let descriptor = copy ?? nil else { return context.close(promise: nil) }
        let session = tls.detach()
        context.close(promise: nil)
        ClientBootstrap(group: eventLoop)
            .channelOption(ConnectionSetup.noDelay, value: 1)
            .channelOption(ConnectionSetup.unsentLimit, value: ConnectionSetup.maximumUnsentBytes)
            .channelOption(.recvAllocator, value: ConnectionSetup.receiveBuffers)
            .channelInitializer { [server, place] channel in
                channel.eventLoop.makeCompletedFuture {
                    let tls = TLSHandler(
                        session, deadline: server.limits.handshakeTimeout.timeAmount, isEstablished: true)
                    let above = AcceptHandler(server, tls, place, hasMoved: true)
                    try channel.pipeline.syncOperations.addHandlers(tls, above)
                }
            }
            .withConnectedSocket(descriptor)
            .whenFailure { [server] error in server.noteFailure("cannot move a connection to its loop: \(error)") }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard !isSettled else { return context.fireErrorCaught(error) }
        isSettled = true
        let failure = error as? TLSFailure
        // Any other error is one of the socket, mostly that the client has ended.
        server.refuse(
            failure?.rule ?? .abandoned, failure?.reason ?? "the other side closed it during the TLS handshake",
            context.channel)
        context.close(promise: nil)
    }
}
