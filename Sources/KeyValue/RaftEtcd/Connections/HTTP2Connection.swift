internal import NIOCore
internal import Raft
internal import RaftTransport

/// Serves one HTTP/2 connection: gRPC calls, and requests to the JSON gateway.
///
/// ``HTTP2Codec`` knows the protocol's rules, and sends no more than the client allows. What waits there is counted here.
///
/// Before its certificate expires, a client is told to reconnect. At the expiry, its watches and keep-alives end with
/// `unavailable`.
final class HTTP2Connection: ChannelInboundHandler, @unchecked Sendable {
    // @unchecked: all mutable state belongs to the event loop's thread.
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// An answer from any thread.
    enum Answer: CountedAnswer {
        case response(HTTP2Stream, Result<[UInt8], RPCStatus>)
        case output(HTTP2Stream, MessageStream.Output)
        case page(HTTP2Stream, GatewayAnswer)

        var countedBytes: Int {
            switch self {
            case .response(_, .success(let bytes)), .output(_, .message(let bytes)):
                bytes.count > MemoryShare.smallBytes ? bytes.count : 0
            case .page(_, let answer): answer.countedBytes
            case .response, .output: 0
            }
        }

        func replaced(by status: RPCStatus) -> Answer? {
            switch self {
            case .response(let stream, _): .response(stream, .failure(status))
            case .page(let stream, let answer): answer.replaced(by: status).map { .page(stream, $0) }
            case .output: nil
            }
        }
    }

    let connection: AcceptedConnection
    let services: EtcdServices
    let answers: AnswerQueue<Answer>
    let eventLoop: any EventLoop
    var limits: TransportLimits { connection.limits }

    private(set) var context: ChannelHandlerContext?
    // No exclusivity checks at run time: see above.
    @exclusivity(unchecked) var codec: HTTP2Codec
    @exclusivity(unchecked) private(set) var streams: [HTTP2Codec.StreamID: HTTP2Stream] = [:]
    private var batch: [Answer] = []
    /// Calls whose handler has not answered, including those that the client has cancelled. Otherwise a client could
    /// start and cancel calls without any limit.
    var unansweredCount = 0
    var answeredCount = 0
    /// The method of the last call. Comparing a repeated path is much cheaper than hashing it.
    var lastCalled: (path: String, entry: CallTable.Entry?) = ("", nil)
    private(set) var isQuiescing = false
    private var hasAnnouncedEnd = false

    /// The bytes that the memory account has for what waits for the client.
    private var reportedBytes = 0
    /// Whether more than ``TransportLimits/maximumQueuedBytes`` wait for the client.
    private(set) var isBacklogged = false
    var stalls: HTTP2Stalls

    private var isReading = false
    private var isFlushing = false
    private var isFlushPlanned = false
    private(set) var lastRead = NIODeadline.now()
    private var idleSince = NIODeadline.now()
    private var keepalive: RepeatedTask?

    init(_ connection: AcceptedConnection, _ services: EtcdServices, on eventLoop: any EventLoop) {
        self.connection = connection
        self.services = services
        self.eventLoop = eventLoop
        answers = AnswerQueue(eventLoop, memory: connection.memory.answers)
        stalls = HTTP2Stalls(at: eventLoop.now)
        let limits = connection.limits
        codec = HTTP2Codec(
            HTTP2Codec.Limits(
                streams: limits.maximumCallsInFlight,
                streamWindow: Self.initialStreamWindow, toleratedBytes: 65_535 - Self.initialStreamWindow,
                // A client may cancel all its calls at once. Cancelled calls count until their handler has answered.
                // The limit is twice the calls that may be open, but at most 8,192 cancellations a second.
                resetsPerSecond: 2 * min(limits.maximumCallsInFlight, 4096)))
    }

