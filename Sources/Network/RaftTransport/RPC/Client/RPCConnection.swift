package import NIOCore
internal import Raft
internal import Synchronization

/// A client's connection to a server. Any thread may use it. Releasing the last reference closes it.
package final class RPCConnection: Sendable {
    /// The server's identity, from its certificate.
    package let server: Principal

    /// One TLS session with the server.
    final class Socket: Sendable {
        let outbox: Outbox
        let channel: any Channel
        /// The earliest expiry in the certificate chains of both sides, in seconds since 1970.
        let validUntil: Int64
        /// Saves most connections a lock in every call.
        let isReplaced = Atomic<Bool>(false)

        init(_ outbox: Outbox, channel: any Channel, validUntil: Int64) {
            (self.outbox, self.channel, self.validUntil) = (outbox, channel, validUntil)
        }

        deinit { outbox.post(.close("the connection was dropped")) }
    }
    private let first: Socket
    let sockets: SocketSeries

    init(_ socket: Socket, server: Principal, source: ConnectionMover.Source) {
        (first, self.server) = (socket, server)
        sockets = SocketSeries(socket, server: server, source: source)
    }

    /// The socket for new calls.
    var socket: Socket { sockets.current }
    private var outbox: Outbox { first.isReplaced.load(ordering: .relaxed) ? socket.outbox : first.outbox }
    private var channel: any Channel { socket.channel }

    /// Connects, and returns once the server has accepted this side's certificate and answered.
    ///
    /// - Parameters:
    ///   - endpoint: `host:port`, or `[v6]:port`.
    ///   - tls: this side's certificate, and the authorities that it trusts.
    ///   - purpose: selects the protocol of the connection.
    ///   - expecting: checks the server's identity; returns nil to accept it, or the reason to refuse it. The server
    ///     must always be a peer of this side's own cluster.
    ///   - group: the event loops to choose from; the connection uses one of them.
    ///   - timeout: the time limit for everything together: name lookup, TCP connection, handshake and first frame.
    ///   - limits: the sizes and timeouts of connections.
    /// - Throws: ``RPCStatus``, always with `wasSent` false: `unavailable`, `deadlineExceeded`, `cancelled`, or
    ///   `unauthenticated` with the reason when one side does not accept the other.
    package static func connect(
        to endpoint: String, tls: TLSContext, purpose: Purpose,
        expecting: @escaping @Sendable (Principal) -> String? = { _ in nil }, on group: any EventLoopGroup,
        timeout: Duration, limits: TransportLimits = TransportLimits()
    ) async throws(RPCStatus) -> RPCConnection {
        try await connect(
            to: endpoint, tls: tls, purpose: purpose, expecting: expecting, on: group, timeout: timeout, limits: limits,
            isEager: false)
    }

    /// Connects, and returns at the end of the handshake. The first small calls then travel with its last bytes, and
    /// save a round trip. If the server refuses this side's certificate, they fail with `unauthenticated`.
    package static func connectEagerly(
        to endpoint: String, tls: TLSContext, purpose: Purpose, on group: any EventLoopGroup, timeout: Duration,
        limits: TransportLimits = TransportLimits(), generations: GenerationWatch? = nil
    ) async throws(RPCStatus) -> RPCConnection {
        try await connect(
            to: endpoint, tls: tls, purpose: purpose, expecting: { _ in nil }, on: group, timeout: timeout,
            limits: limits, isEager: true, generations: generations)
    }

    private static func connect(
        to endpoint: String, tls: TLSContext, purpose: Purpose, expecting: @escaping @Sendable (Principal) -> String?,
        on group: any EventLoopGroup, timeout: Duration, limits: TransportLimits, isEager: Bool,
        generations: GenerationWatch? = nil
    ) async throws(RPCStatus) -> RPCConnection {
        let slot = CancellationSlot<Dial> { $0.cancel() }
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { (reply: CheckedContinuation<Result<RPCConnection, RPCStatus>, Never>) in
                let dial = Dial(
                    to: endpoint, tls: tls, purpose: purpose, on: group.next(), limits: limits, isEager: isEager,
                    generations: generations
                ) { reply.resume(returning: $0) }
                dial.begin(timeout: timeout, expecting: expecting)
                slot.fill(dial)
            }
        } onCancel: {
            slot.cancel()
        }
        return try result.get()
    }

    /// Makes a call; `completion` is called once, on the connection's event loop.
    ///
    /// `timeout` is sent with the call, which fails with `deadlineExceeded` when it has passed.
    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        self.call(method, request, timeout: timeout, endsInDoubt: false, completion: completion)
    }

    /// - Parameter endsInDoubt: whether the call fails with `unavailable` as soon as ``isInDoubt`` becomes true. For
    ///   calls that can be repeated on another server.
    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        let call = ClientCall(method, request, deadline: .now() + timeout.timeAmount, endsInDoubt: endsInDoubt)
        call.onCompletion(completion)
        begin(call, outbox)
    }

    /// Runs `work` on the connection's event loop, after what that is doing now.
    ///
    /// If it is reading answers, the calls of `work` share one write with those of their completions. A second write would
    /// often cost the cluster a second round of replication.
    package func inNextTurn(_ work: @escaping @Sendable () -> Void) {
        guard let connection = outbox.readingConnection else { return channel.eventLoop.execute(work) }
        connection.afterRead(work)
    }

    /// Runs `work` on the connection's event loop after this time, or when that loop shuts down.
    package func run(within time: Duration, _ work: @escaping @Sendable () -> Void) {
        channel.eventLoop.setTimer(in: time.timeAmount, runsAtShutdown: true, work)
    }

    private func begin(_ call: ClientCall, _ outbox: Outbox) {
        guard !outbox.post(.call(call)) else { return }
        channel.eventLoop.execute { call.complete(.failure(outbox.failure)) }
    }

    /// Makes a call. Cancelling the task cancels the call.
    ///
    /// - Throws: ``RPCStatus``: the server's, or one from this side: `unavailable`, `deadlineExceeded`, `cancelled`,
    ///   `resourceExhausted`. Check ``RPCStatus/wasSent`` before you repeat the call on another server.
    package func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        try await call(method, request, timeout: timeout, endsInDoubt: false)
    }

    /// - Parameter endsInDoubt: as in ``call(_:_:timeout:endsInDoubt:completion:)``.
    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool
    ) async throws(RPCStatus) -> [UInt8] {
        guard !Task.isCancelled else { throw RPCStatus(.cancelled, "the caller cancelled", wasSent: false) }
        let call = ClientCall(method, request, deadline: .now() + timeout.timeAmount, endsInDoubt: endsInDoubt)
        let outbox = outbox
        let result = await withTaskCancellationHandler {
            // An unchecked continuation saves one allocation per call. `ClientCall` completes each call exactly once.
            await withUnsafeContinuation { (continuation: UnsafeContinuation<Result<[UInt8], RPCStatus>, Never>) in
                call.onCompletion { continuation.resume(returning: $0) }
                begin(call, outbox)
            }
        } onCancel: {
            // The cancellation may overtake the call; the connection handles both orders.
            outbox.post(.abandon(call))
        }
        return try result.get()
    }

    /// Opens a bidirectional stream. `handler` receives its messages on the connection's event loop. If the stream
    /// cannot be opened, `handler` is notified that it ended.
    package func open(_ method: Method, _ handler: any RPCStreamHandler) -> RPCStream {
        let outbox = outbox
        let stream = RPCStream(outbox, method, principal: server)
        stream.handler = handler
        if !outbox.post(.open(stream)) {
            channel.eventLoop.execute { stream.markEnded()?.streamEnded(outbox.failure, on: stream) }
        }
        return stream
    }

    /// Whether new calls can be made. A connection that has closed stays closed.
    package var isOpen: Bool { outbox.isOpen }

    /// Why the connection has closed; nil while it is open.
    package var failure: RPCStatus? { isOpen ? nil : outbox.failure }

    /// Whether the server has left a ping unanswered for 0.3 s and three round trips, at most 0.75 s: its process or
    /// the network may have stalled. Callers should prefer another server. Ends with the next byte from the server, or
    /// with the connection.
    package var isInDoubt: Bool { outbox.isInDoubt.load(ordering: .relaxed) }

    /// The shortest recent round trip to the server, measured every few seconds; nil before the first measurement.
    package var roundTrip: Duration? {
        let nanoseconds = outbox.roundTrip.load(ordering: .relaxed)
        return nanoseconds > 0 ? .nanoseconds(nanoseconds) : nil
    }

    /// Fails all open calls and streams, and closes the connection gracefully.
    package func close() async {
        let sockets = sockets.end()
        for socket in sockets { socket.outbox.post(.close("the connection was closed")) }
        for socket in sockets { await socket.channel.waitUntilClosed() }
    }
}
