internal import DequeModule
internal import NIOCore
internal import NIOHTTP1
internal import Raft

/// Serves one HTTP/1.1 connection with an ``HTTPService``, within the limits for time and memory.
///
/// The handlers below it pass on one request at a time.
final class HTTP1Connection<Service: HTTPService>: ChannelInboundHandler, @unchecked Sendable {
    // @unchecked: all mutable state belongs to the event loop's thread.
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let connection: AcceptedConnection
    private let service: Service
    private let input: UnparsedInput
    private let answers: AnswerQueue<Service.Answer>
    private let eventLoop: any EventLoop
    private var limits: TransportLimits { connection.limits }

    private var context: ChannelHandlerContext?
    private var phase = Phase.idle
    /// When the current phase began.
    private var phaseSince: NIODeadline
    private var batch: [Service.Answer] = []
    private var queue: Deque<Output> = []
    private var queuedBytes = 0
    private var isSending = false
    /// The bytes that the memory account has for the queue, and for the request.
    private var reportedBytes = 0
    private var reservedBytes = 0
    private var isWaitingForMemory = false
    /// When the socket became full; nil if it is not.
    private var fullSince: NIODeadline?
    private var exchange = HTTPExchange()
    private var isHeadRequest = false
    /// The version of the response. HTTP/1.0 has no chunks, and keeps a connection open only if both sides say so.
    private var version = HTTPVersion.http1_1
    /// For how many checks a header has been incomplete.
    private var incompleteSeconds = 0
    private var timer: RepeatedTask?
    /// Whether the next response is the last. Closing an idle connection instead could lose a request on its way.
    private var shouldMove = false
    /// The last `Date` header, and the second for which it holds.
    private var dateText = ""
    private var dateSecond: Int64?

    /// The time limits for the header of a request to arrive, and for its body.
    private static var headSeconds: Int { 10 }
    private static var patience: TimeAmount { .seconds(30) }
    /// A body waits in pieces of this size, so that its memory is released as the client reads it.
    private static var pieceBytes: Int { 128 << 10 }

    init(_ connection: AcceptedConnection, _ service: Service, input: UnparsedInput, on eventLoop: any EventLoop) {
        self.connection = connection
        self.service = service
        self.input = input
        self.eventLoop = eventLoop
        phaseSince = eventLoop.now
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
        exchange.observer?.ended()
        phase = .idle
        exchange = HTTPExchange()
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
        if !queue.isEmpty || isWaitingForMemory { phaseSince = eventLoop.now }
        if service.hasEnded, isLasting { return close() }
        let time = eventLoop.now - phaseSince
        switch phase {
        case .idle where queue.isEmpty && input.hasText:
            incompleteSeconds += 1
            if incompleteSeconds > Self.headSeconds { input.fail(.invalidEOFState) }
        case .idle, .closing: if time > limits.idleTimeout.timeAmount { close() }
        case .receiving: if time > Self.patience { refuse(.slow, then: .closing) }
        case .draining: if time > Self.patience { close() }
        case .answering: exchange.everySecond?()
        }
    }

    private func close() { context?.close(promise: nil) }