    // MARK: Lifetime

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        answers.open { [self] in drain() }
        let interval = (limits.keepaliveInterval / 2).timeAmount
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        keepalive = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            bound.value.checkKeepalive()
        }
        returnWindow()
        flush()
    }

    func handlerRemoved(context: ChannelHandlerContext) { end() }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    private func end() {
        guard context != nil else { return }
        context = nil
        keepalive?.cancel()
        answers.close()
        connection.memory.close()
        // A client that leaves is no failure of the server. Most watches end like this.
        let code: RPCStatus.Code = isQuiescing ? .unavailable : .cancelled
        for stream in streams.values.sorted(by: { $0.id < $1.id }) { abandon(stream, code) }
        streams = [:]
    }

    private func close() { context?.close(promise: nil) }

    private func checkKeepalive() {
        guard context != nil else { return }
        let now = NIODeadline.now()
        func isOlder(_ moment: NIODeadline, _ limit: Duration) -> Bool { now - moment > limit.timeAmount }
        if let reason = checkStalls() {
            connection.memory.noteStall("\(reason); closing its connection")
            codec.goAway(.enhanceYourCalm)
            flush()
            return close()
        }
        connection.memory.answers.expire(at: now)
        if services.backend.sendsAway(connection.principal) { quiesce() }
        if !streams.isEmpty, services.backend.hasLostLeader { endStreams(EtcdError.noLeader) { $0.requiresLeader } }
        if streams.isEmpty, unansweredCount == 0, isOlder(idleSince, limits.idleTimeout) { quiesce() }
        if !stalls.hasPinged, isOlder(lastRead, limits.keepaliveInterval) {
            stalls.hasPinged = true
            codec.ping()
        }
        drain()
    }

    /// Accepts no more calls, and closes the connection after the open ones.
    private func quiesce() {
        guard !isQuiescing, context != nil else { return }
        isQuiescing = true
        codec.goAway(.none)
        flush()
        endStreams(EtcdError.stopped) { _ in true }
        closeIfDone()
    }

    /// Calls end by themselves, but streams would not.
    private func endStreams(_ status: RPCStatus, where isEnded: (HTTP2Stream) -> Bool) {
        for stream in streams.values.filter(isEnded).sorted(by: { $0.id < $1.id }) {
            switch stream.use {
            case .messages(_, let messages, _): messages.end(status)
            case .answeringPage(.some): answers.post(.page(stream, .end(status)))
            default: break
            }
        }
    }

    private func closeIfDone() {
        guard isQuiescing, streams.isEmpty else { return }
        // The last response may not be flushed yet.
        eventLoop.execute { [self] in close() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent { quiesce() }
        if event is ConnectionShouldMoveEvent, !hasAnnouncedEnd {
            hasAnnouncedEnd = true
            codec.announceEnd()
            flush()
        }
        context.fireUserInboundEventTriggered(event)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        codec.isWritable = context.channel.isWritable
        if codec.isWritable { drain() }
        context.fireChannelWritabilityChanged()
    }

    // MARK: Receiving

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if !isReading {
            isReading = true
            lastRead = .now()
        }
        codec.receive(unwrapInboundIn(data))
        do throws(HTTP2Fault) {
            while self.context != nil, let event = try codec.next(at: lastRead) { handle(event) }
        } catch {
            flush()
            close()
        }
    }

    private func handle(_ event: HTTP2Codec.Event) {
        switch event {
        case .request(let id, let headers, let isLast): begin(id, headers, isLast: isLast)
        case .data(let id, var bytes, let isLast):
            guard let stream = streams[id] else { return }
            received(&bytes, on: stream)
            if isLast { inputCompleted(stream) } else { offerWindow(to: stream) }
        case .end(let id): if let stream = streams[id] { inputCompleted(stream) }
        case .closed(let id): closed(id)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        isReading = false
        returnWindow()
        drain()
        context.fireChannelReadComplete()
    }

    private func begin(_ id: HTTP2Codec.StreamID, _ headers: CallHeaders, isLast: Bool) {
        let stream = HTTP2Stream(id, maximumBytes: limits.maximumMessageBytes)
        streams[id] = stream
        stream.requiresLeader = headers.requiresLeader
        if headers.isCall { beginCall(headers, stream) } else { beginPage(headers, stream, isLast: isLast) }
        if isLast { inputCompleted(stream) }
    }

    private func received(_ bytes: inout ByteBuffer, on stream: HTTP2Stream) {
        if stream.reservedBytes > 0 { stalls.lastParts[stream.id] = eventLoop.now }
        switch stream.use {
        case .page(let headers, var body):
            stream.use = .finished
            body.writeBuffer(&bytes)
            stream.use = .page(headers, body)
            guard body.readableBytes > limits.maximumMessageBytes else { break }
            stream.use = .answeringPage(nil)
            send(.page(HTTPRefusal.largeBody(maximumBytes: limits.maximumMessageBytes).plainPage), on: stream)
        case .call, .messages:
            stream.reader.append(&bytes)
            readMessages(stream)
        case .answeringPage: stream.feed?.append(bytes.readableBytesView)
        case .answering, .finished: break
        }
    }

    func inputCompleted(_ stream: HTTP2Stream) {
        stream.isInputComplete = true
        // Called again when the message is expanded.
        if stream.isWaitingForMemory, stream.reader.expandedBytes != nil { return }
        switch stream.use {
        case .call(let method, _, _, _):
            refuse(stream, RPCStatus(.internal, "the call of \(method.name) has no complete request"), method)
        case .messages(_, _, let handler): handler.receivedAll()
        case .page(let headers, let body):
            answerPage(GatewayRequest(headers, body: Array(body.readableBytesView)), on: stream)
        case .answeringPage: stream.feed?.finish()
        case .answering, .finished: break
        }
    }

    /// The stream is complete in both directions, or one side has reset it.
    private func closed(_ id: HTTP2Codec.StreamID) {
        guard let stream = streams.removeValue(forKey: id) else { return }
        if stream.isWaitingForMemory { connection.memory.requests.cancel(id) }
        // A handler holds its request until it has answered.
        if case .answering = stream.use { connection.memory.answers.cancel(id) } else { releaseRequest(of: stream) }
        abandon(stream, .cancelled)
        if streams.isEmpty { idleSince = .now() }
        closeIfDone()
    }

    /// Ends what the client no longer waits for.
    private func abandon(_ stream: HTTP2Stream, _ code: RPCStatus.Code) {
        if case .finished = stream.use { return }
        let use = stream.use
        stream.use = .finished
        switch use {
        case .call(let method, _, _, _), .answering(let method, _): connection.ended(method, code)
        case .messages(let method, let messages, let handler):
            messages.abandon()
            handler.ended()
            connection.ended(method, code)
        case .answeringPage(let handler):
            stream.feed = nil
            handler?.ended()
        case .page, .finished: break
        }
    }

    // MARK: Sending

    /// Sends the answers that other threads have given.
    func drain() {
        guard context != nil else { return }
        answers.takeAll(into: &batch)
        for answer in batch {
            reportedBytes += answer.countedBytes
            perform(answer)
        }
        batch.removeAll(keepingCapacity: true)
        if unansweredCount > 0, codec.isPatient { flushSoon() } else { flush() }
        report()
    }

    /// Waits for the answers to open calls, but not for long.
    private func flushSoon() {
        guard !isFlushPlanned, codec.output.readableBytes > 0 else { return }
        isFlushPlanned = true
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        eventLoop.scheduleTask(in: .milliseconds(5)) {
            bound.value.isFlushPlanned = false
            bound.value.flush()
            bound.value.report()
        }
    }

    /// Sends what was written, in one piece. TLS makes a record of each.
    private func flush() {
        guard !isFlushing else { return }
        isFlushing = true
        defer { isFlushing = false }
        while let context, let bytes = codec.takeOutput() {
            context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
        }
        for notice in codec.takeNotices() {
            switch notice {
            case .left(let id): left(id)
            case .closed(let id): closed(id)
            }
        }
    }

    /// A message or a line has left.
    private func left(_ id: HTTP2Codec.StreamID) {
        switch streams[id]?.use {
        case .messages(_, _, let handler): handler.messageLeft()
        case .answeringPage(let handler): handler?.messageLeft()
        default: break
        }
    }

    /// Tells the memory account how many bytes wait for the client.
    private func report() {
        let difference = codec.queuedBytes - reportedBytes
        guard context != nil, difference != 0 else { return }
        reportedBytes = codec.queuedBytes
        connection.memory.answers.change(by: difference)
        let wasBacklogged = isBacklogged
        isBacklogged = reportedBytes > limits.maximumQueuedBytes / (wasBacklogged ? 2 : 1)
        guard wasBacklogged, !isBacklogged else { return }
        for stream in streams.values { offerWindow(to: stream) }
        flush()
    }

    // Requests without gRPC, such as those of curl.

    func beginPage(_ headers: CallHeaders, _ stream: HTTP2Stream, isLast: Bool) {
        stream.isHeadRequest = headers.method == "HEAD"
        var request = GatewayRequest(headers, body: [])
        // The length of the body is known, or the client may wait for an answer before it sends more.
        guard !isLast, codec.input(of: stream.id)?.1 == nil, services.hasStreams(request) else {
            stream.use = .page(headers, ByteBuffer())
            return
        }
        request.feed = GatewayFeed()
        stream.feed = request.feed
        answerPage(request, on: stream)
    }

    func answerPage(_ request: GatewayRequest, on stream: HTTP2Stream) {
        stream.use = .answeringPage(nil)
        let handler = Gateway(services: services, eventLoop: eventLoop).begin(request, on: connection) {
            [answers] answer in
            answers.post(.page(stream, answer))
        }
        stream.use = .answeringPage(handler)
    }

    func send(_ answer: GatewayAnswer, on stream: HTTP2Stream) {
        guard case .answeringPage(let handler) = stream.use else { return }
        releaseRequest(of: stream)
        switch answer.part(hasBegun: stream.hasResponseHead) {
        case .page(let page):
            (stream.use, stream.feed) = (.finished, nil)
            handler?.ended()
            var head: [ResponseFields.Field] = [
                .init(":status", "\(page.status)"), .init("content-type", page.type),
                .init("content-length", "\(page.body.count)"), .init("date", UTC.httpText()),
            ]
            if let allow = page.allow { head.append(.init("allow", allow)) }
            codec.write(.list(head), on: stream.id, isLast: stream.isHeadRequest)
            if !stream.isHeadRequest { codec.write(page.body, isMessage: false, on: stream.id, isLast: true) }
        case .line(let line):
            if !stream.hasResponseHead {
                stream.hasResponseHead = true
                let head: [ResponseFields.Field] = [
                    .init(":status", "200"), .init("content-type", HTTPPage.json), .init("date", UTC.httpText()),
                    .init("x-accel-buffering", "no"),
                ]
                codec.write(.list(head), on: stream.id, isLast: false)
            }
            codec.write(line, isMessage: false, on: stream.id, isNoted: true)
        case .end(let line):
            (stream.use, stream.feed) = (.finished, nil)
            handler?.ended()
            codec.write(line ?? [], isMessage: false, on: stream.id, isLast: true)
        }
    }
}
