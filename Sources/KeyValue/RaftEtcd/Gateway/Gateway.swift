internal import NIOCore
internal import RaftTransport

/// A request without gRPC.
struct GatewayRequest: Sendable {
    var method: String
    /// The path without the query.
    var path: String
    var query: String
    var body: [UInt8]
    var timeout: Duration?
    /// Whether the node must know a leader.
    var requiresLeader = false
    /// Set instead of the body, if that comes later.
    var feed: GatewayFeed?

    /// The path of a method without the prefix for the version; nil for other pages.
    var page: String? {
        // The second prefix is that of etcd 3.3, which later versions accept too.
        ["/v3/", "/v3beta/"].first(where: path.hasPrefix).map { String(path.dropFirst($0.count)) }
    }

    init(_ headers: CallHeaders, body: [UInt8]) {
        method = headers.method
        let parts = headers.path.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        path = String(parts.first ?? "")
        query = parts.count > 1 ? String(parts[1]) : ""
        self.body = body
        timeout = headers.timeoutText.flatMap { CallHeaders.timeout($0) }
        requiresLeader = headers.requiresLeader
    }
}

/// Serves the methods of gRPC as pages with JSON, and the pages that tell a node's health and version.
///
/// A method has the path `/v3/kv/range`, for example. Its messages are the JSON form of its protobuf messages. A method
/// with streams reads the messages in the body, and answers with one line for each of its own.
struct Gateway: Sendable {
    let services: EtcdServices
    let eventLoop: any EventLoop
    /// How many messages of a body are handled in a row.
    private static let fedCount = 256

    /// Begins to answer a request.
    ///
    /// - Parameter deliver: gets the answers, on any thread.
    /// - Returns: for a stream or a call that waits, who must be told when its lines have left, and when it ends.
    func begin(
        _ request: GatewayRequest, on connection: AcceptedConnection,
        deliver: @escaping @Sendable (GatewayAnswer) -> Void
    ) -> (any MessageStreamHandler)? {
        guard let page = request.page else {
            NodePages(backend: services.backend).answer(request, for: connection.principal) { deliver(.page($0)) }
            return nil
        }
        guard let entry = services.calls.entry(page: page) else {
            deliver(.failure(RPCStatus(.notFound, EtcdServices.missing(request.path))))
            return nil
        }
        guard request.method == "POST" else {
            deliver(.page(HTTPPage(405, "Method Not Allowed\n", allow: "POST")))
            return nil
        }
        do throws(RPCStatus) {
            let printer = GatewayPrinter(services.largeWork, memory: connection.memory.answers, deliver: deliver)
            return try call(entry, request, connection) { printer.send($0) }
        } catch {
            connection.ended(entry.method, error.code)
            deliver(.failure(error))
            return nil
        }
    }

    private func call(
        _ entry: CallTable.Entry, _ request: GatewayRequest, _ connection: AcceptedConnection,
        _ deliver: @escaping @Sendable (GatewayAnswer) -> Void
    ) throws(RPCStatus) -> (any MessageStreamHandler)? {
        let arrival = NIODeadline.now()
        let slot = try services.admit(entry.method, connection, requiresLeader: request.requiresLeader)
        let caller = EtcdCaller(
            connection.principal, timeout: request.timeout, requiresLeader: request.requiresLeader,
            answerMemory: connection.memory.answers)
        let shape = entry.response
        /// Parses the body, and calls `use` with its messages, on the connection's event loop.
        func parse(_ use: @escaping @Sendable ([[UInt8]]) -> Void) {
            self.parse(request.body, entry.request) { result in
                switch result {
                case .success(let messages): use(messages)
                case .failure(let error):
                    connection.ended(entry.method, error.code)
                    deliver(.failure(error))
                }
            }
        }
        switch entry.service {
        case .unary(let handler):
            parse { messages in
                let call = UnaryCall(caller, request: messages.first ?? [], slot: slot) { result in
                    switch result {
                    case .success(let response):
                        connection.ended(entry.method, .ok)
                        connection.answered(entry.method, since: arrival)
                        deliver(.response(response, shape))
                    case .failure(let status):
                        connection.ended(entry.method, status.code)
                        deliver(.failure(status))
                    }
                }
                handler(call)
            }
            return nil
        case .waiting(let open):
            let stream = MessageStream(caller, slot: slot, on: eventLoop) { output in
                switch output {
                // Complete with this message: the end that follows is only counted.
                case .message(let response): deliver(.response(response, shape))
                case .end(let status):
                    connection.ended(entry.method, status?.code ?? .ok)
                    if let status { deliver(.failure(status)) }
                }
            }
            let handler = open(stream)
            parse { handler.received($0.first ?? []) }
            return handler
        case .stream(let open):
            let stream = MessageStream(caller, slot: slot, on: eventLoop) { output in
                switch output {
                case .message(let message): deliver(.message(message, shape))
                case .end(let status):
                    connection.ended(entry.method, status?.code ?? .ok)
                    deliver(.end(status))
                }
            }
            let handler = open(stream)
            if let feed = request.feed {
                feed.begin(entry.request, stream, handler)
            } else {
                parse { feed($0[...], to: handler, of: stream) }
            }
            return handler
        }
    }

    /// Returns the messages of a body on the connection's event loop: at once, unless the body is large.
    private func parse(
        _ body: [UInt8], _ shape: MessageShape, _ completion: @escaping @Sendable (Result<[[UInt8]], RPCStatus>) -> Void
    ) {
        @Sendable func messages() -> Result<[[UInt8]], RPCStatus> {
            var reader = JSONReader(body)
            var messages: [[UInt8]] = []
            do throws(RPCStatus) {
                while let message = try reader.next(shape) { messages.append(message) }
                return .success(messages)
            } catch {
                return .failure(error)
            }
        }
        guard services.largeWork.isLarge(body.count) else { return completion(messages()) }
        services.largeWork.run {
            let result = messages()
            eventLoop.execute { completion(result) }
        }
    }

    /// Gives a handler its messages in parts, so that other connections are served in between.
    private func feed(_ messages: ArraySlice<[UInt8]>, to handler: any MessageStreamHandler, of stream: MessageStream) {
        guard !stream.isEnded else { return }
        for message in messages.prefix(Self.fedCount) { handler.received(message) }
        guard messages.count > Self.fedCount else { return handler.receivedAll() }
        // Not `execute`: the loop would run such tasks in a row, without looking at its sockets.
        eventLoop.scheduleTask(in: .microseconds(100)) {
            feed(messages.dropFirst(Self.fedCount), to: handler, of: stream)
        }
    }
}

extension EtcdServices {
    /// Whether a request is for a method with streams of messages.
    func hasStreams(_ request: GatewayRequest) -> Bool {
        if case .stream? = request.page.flatMap(calls.entry(page:))?.service { true } else { false }
    }

    /// Checks whether a caller may call a method now, and reserves a part of its quota.
    func admit(
        _ method: Method, _ connection: AcceptedConnection, requiresLeader: Bool
    ) throws(RPCStatus) -> CallSlot {
        guard method.admits(connection.principal) else {
            throw backend.refusal(of: connection.principal, method.name)
        }
        // The store refuses each watch itself, after a pause: clients open a refused stream again at once.
        if let refusal = backend.unavailability, method.name != "etcdserverpb.Watch/Watch" { throw refusal }
        guard !requiresLeader || backend.hasLeader else { throw EtcdError.noLeader }
        guard let slot = connection.beginCall() else { throw EtcdError.tooManyRequests }
        return slot
    }
}
