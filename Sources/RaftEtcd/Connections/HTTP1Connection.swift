internal import DequeModule
internal import NIOCore
internal import NIOHTTP1
internal import Raft
internal import RaftTransport

/// Serves one HTTP/1.1 connection with the JSON gateway. The handlers below it pass on one request at a time.
final class HTTP1Connection: ChannelInboundHandler, @unchecked Sendable {
    // @unchecked: all mutable state belongs to the event loop's thread.
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private enum Phase {
        case idle
        case receiving(HTTPRequestHead, ByteBuffer)
        /// The response is not complete. The handler must be told about its progress if it has many parts.
        case answering((any MessageStreamHandler)?, hasBegun: Bool, isKeptAlive: Bool)
        /// The last response of the connection is complete, but may not have left yet.
        case closing
    }

    /// A part of a response that waits until the socket takes more.
    private enum Output {
        /// - Parameter handler: is told when the part has left.
        case body(ByteBuffer, handler: (any MessageStreamHandler)?)
        case end
    }

    private let connection: AcceptedConnection
    private let gateway: Gateway
    private let answers: AnswerQueue<GatewayAnswer>
    private let eventLoop: any EventLoop
    private var limits: TransportLimits { connection.limits }

    private var context: ChannelHandlerContext?
    private var phase = Phase.idle
    /// When the current phase began.
    private var phaseSince = NIODeadline.now()
    private var batch: [GatewayAnswer] = []
    private var queue: Deque<Output> = []
    private var queuedBytes = 0
    private var isSending = false
    /// The bytes that the memory account has for the queue, and for the request.
    private var reportedBytes = 0
    private var reservedBytes = 0
    private var isWaitingForMemory = false
    /// When the socket became full; nil if it is not.
    private var fullSince: NIODeadline?
    /// What the current request has asked for, and who takes the rest of its body if it is being answered already.
    private var current: (isHead: Bool, requiresLeader: Bool, feed: GatewayFeed?) = (false, false, nil)
    private var timer: RepeatedTask?
    /// Whether the next response is the last. Closing an idle connection instead could lose a request on its way.
    private var shouldMove = false

    /// The time limit for one request to arrive.
    private static let patience = TimeAmount.seconds(30)
    /// A body waits in pieces of this size, so that its memory is released as the client reads it.
    private static let pieceBytes = 128 << 10

    init(_ connection: AcceptedConnection, _ services: EtcdServices, on eventLoop: any EventLoop) {
        self.connection = connection
        self.eventLoop = eventLoop
        gateway = Gateway(services: services, eventLoop: eventLoop)
        answers = AnswerQueue(eventLoop, memory: connection.memory.answers)
    }

    // MARK: Lifetime

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        answers.open { [self] in drain() }
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        timer = eventLoop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
            bound.value.checkTime()
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { end() }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    private func end() {
        guard context != nil else { return }
        context = nil
        timer?.cancel()
        answers.close()
        if case .answering(let handler, _, _) = phase { handler?.ended() }
        phase = .idle
        current.feed = nil
        queue = []
        connection.memory.close()
    }

    private func checkTime() {
        connection.memory.answers.expire(at: .now())
        if let context, let reason = stallReason(context) {
            connection.memory.noteStall("\(reason); closing its connection")
            return context.close(promise: nil)
        }
        if case .closing = phase { closeIfSent() }
        // The time between requests begins when the response has left.
        if !queue.isEmpty || isWaitingForMemory { phaseSince = .now() }
        let time = NIODeadline.now() - phaseSince
        if gateway.services.backend.isRemoved, isLasting {
            context?.close(promise: nil)
            return
        }
        if current.requiresLeader, case .answering(.some, _, _) = phase, gateway.services.backend.hasLostLeader {
            answers.post(.end(EtcdError.noLeader))
        }
        let isLate =
            switch phase {
            case .idle, .closing: time > limits.idleTimeout.timeAmount
            case .receiving: time > Self.patience
            case .answering: false
            }
        if isLate { context?.close(promise: nil) }
    }

