package import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import Raft
internal import RaftEtcd
package import RaftTransport

/// A connection to a member of an etcd cluster, for any number of concurrent gRPC calls.
///
/// A call that gets no answer in time closes the connection, so that the caller turns to another member.
package final class EtcdConnection: Sendable {
    package let endpoint: EtcdEndpoint
    private let channel: any Channel
    private let streams: NIOHTTP2Handler.StreamMultiplexer
    private let failure: Locked<String?>
    /// Identifies a user, if etcd has users.
    private let token = Locked<String?>(nil)

    /// The maximum size of a response. The caller chooses how many keys it reads at once.
    static let maximumMessageBytes = 64 << 20
    /// How much a server may send ahead in one call, and in all of them.
    private static let streamWindow = 1 << 20
    private static let connectionWindow = 8 << 20

    private init(
        _ endpoint: EtcdEndpoint, _ channel: any Channel, _ streams: NIOHTTP2Handler.StreamMultiplexer,
        _ failure: Locked<String?>
    ) {
        self.endpoint = endpoint
        self.channel = channel
        self.streams = streams
        self.failure = failure
    }

    /// - Parameters:
    ///   - tls: used if the endpoint is encrypted.
    ///   - timeout: the timeout of each step until the connection is open.
    package static func open(
        to endpoint: EtcdEndpoint, tls: ExternalTLSContext?, on eventLoop: any EventLoop, timeout: Duration
    ) async throws(RPCStatus) -> EtcdConnection {
        let failure = Locked<String?>(nil)
        let channel = try await ExternalConnection.open(
            to: endpoint.address, tls: endpoint.isEncrypted ? tls : nil, on: eventLoop, timeout: timeout
        ) { channel in
            try channel.pipeline.syncOperations.addHandlers(
                WriteJoiner(), http2(on: channel.eventLoop), ConnectionErrorHandler(failure))
        }
        do {
            let streams = try await channel.eventLoop.submit {
                try channel.pipeline.syncOperations.handler(type: NIOHTTP2Handler.self).syncMultiplexer()
            }.get()
            return EtcdConnection(endpoint, channel, streams, failure)
        } catch {
            channel.close(promise: nil)
            throw RPCStatus(
                .unavailable, "\(endpoint): \(failure.withLock { $0 } ?? "the connection was closed")", wasSent: false)
        }
    }

    private static func http2(on eventLoop: any EventLoop) -> NIOHTTP2Handler {
        var connection = NIOHTTP2Handler.ConnectionConfiguration()
        connection.initialSettings = [
            HTTP2Setting(parameter: .enablePush, value: 0),
            HTTP2Setting(parameter: .initialWindowSize, value: streamWindow),
            HTTP2Setting(parameter: .maxHeaderListSize, value: 16_384),
        ]
        connection.targetWindowSize = connectionWindow
        // Servers in Go send a ping with each window of data that they receive or send.
        connection.controlFrameRateLimit.maximumCount = 1000
        connection.controlFrameRateLimit.windowLength = .milliseconds(50)
        var stream = NIOHTTP2Handler.StreamConfiguration()
        stream.targetWindowSize = streamWindow
        return NIOHTTP2Handler(
            mode: .client, eventLoop: eventLoop, connectionConfiguration: connection, streamConfiguration: stream
        ) { stream in stream.close() }
    }

    /// Closes the connection. Calls that are in progress fail.
    package func close() { channel.close(promise: nil) }

    func use(token: String) { self.token.withLock { $0 = token } }

    // MARK: Calls

    /// Makes a call with one request and one response.
    func call(_ method: String, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        let call = begin(method, request, isLast: true, timeout: timeout)
        let deadline = expire(call, after: timeout)
        defer { deadline.cancel() }
        guard let response = try await call.next().first else {
            throw RPCStatus(.internal, "\(endpoint): \(method) was answered without a message")
        }
        // The status comes after the message.
        _ = try await call.next()
        return response
    }

    /// Ends a call, and the connection, unless the result is cancelled in time.
    func expire(_ call: OutgoingCall, after timeout: Duration) -> Scheduled<Void> {
        channel.eventLoop.scheduleTask(in: timeout.timeAmount) { [self] in
            let reason = "no answer within \(timeout)"
            failure.withLock { $0 = $0 ?? reason }
            call.fail(RPCStatus(.deadlineExceeded, "\(endpoint): \(reason)"))
            channel.close(promise: nil)
        }
    }

    /// - Parameter timeout: the timeout that the server is told; nil for none.
    func begin(_ method: String, _ request: [UInt8], isLast: Bool, timeout: Duration?) -> OutgoingCall {
        var headers: HPACKHeaders = [
            ":method": "POST", ":scheme": endpoint.isEncrypted ? "https" : "http", ":path": "/etcdserverpb.\(method)",
            ":authority": endpoint.address, "te": "trailers", "content-type": "application/grpc",
            "user-agent": "swift-raft",
        ]
        if let timeout { headers.add(name: "grpc-timeout", value: "\(max(1, Int(timeout / .milliseconds(1))))m") }
        if let token = token.withLock({ $0 }) { headers.add(name: "token", value: token) }
        let connectionFailure = { @Sendable [endpoint, failure] in
            RPCStatus(.unavailable, "\(endpoint): \(failure.withLock { $0 } ?? "the connection was closed")")
        }
        let call = OutgoingCall(
            headers, request, isLast: isLast, maximumBytes: Self.maximumMessageBytes, on: channel.eventLoop,
            connectionFailure: connectionFailure)
        channel.eventLoop.execute { [channel, streams] in
            // A closed connection would never answer.
            guard channel.isActive else { return call.fail(connectionFailure()) }
            streams.createStreamChannel { stream in
                stream.eventLoop.makeCompletedFuture { try stream.pipeline.syncOperations.addHandler(call) }
            }.whenFailure { _ in call.fail(connectionFailure()) }
        }
        return call
    }
}

/// Notes why a connection ends.
private final class ConnectionErrorHandler: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame
    private let failure: Locked<String?>

    init(_ failure: Locked<String?>) { self.failure = failure }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // Frames for a call that was just cancelled, and errors of a single call.
        if error is NIOHTTP2Errors.NoSuchStream || error is NIOHTTP2Errors.StreamError { return }
        failure.withLock { $0 = $0 ?? describe(error) }
        context.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard case .goAway(_, let code, _) = unwrapInboundIn(data).payload else { return }
        failure.withLock { $0 = $0 ?? "the server is closing the connection (\(code))" }
    }
}
