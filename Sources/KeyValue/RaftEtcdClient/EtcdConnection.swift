package import NIOCore
internal import NIOHPACK
internal import NIOHTTP2
internal import Raft
internal import RaftEtcd
package import RaftKeyValueModel
package import RaftTransport

/// A connection to a member of an etcd cluster, for any number of concurrent gRPC calls.
///
/// A call that gets no answer in time closes the connection, so that the caller turns to another member.
package final class EtcdConnection: Sendable {
    package let endpoint: EtcdEndpoint
    private let channel: any NIOCore.Channel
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
        _ endpoint: EtcdEndpoint, _ channel: any NIOCore.Channel, _ streams: NIOHTTP2Handler.StreamMultiplexer,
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

    /// Whether etcd checks permissions; nil if it has no service for users.
    package func checksPermissions(timeout: Duration) async throws(RPCStatus) -> Bool? {
        do throws(RPCStatus) {
            var isEnabled = false
            try Self.forEachField(of: try await call("Auth/AuthStatus", [], timeout: timeout)[...]) { number, value in
                if number == 2, case .varint(let flag) = value { isEnabled = flag != 0 }
            }
            return isEnabled
        } catch {
            // Only root may ask while they are checked.
            if error.code == .permissionDenied { return true }
            guard error.code == .unimplemented else { throw error }
        }
        // Etcd 3.4 has no such method. It tells by how it refuses a login without a name.
        do throws(RPCStatus) { _ = try await call("Auth/Authenticate", [], timeout: timeout) } catch {
            if error.code == EtcdError.authenticationOff.code { return false }
            if error.code == .invalidArgument { return true }
            guard error.code == .unimplemented else { throw error }
        }
        return nil
    }

    /// Reads all users and roles, whatever their names are. Needs the role `root`.
    package func usersAndRoles(timeout: Duration) async throws(RPCStatus) -> AccessRules {
        /// Each of these answers has a list in its second field.
        nonisolated(nonsending) func list(_ method: String, of name: String = "") async throws(RPCStatus)
            -> [ArraySlice<UInt8>]
        {
            var request = WireWriter()
            request.put(1, name)
            var items: [ArraySlice<UInt8>] = []
            try Self.forEachField(of: try await call("Auth/" + method, request.bytes, timeout: timeout)[...]) {
                number, value in
                if number == 2, case .bytes(let item) = value { items.append(item) }
            }
            return items
        }
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        var rules = AccessRules()
        for name in try await list("UserList").map(text) {
            let roles = try await list("UserGet", of: name).map(text)
            rules.users[name, default: .init()].roles = Set(roles)
        }
        for name in try await list("RoleList").map(text) {
            rules.roles[name] =
                name == AccessRules.rootRole ? [] : try await list("RoleGet", of: name).map(Self.permission)
        }
        return rules
    }

    static func permission(_ bytes: ArraySlice<UInt8>) throws(RPCStatus) -> AccessRules.Permission {
        var (kind, key, end) = (UInt64(0), [UInt8](), [UInt8]())
        try forEachField(of: bytes) { number, value in
            switch (number, value) {
            case (1, .varint(let number)): kind = number
            case (2, .bytes(let bytes)): key = Array(bytes)
            case (3, .bytes(let bytes)): end = Array(bytes)
            default: break
            }
        }
        guard kind < 3, let access = KeyAccess(rawValue: UInt8(kind) + 1) else {
            throw RPCStatus(.internal, "a permission has the unknown type \(kind)")
        }
        return AccessRules.Permission(KeyRange(EtcdKeys(key: key, end: end)), access)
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