    private func stallReason(_ context: ChannelHandlerContext) -> String? {
        guard let fullSince else { return nil }
        let isStream = if case .answering(.some, _, _) = phase { true } else { false }
        let isCostly = connection.memory.isCostly(queuedBytes: queuedBytes, answerBytes: isStream ? 0 : queuedBytes)
        let timeout = isCostly ? limits.stallTimeout : limits.pauseTimeout
        guard eventLoop.now - fullSince > timeout.timeAmount, !context.hasSentData(within: timeout.timeAmount) else {
            return nil
        }
        return "it has read none of \(queuedBytes) queued bytes for \(timeout)"
    }

    /// Whether the connection would stay open although no answer is due.
    private var isLasting: Bool {
        switch phase {
        case .idle: queue.isEmpty
        case .receiving, .closing: false
        case .answering(let handler, _, _): handler != nil
        }
    }

    private func enter(_ phase: Phase) {
        self.phase = phase
        phaseSince = .now()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ConnectionShouldMoveEvent { shouldMove = true }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        fullSince = context.channel.isWritable ? nil : eventLoop.now
        sendQueued()
        context.fireChannelWritabilityChanged()
    }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head):
            if case .closing = phase { return }
            enter(.receiving(head, ByteBuffer()))
            if head.headers[canonicalForm: "expect"].contains(where: { $0.lowercased() == "100-continue" }) {
                write(.head(HTTPResponseHead(version: head.version, status: .continue)))
                context.flush()
            }
            // A client that sends chunks may wait for an answer before it sends more.
            guard head.headers.contains(name: "transfer-encoding") else { return }
            var request = request(head, body: [])
            guard gateway.services.hasStreams(request) else { return }
            request.feed = GatewayFeed()
            answer(request, head)
        case .body(var bytes):
            if let feed = current.feed { return feed.append(bytes.readableBytesView) }
            guard case .receiving(let head, var body) = phase else { return }
            // What is too much is read, but not kept: the client would not see an answer before it has sent everything.
            guard body.readableBytes <= limits.maximumMessageBytes else { return }
            phase = .idle
            body.writeBuffer(&bytes)
            phase = .receiving(head, body)
            if body.readableBytes > MemoryShare.smallBytes { reserveMemory(for: head, context) }
        case .end:
            if let feed = current.feed { return feed.finish() }
            guard case .receiving(let head, let body) = phase else { return }
            answer(head, body)
        }
    }

    /// Counts a large request. If there is no room for it, reads nothing more until there is.
    private func reserveMemory(for head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        guard reservedBytes == 0, !isWaitingForMemory else { return }
        let most = limits.maximumMessageBytes
        let size = head.headers.first(name: "content-length").flatMap { Int($0) }.map { min(max($0, 1), most) } ?? most
        guard !connection.memory.requests.hasRoom else { return reserve(size) }
        isWaitingForMemory = true
        _ = context.channel.setOption(.autoRead, value: false)
        connection.memory.requests.wait(call: 0) { [self] result in
            guard case .success(let turn) = result else { return }
            eventLoop.execute { [self] in
                isWaitingForMemory = false
                // The rest of the body may have been read before the pause began.
                if case .receiving = phase { reserve(size) }
                turn.end()
                _ = self.context?.channel.setOption(.autoRead, value: true)
            }
        }
    }

    private func reserve(_ size: Int) {
        reservedBytes = ConnectionMemory.cost(ofRequest: size)
        connection.memory.requests.change(by: reservedBytes)
    }

    private func answer(_ head: HTTPRequestHead, _ body: ByteBuffer) {
        guard body.readableBytes <= limits.maximumMessageBytes else {
            enter(.answering(nil, hasBegun: false, isKeptAlive: head.isKeepAlive && !shouldMove))
            return answers.post(.page(.tooLarge(limits.maximumMessageBytes)))
        }
        answer(request(head, body: Array(body.readableBytesView)), head)
    }

    private func request(_ head: HTTPRequestHead, body: [UInt8]) -> GatewayRequest {
        var headers = CallHeaders()
        headers.method = head.method.rawValue
        headers.path = head.uri
        headers.timeoutText = head.headers.first(name: "grpc-timeout")
        headers.requiresLeader = head.headers.first(name: "grpc-metadata-hasleader") == "true"
        return GatewayRequest(headers, body: body)
    }

    private func answer(_ request: GatewayRequest, _ head: HTTPRequestHead) {
        current = (head.method == .HEAD, request.requiresLeader, request.feed)
        enter(.answering(nil, hasBegun: false, isKeptAlive: head.isKeepAlive && !shouldMove))
        let handler = gateway.begin(request, on: connection) { [answers] answer in answers.post(answer) }
        phase = .answering(handler, hasBegun: false, isKeptAlive: head.isKeepAlive && !shouldMove)
    }

    // MARK: Responses

    private func drain() {
        guard context != nil else { return }
        answers.takeAll(into: &batch)
        for answer in batch {
            reportedBytes += answer.countedBytes
            send(answer)
        }
        batch.removeAll(keepingCapacity: true)
        sendQueued()
    }

    private func send(_ answer: GatewayAnswer) {
        guard case .answering(let handler, let hasBegun, let isKeptAlive) = phase else { return }
        if reservedBytes > 0 { connection.memory.requests.change(by: -reservedBytes) }
        reservedBytes = 0
        switch answer.part(hasBegun: hasBegun) {
        case .page(let page):
            var headers = HTTPHeaders([("Content-Type", page.type), ("Content-Length", "\(page.body.count)")])
            if let allow = page.allow { headers.add(name: "Allow", value: allow) }
            begin(HTTPResponseStatus(statusCode: page.status), headers, isKeptAlive)
            finish(page.body, handler, isKeptAlive)
        case .line(let line):
            if !hasBegun {
                // Without a length, the parts are sent as chunks.
                begin(.ok, HTTPHeaders([("Content-Type", GatewayPage.json)]), isKeptAlive)
                phase = .answering(handler, hasBegun: true, isKeptAlive: isKeptAlive)
            }
            enqueue(line, for: handler)
        case .end(let line): finish(line ?? [], handler, isKeptAlive)
        }
    }

    private func begin(_ status: HTTPResponseStatus, _ headers: HTTPHeaders, _ isKeptAlive: Bool) {
        var headers = headers
        if !isKeptAlive { headers.add(name: "Connection", value: "close") }
        write(.head(HTTPResponseHead(version: .http1_1, status: status, headers: headers)))
    }

    private func finish(_ body: [UInt8], _ handler: (any MessageStreamHandler)?, _ isKeptAlive: Bool) {
        handler?.ended()
        if !current.isHead { enqueue(body, for: nil) }
        current = (false, false, nil)
        queue.append(.end)
        enter(isKeptAlive ? .idle : .closing)
    }

    private func write(_ part: HTTPServerResponsePart) { context?.write(wrapOutboundOut(part), promise: nil) }

    private func enqueue(_ body: [UInt8], for handler: (any MessageStreamHandler)?) {
        queuedBytes += body.count
        for start in stride(from: 0, to: body.count, by: Self.pieceBytes) {
            let end = min(start + Self.pieceBytes, body.count)
            queue.append(.body(ByteBuffer(bytes: body[start..<end]), handler: end == body.count ? handler : nil))
        }
    }

    /// Writes as much of the queue as the socket takes. The next request is read only after the end of a response.
    private func sendQueued() {
        guard !isSending else { return }
        isSending = true
        repeat {
            while context?.channel.isWritable == true, let output = queue.popFirst() {
                switch output {
                case .body(let bytes, let handler):
                    queuedBytes -= bytes.readableBytes
                    write(.body(.byteBuffer(bytes)))
                    if case .answering = phase { handler?.messageLeft() }
                case .end: write(.end(nil))
                }
            }
            context?.flush()
        } while context?.channel.isWritable == true && !queue.isEmpty
        isSending = false
        if queuedBytes != reportedBytes { connection.memory.answers.change(by: queuedBytes - reportedBytes) }
        reportedBytes = queuedBytes
        if case .closing = phase { closeIfSent() }
    }

    /// Closing a channel discards what the kernel has not taken yet.
    private func closeIfSent() {
        guard let context, queue.isEmpty else { return }
        let unsent = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
        if unsent ?? 0 == 0 { context.close(promise: nil) }
    }
}