    private func stallReason(_ context: ChannelHandlerContext) -> String? {
        guard let fullSince else { return nil }
        let isStream = exchange.observer != nil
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
        case .receiving, .draining, .closing: false
        case .answering: exchange.observer != nil
        }
    }

    private func enter(_ phase: Phase) {
        self.phase = phase
        phaseSince = eventLoop.now
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ConnectionShouldMoveEvent { shouldMove = true }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let error = error as? HTTPParserError, awaitsInput else { return close() }
        switch error {
        case .headerOverflow: refuse(.largeHead, then: .closing)
        case .invalidEOFState: refuse(.slow, then: .closing)
        default: refuse(.malformed, then: .closing)
        }
    }

    /// Whether no response is under way, and another one may follow.
    private var awaitsInput: Bool {
        switch phase {
        case .idle, .receiving: queue.isEmpty
        case .answering, .draining, .closing: false
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        fullSince = context.channel.isWritable ? nil : eventLoop.now
        sendQueued()
        context.fireChannelWritabilityChanged()
    }

    // MARK: Requests

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        input.noteParsed()
        incompleteSeconds = 0
        switch unwrapInboundIn(data) {
        case .head(let head): receive(head, context)
        case .body(var bytes):
            if let reader = exchange.bodyReader { return reader.append(bytes.readableBytesView) }
            guard case .receiving(let head, var body) = phase else { return }
            guard body.readableBytes + bytes.readableBytes <= service.maximumBodyBytes else { return refuseBody() }
            // The phase must not share the buffer, or each part would copy it.
            phase = .idle
            body.writeBuffer(&bytes)
            phase = .receiving(head, body)
            if body.readableBytes > MemoryShare.smallBytes { reserveMemory(for: head, context) }
        case .end:
            if let reader = exchange.bodyReader { return reader.finish() }
            if case .draining = phase {
                enter(.closing)
                return closeIfSent()
            }
            guard case .receiving(let head, let body) = phase else { return }
            answer(head, by: service.begin(HTTPHead(head), body: Array(buffer: body), answers: answers))
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if input.byteCount > HTTPHead.maximumBytes, awaitsInput { input.fail(.headerOverflow) }
        context.fireChannelReadComplete()
    }

    private func receive(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        if case .closing = phase { return }
        isHeadRequest = head.method == .HEAD
        version = head.version == .http1_0 ? .http1_0 : .http1_1
        guard HTTPHead(head).byteCount <= HTTPHead.maximumBytes else { return refuse(.largeHead, then: .draining) }
        guard head.declaredBodyBytes ?? 0 <= service.maximumBodyBytes else { return refuseBody() }
        enter(.receiving(head, ByteBuffer()))
        if version == .http1_1, head.expectsContinue {
            write(.head(HTTPResponseHead(version: head.version, status: .continue)))
            context.flush()
        }
        // A client that sends chunks may wait for an answer before it sends more.
        guard head.headers.contains(name: "transfer-encoding") else { return }
        if let early = service.beginBeforeBody(HTTPHead(head), answers: answers) { answer(head, by: early) }
    }

    /// Counts a large request. If there is no room for it, reads nothing more until there is.
    private func reserveMemory(for head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        guard reservedBytes == 0, !isWaitingForMemory else { return }
        let most = service.maximumBodyBytes
        let size = head.declaredBodyBytes.map { min(max($0, 1), most) } ?? most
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

    private func releaseRequestMemory() {
        if reservedBytes > 0 { connection.memory.requests.change(by: -reservedBytes) }
        reservedBytes = 0
    }

    private func answer(_ head: HTTPRequestHead, by exchange: HTTPExchange) {
        self.exchange = exchange
        // The parser reads nothing more after a request for another protocol.
        let isLast = shouldMove || service.hasEnded || head.headers.contains(name: "upgrade")
        enter(.answering(hasBegun: false, isKeptAlive: head.isKeepAlive && !isLast))
    }

    private func refuseBody() { refuse(.largeBody(maximumBytes: service.maximumBodyBytes), then: .draining) }

    /// Sends the last response of the connection.
    private func refuse(_ refusal: HTTPRefusal, then next: Phase) {
        guard context?.channel.isActive == true else { return enter(.closing) }
        releaseRequestMemory()
        send(service.page(for: refusal), isKeptAlive: false)
        enter(next)
        sendQueued()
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

    private func send(_ answer: Service.Answer) {
        guard case .answering(let hasBegun, let isKeptAlive) = phase else { return }
        releaseRequestMemory()
        switch answer.part(hasBegun: hasBegun) {
        case .page(let page): send(page, isKeptAlive: isKeptAlive)
        case .line(let line):
            if !hasBegun {
                // Without a length, the parts are sent as chunks. In HTTP/1.0 they end with the connection.
                let isKeptAlive = isKeptAlive && version == .http1_1
                // Without the second header, nginx keeps the lines until its buffer is full.
                begin(.ok, ["Content-Type": service.streamType, "X-Accel-Buffering": "no"], isKeptAlive)
                phase = .answering(hasBegun: true, isKeptAlive: isKeptAlive)
            }
            enqueue(line, for: exchange.observer)
        case .end(let line): finish(line ?? [], isKeptAlive)
        }
    }

    private func send(_ page: HTTPPage, isKeptAlive: Bool) {
        var headers = HTTPHeaders([("Content-Type", page.type), ("Content-Length", "\(page.body.count)")])
        if let allow = page.allow { headers.add(name: "Allow", value: allow) }
        begin(HTTPResponseStatus(statusCode: page.status), headers, isKeptAlive)
        finish(page.body, isKeptAlive)
    }

    private func begin(_ status: HTTPResponseStatus, _ headers: HTTPHeaders, _ isKeptAlive: Bool) {
        var headers = headers
        headers.add(name: "Date", value: currentDate())
        if !isKeptAlive {
            headers.add(name: "Connection", value: "close")
        } else if version == .http1_0 {
            headers.add(name: "Connection", value: "keep-alive")
        }
        write(.head(HTTPResponseHead(version: version, status: status, headers: headers)))
    }

    /// A busy connection sends thousands of responses within one second.
    private func currentDate() -> String {
        let now = UTC.now
        if now != dateSecond {
            dateSecond = now
            dateText = UTC.httpText(now)
        }
        return dateText
    }

    private func finish(_ body: [UInt8], _ isKeptAlive: Bool) {
        exchange.observer?.ended()
        exchange = HTTPExchange()
        if !isHeadRequest { enqueue(body, for: nil) }
        isHeadRequest = false
        queue.append(.end)
        enter(isKeptAlive ? .idle : .closing)
    }

    private func write(_ part: HTTPServerResponsePart) { context?.write(wrapOutboundOut(part), promise: nil) }

    private func enqueue(_ body: [UInt8], for handler: (any HTTPStreamObserver)?) {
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

private enum Phase {
    case idle
    case receiving(HTTPRequestHead, ByteBuffer)
    /// The response is not complete.
    case answering(hasBegun: Bool, isKeptAlive: Bool)
    /// The request is refused, and the rest of it is dropped. Most clients read no answer before they have sent everything.
    case draining
    /// The last response of the connection is complete, but may not have left yet.
    case closing
}

/// A part of a response that waits until the socket takes more.
private enum Output {
    /// - Parameter handler: is told when the part has left.
    case body(ByteBuffer, handler: (any HTTPStreamObserver)?)
    case end
}

extension HTTPRequestHead {
    /// The parser has checked that it is a number, but allows more than an `Int` holds.
    fileprivate var declaredBodyBytes: Int? {
        headers.first(name: "content-length").map { Int(HTTPHead.trimmed($0)) ?? .max }
    }

    fileprivate var expectsContinue: Bool {
        headers[canonicalForm: "expect"].contains { $0.lowercased() == "100-continue" }
    }
}
