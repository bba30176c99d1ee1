internal import DequeModule
internal import NIOCore
internal import Raft
internal import Synchronization

/// The behavior in which the client's and the server's side of a connection differ.
protocol ConnectionSide: AnyObject {
    /// The other side's first frame has arrived.
    func began(_ connection: Connection)
    func received(_ incoming: Incoming, _ connection: Connection) throws(MalformedFrame)
    func perform(_ command: Command, _ connection: Connection)
    /// When the connection became idle; nil while a call is open, or when idleness is no reason to close it.
    var idleSince: NIODeadline? { get }
    /// Whether a call waits for the other side's answer.
    var awaitsAnswer: Bool { get }
    /// The other side has left a ping unanswered.
    func doubts(_ connection: Connection)
    /// Whether a call or a stream with this id is open.
    func isOpen(_ stream: UInt32) -> Bool
    /// The socket takes bytes again.
    func becameWritable(_ connection: Connection)
    /// The connection has ended. Called once; `commands` are those that were not performed.
    func ended(_ reason: String, commands: [Command], _ connection: Connection)
}

/// One connection above TLS: frames in, frames out, keepalive, limits.
///
/// Owns the send queue and the incomplete incoming messages. Takes commands from any thread through its outbox;
/// everything else happens on its event loop. Never blocks. Created by the listener or by a dial, and ends with its
/// channel. A malformed frame ends only this connection.
final class Connection: ChannelInboundHandler, @unchecked Sendable {
    // @unchecked: all mutable state belongs to the event loop's thread. For the same reason, the properties that every
    // frame uses need no exclusivity checks at run time: accesses never overlap.
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    let outbox: Outbox
    let principal: Principal
    let limits: TransportLimits
    let isServer: Bool
    private let greets: Bool
    /// The name that both sides must give for their cluster: a certificate that a rule accepts has none. Empty between
    /// members, which compare theirs in the hello.
    private let cluster: [UInt8]
    private let generations: GenerationExchange?
    /// Nil unless this side serves a client.
    private let memory: ConnectionMemory?
    /// The bytes that the memory account has for this connection's queue.
    var countedBytes = 0
    private var admission: RequestAdmission?
    /// Whether the memory account has bytes for any request.
    private(set) var hasLargeRequests = false
    /// The first frame of a request that waits for memory. Nothing is read meanwhile.
    private var heldFrame: Frame?
    /// When a part of a large request last arrived.
    private var lastPart = NIODeadline.now()
    /// When the other side stopped reading while bytes were queued; nil if it has not.
    private var stalledSince: NIODeadline?
    /// The last value of ``stalledSince``.
    private var lastBacklog = NIODeadline.uptimeNanoseconds(0)
    /// The streams that have a backlog, by id, and since when each has got no credit.
    private var backlogs: [UInt32: (stream: RPCStream, since: NIODeadline)] = [:]
    private let side: any ConnectionSide
    @exclusivity(unchecked) private(set) var queue = FrameQueue()
    private(set) var settings: PeerSettings.Limits?
    /// Storage for the service that uses the connection, such as the hello of a peer.
    var attachment: AnyObject?

    private var context: ChannelHandlerContext?
    @exclusivity(unchecked) private var decoder = FrameDecoder()
    @exclusivity(unchecked) private var assembler: MessageAssembler
    private(set) var isReading = false
    private var workAfterRead: [@Sendable () -> Void] = []
    private(set) var isEnded = false
    /// Whether the other side refused this side's certificate, with an alert before its first frame.
    private(set) var isRefused = false
    /// Whether that alert said that the certificate is revoked.
    private(set) var isRevoked = false
    /// Whether the other side has named another cluster.
    private(set) var isStranger = false
    /// Whether the other side ended the connection on purpose before its first frame. It sends that frame before it
    /// reads anything, so no call has reached it.
    private(set) var isUnread = false
    /// Whether the connection was lost without a proper close: the other process, its machine or the network failed.
    private(set) var isBroken = false
    /// Whether the certificates of the connection have become invalid.
    private(set) var isExpelled = false
    private var isPaused = false
    @exclusivity(unchecked) private var commands: [Command] = []
    /// When bytes last arrived.
    private(set) var lastRead = NIODeadline.now()
    private let begunAt = NIODeadline.now()
    /// How many messages are handled before what they caused is sent.
    private static let maximumUnsentCount = 128
    private var pings = PingWatch()
    /// The next check whether the other side answers; nil while nothing waits for it.
    private var answerCheck: Scheduled<Void>?
    private var keepalive: RepeatedTask?

    let eventLoop: any EventLoop

    /// - Parameter greets: whether this side sends its settings without waiting for those of the other side. False for
    ///   a server that is about to refuse the connection.
    init(
        _ outbox: Outbox, on eventLoop: any EventLoop, principal: Principal, isServer: Bool, greets: Bool,
        isBetweenMembers: Bool = false, generations: GenerationExchange? = nil, limits: TransportLimits,
        side: any ConnectionSide
    ) {
        self.generations = generations
        cluster = isBetweenMembers ? [] : Array(principal.cluster.utf8)
        self.eventLoop = eventLoop
        self.greets = greets
        memory = outbox.memory
        admission = outbox.memory.map { RequestAdmission($0.requests) }
        self.outbox = outbox
        self.principal = principal
        self.isServer = isServer
        self.side = side
        var limits = limits
        limits.maximumMessageBytes = min(limits.maximumMessageBytes, TransportLimits.hardMessageBytes)
        if isBetweenMembers { limits.streamCredit = limits.peerStreamCredit }
        self.limits = limits
        assembler = MessageAssembler(limits: limits)
    }

    // MARK: Lifetime

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        outbox.attach(self)
        if greets { sendSettings() }
        let interval = (limits.keepaliveInterval / 2).timeAmount
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        keepalive = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            bound.value.checkKeepalive()
        }
        drain()
    }

    func handlerRemoved(context: ChannelHandlerContext) { end("the connection was closed") }

    private func sendSettings() {
        let settings = PeerSettings(
            maximumMessageBytes: UInt32(clamping: limits.maximumMessageBytes),
            maximumCalls: UInt32(clamping: limits.maximumCallsInFlight),
            streamCredit: UInt32(clamping: limits.streamCredit), cluster: cluster, generation: generations?.own ?? [],
            version: .current)
        sendUrgent(.init(type: .settings, stream: 0, head: .bytes(settings.head)))
    }

    private func checkKeepalive() {
        let now = NIODeadline.now()
        let silence = now - lastRead
        if settings == nil, now - begunAt > limits.handshakeTimeout.timeAmount {
            return fail("no settings arrived within \(limits.handshakeTimeout) after the handshake")
        }
        backlogs = backlogs.filter { $0.value.stream.isBacklogged && !$0.value.stream.isEnded }
        if let reason = stallReason(at: now) {
            guard let memory else { return fail(reason) }
            memory.noteStall("\(reason); closing its connection")
            return refuse(reason, code: .resourceExhausted)
        }
        memory?.answers.expire(at: now)
        if let idleSince = side.idleSince, now - idleSince > limits.idleTimeout.timeAmount {
            let reason = "the connection was idle for \(limits.idleTimeout); connect again"
            side.perform(.retire(reason), self)
            // Do not wait for a client that does not react.
            eventLoop.scheduleTask(in: .seconds(1)) { [outbox] in outbox.post(.close(reason)) }
            return drain()
        }
        // While reading is paused, silence means nothing.
        if isPaused {
            // The client's own pings are not read, so it needs another sign of life.
            if heldFrame != nil, queue.isEmpty {
                ping()
                writeOut()
            }
            return
        }
        let timeout = memory == nil ? limits.keepaliveTimeout : limits.pauseTimeout
        // A ping waits behind the bytes that a slow client is still reading.
        if silence > timeout.timeAmount, memory == nil || now - lastBacklog > timeout.timeAmount {
            let reason = "nothing arrived for \(timeout), not even the answer to a ping"
            memory?.noteStall("\(reason); closing its connection")
            return fail(reason)
        }
        guard !pings.isUnanswered, settings != nil else { return }
        // A client pings a busy connection too, to measure the round trip.
        guard now - (isServer ? lastRead : pings.lastPing) > limits.keepaliveInterval.timeAmount else { return }
        ping()
        writeOut()
    }

    /// Returns the reason to close the connection if the other side has stopped in the middle of a message.
    private func stallReason(at now: NIODeadline) -> String? {
        if let stalledSince, now - stalledSince > min(limits.stallTimeout, limits.pauseTimeout).timeAmount {
            let isCostly = memory?.isCostly(queuedBytes: queue.byteCount, answerBytes: queue.largeResponseBytes) ?? true
            let timeout = isCostly ? limits.stallTimeout : limits.pauseTimeout
            let isSlow = memory != nil && context?.hasSentData(within: timeout.timeAmount) == true
            if now - stalledSince > timeout.timeAmount, !isSlow {
                return "the other side has read none of the \(queue.byteCount) queued bytes for \(timeout)"
            }
        }
        // On a slow network credit is rare, but then the socket keeps taking queued bytes.
        if backlogs.values.contains(where: { now - max($0.since, lastBacklog) > limits.stallTimeout.timeAmount }) {
            return "the other side has taken none of the waiting replies for \(limits.stallTimeout)"
        }
        guard let memory, admission?.isArriving == true, !isPaused else { return nil }
        let timeout = memory.requestTimeout
        return now - lastPart > timeout.timeAmount ? "no part of a begun request arrived for \(timeout)" : nil
    }

    private func ping() {
        let number = pings.sent(at: .now())
        sendUrgent(.init(type: .ping, stream: 0, head: .bytes(Wire.bytes(number))))
        if !isServer { expectAnswer() }
    }

    /// Watches whether the server answers, until nothing waits for it. Called whenever a call is sent.
    func expectAnswer() {
        guard answerCheck == nil, !isEnded else { return }
        checkAnswer(in: pings.patience)
    }

    private func checkAnswer(in delay: TimeAmount) {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        // An answer that arrived while this thread was busy counts: SwiftNIO reads the sockets before it runs tasks.
        answerCheck = eventLoop.scheduleTask(in: delay) { bound.value.checkAnswer() }
    }

    private func checkAnswer() {
        answerCheck = nil
        guard !isEnded, pings.isUnanswered || side.awaitsAnswer else { return }
        // While reading is paused, silence means nothing.
        guard !isPaused else { return checkAnswer(in: pings.patience) }
        switch pings.step(at: .now(), lastRead: lastRead, lastBacklog: lastBacklog) {
        case .wait(let time): checkAnswer(in: time)
        case .ping:
            ping()
            writeOut()
        case .doubt:
            checkAnswer(in: pings.timeout)
            outbox.isInDoubt.store(true, ordering: .relaxed)
            side.doubts(self)
            writeOut()
            checkKeepalive()
        }
    }

    /// Closes the connection and reports the reason.
    func fail(_ reason: String) {
        guard !isEnded else { return }
        let context = self.context
        end(reason)
        context?.close(promise: nil)
    }

    private func end(_ reason: String) {
        guard !isEnded else { return }
        isEnded = true
        keepalive?.cancel()
        answerCheck?.cancel()
        let waiting = commands + outbox.close()
        commands = []
        side.ended(reason, commands: waiting, self)
        memory?.close()
        attachment = nil
        backlogs = [:]
        context = nil
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard let failure = error as? TLSFailure else {
            isBroken = true
            return fail(describe(error))
        }
        isBroken = failure.isCutOff
        // Only an alert is a refusal. A record that cannot be decrypted is not: calls may have reached the server.
        isRefused = settings == nil && failure.isAlert
        isRevoked = isRefused && failure.isRevocation
        isUnread = isRefused
        fail(failure.reason)
    }

    func channelInactive(context: ChannelHandlerContext) {
        end("the other side closed the connection")
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed? = event as? ChannelEvent {
            isUnread = settings == nil
            fail("the other side closed the connection")
        }
        if event is Expulsion {
            isExpelled = true
            // The exact reason is only logged here. The other side only learns that it must reconnect.
            side.perform(.retire("this connection's certificates are no longer valid; connect again"), self)
            drain()
        }
        context.fireUserInboundEventTriggered(event)
    }

    // MARK: Receiving

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isEnded else { return }
        lastRead = .now()
        if pings.isUnanswered {
            pings.received()
            outbox.isInDoubt.store(false, ordering: .relaxed)
        }
        var bytes = unwrapInboundIn(data)
        decoder.append(&bytes)
        if heldFrame == nil, !(isPaused && memory != nil) { readFrames() }
    }

    /// - Parameter admitted: the first frame of a request that has waited for memory.
    private func readFrames(after admitted: Frame? = nil) {
        isReading = true
        var count = 0
        do throws(MalformedFrame) {
            if let admitted { try take(admitted) }
            while !isEnded {
                // After many answers the client has made as many new calls. The server begins with the first of them while
                // this thread goes on.
                if count == Self.maximumUnsentCount {
                    count = 0
                    drain()
                    if isPaused, memory != nil { break }
                    continue
                }
                count += 1
                if !assembler.hasPartials, let call = decoder.nextCall(maximumBytes: limits.maximumMessageBytes) {
                    try handle(call)
                    continue
                }
                guard let frame = try decoder.next() else { break }
                if RequestAdmission.announcedBytes(of: frame) != nil, admission?.mayBegin == false {
                    hold(frame)
                    break
                }
                try take(frame)
            }
        } catch {
            refuse("malformed: \(error.reason)")
        }
        isReading = false
        while !workAfterRead.isEmpty {
            let work = workAfterRead.removeFirst()
            work()
        }
        drain()
    }

    /// Runs `work` at the end of the current read, before the connection writes. Only while ``isReading``.
    func afterRead(_ work: @escaping @Sendable () -> Void) { workAfterRead.append(work) }

    private func take(_ frame: Frame) throws(MalformedFrame) {
        let (type, stream) = (frame.header.type, frame.header.stream)
        if memory != nil, let byteCount = RequestAdmission.announcedBytes(of: frame) {
            admission?.begin(stream, byteCount: byteCount)
            hasLargeRequests = true
        }
        guard let incoming = try assembler.take(frame) else {
            lastPart = lastRead
            // The stream has ended on this side, so the rest of the message may never come.
            if type == .response || type == .message, !side.isOpen(stream) { assembler.drop(stream) }
            return
        }
        if hasLargeRequests, type == .part { admission?.noteComplete(stream) }
        try handle(incoming)
    }

    private func hold(_ frame: Frame) {
        heldFrame = frame
        memory?.requests.wait(call: frame.header.stream) { [self] result in
            eventLoop.execute { [self] in
                let turn = try? result.get()
                defer { turn?.end() }
                guard !isEnded, let frame = heldFrame.take() else { return }
                readFrames(after: frame)
            }
        }
    }

    /// Releases the memory of a request that was answered, refused or cancelled.
    func endRequest(_ stream: UInt32) {
        guard hasLargeRequests else { return }
        admission?.end(stream)
        hasLargeRequests = admission?.isEmpty == false
        // Ending the wait resumes the reading without a turn.
        if let heldFrame, admission?.mustContinue == true { memory?.requests.cancel(heldFrame.header.stream) }
    }

    private func handle(_ incoming: Incoming) throws(MalformedFrame) {
        if case .settings(let settings) = incoming {
            guard self.settings == nil else { throw MalformedFrame("a second settings frame") }
            guard settings.cluster.isEmpty || settings.cluster == cluster else { return refuse(settings) }
            guard !cluster.isEmpty || settings.version >= .current else {
                return refuse("\(principal) \(SupportedVersions.refusalOfEarlierRelease)", code: .failedPrecondition)
            }
            if let refusal = generations?.refusal(settings.generation) {
                // The other side refuses too, so no call is served.
                isUnread = true
                return fail(refusal)
            }
            self.settings = settings.limits
            if !isServer {
                if !greets { sendSettings() }
                ping()
            }
            return side.began(self)
        }
        if case .goaway = incoming {
            // May arrive before the settings, from a server that has no room.
            isUnread = self.settings == nil
            return try side.received(incoming, self)
        }
        guard settings != nil else { throw MalformedFrame("the first frame has no settings") }
        switch incoming {
        case .ping(let number): sendUrgent(.init(type: .pong, stream: 0, head: .bytes(Wire.bytes(number))))
        case .pong(let number):
            pings.answered(number, at: lastRead)
            outbox.roundTrip.store(pings.roundTrip?.nanoseconds ?? 0, ordering: .relaxed)
        default: try side.received(incoming, self)
        }
    }

    /// Sends the reason to the other side, then closes the connection.
    func refuse(_ reason: String, code: RPCStatus.Code = .internal) {
        sendUrgent(
            .init(
                type: .goaway, stream: 0,
                head: .bytes(Wire.bytes(UInt32.max) + Wire.statusHead(RPCStatus(code, reason)))))
        writeOut()
        fail(reason)
    }

    /// Ends the connection before any call, because the other side is of another cluster. That side does the same.
    private func refuse(_ other: PeerSettings) {
        let name = String(decoding: other.cluster.map { (0x20..<0x7F).contains($0) ? $0 : 0x3F }, as: UTF8.self)
        (isStranger, isUnread) = (true, true)
        fail(
            "the \(isServer ? "client" : "node") is of cluster \"\(name)\", not \"\(principal.cluster)\"; correct the endpoints or the cluster's name"
        )
    }

    // MARK: Sending

    func send(_ item: FrameQueue.Item) { queue.add(item) }
    func sendUrgent(_ item: FrameQueue.Item) { queue.addUrgent(item) }

    /// Discards the unsent and the incomplete incoming large messages of a stream.
    func drop(_ stream: UInt32) {
        queue.drop(stream)
        assembler.drop(stream)
    }

    func dropIncoming(_ stream: UInt32) { assembler.drop(stream) }

    /// Performs the commands from other threads, then writes.
    func drain() {
        guard !isEnded else { return }
        outbox.takeAll(into: &commands)
        for command in commands {
            // A command may end the connection, but the others must still be answered.
            side.perform(command, self)
        }
        commands.removeAll(keepingCapacity: true)
        writeOut()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        if context.channel.isWritable, !isEnded { side.becameWritable(self) }
        writeOut()
        context.fireChannelWritabilityChanged()
    }

    private func writeOut() {
        guard let context, !isEnded else { return }
        var hasTaken = false
        while context.channel.isWritable, let bytes = queue.take(maximumBytes: 131_072) {
            context.writeAndFlush(wrapOutboundOut(bytes), promise: nil)
            if isEnded { return }
            hasTaken = true
        }
        if queue.isEmpty {
            stalledSince = nil
        } else if hasTaken || stalledSince == nil {
            lastBacklog = .now()
            stalledSince = lastBacklog
        }
        // A client's backlog is limited by waiting instead: see ``MemoryAccount``.
        guard queue.byteCount <= limits.maximumQueuedBytes || memory != nil,
            queue.urgentBytes <= TransportLimits.maximumUrgentBytes
        else { return fail("\(queue.byteCount) bytes are queued for the other side, which reads too slowly") }
        if queue.heldBytes != countedBytes, let memory {
            let difference = queue.heldBytes - countedBytes
            countedBytes = queue.heldBytes
            memory.answers.change(by: difference)
        }
        // Stop reading from a side that does not read its answers.
        let pauses = heldFrame != nil || queue.byteCount > limits.maximumQueuedBytes / (isPaused ? 4 : 2)
        if pauses != isPaused { setPaused(pauses, context) }
    }

    private func setPaused(_ pauses: Bool, _ context: ChannelHandlerContext) {
        isPaused = pauses
        lastRead = .now()
        lastPart = lastRead
        _ = context.channel.setOption(.autoRead, value: !pauses)
        guard !pauses, memory != nil else { return }
        // Frames that arrived before the pause wait in the decoder.
        eventLoop.execute { [self] in if !isEnded, !isPaused, heldFrame == nil { readFrames() } }
    }

    /// Whether all queued bytes have been handed to the socket.
    var hasWrittenAll: Bool { queue.isEmpty }

    // MARK: Streams

    // Stream handling that is the same on both sides.

    func begin(_ stream: RPCStream, id: UInt32) {
        stream.flow.id = id
        stream.flow.sendCredit = Int(settings?.streamCredit ?? 0)
        stream.flow.receiveCredit = limits.streamCredit
    }

    func streamSend(_ stream: RPCStream, _ message: [UInt8], isUrgent: Bool) {
        guard !stream.isEnded, stream.flow.ending == nil else { return }
        if isUrgent {
            sendUrgent(
                .init(
                    type: .message, flags: .urgent, stream: stream.flow.id, head: .length(of: message),
                    body: message))
        } else if stream.flow.sendCredit > 0, stream.flow.waiting.isEmpty {
            put(message, on: stream)
        } else {
            stream.flow.waiting.append(message)
            if stream.isBacklogged, backlogs[stream.flow.id] == nil { backlogs[stream.flow.id] = (stream, .now()) }
        }
    }

    private func put(_ message: [UInt8], on stream: RPCStream) {
        // The last message may exceed the credit. Otherwise a message larger than the whole credit could never be sent.
        stream.flow.sendCredit -= message.count
        stream.left(message.count)
        send(
            .init(type: .message, stream: stream.flow.id, head: .length(of: message), body: message))
    }

    func streamCredit(_ stream: RPCStream, _ more: UInt32) throws(MalformedFrame) {
        stream.flow.sendCredit += Int(more)
        if more > 0 { backlogs[stream.flow.id]?.since = lastRead }
        guard stream.flow.sendCredit <= Int(UInt32.max) else {
            throw MalformedFrame("more credit than 32 bits can hold")
        }
        while stream.flow.sendCredit > 0, let message = stream.flow.waiting.popFirst() { put(message, on: stream) }
        if stream.flow.waiting.isEmpty, let ending = stream.flow.ending {
            stream.flow.ending = nil
            streamFinish(stream, ending)
        }
    }

    /// - Parameter status: the server's final status; nil for success.
    func streamFinish(_ stream: RPCStream, _ status: RPCStatus?) {
        guard !stream.isEnded, !stream.flow.hasFinished else { return }
        guard stream.flow.waiting.isEmpty else {
            stream.flow.ending = .some(status)
            return
        }
        stream.flow.hasFinished = true
        if isServer {
            send(.init(type: .status, stream: stream.flow.id, head: .bytes(Wire.statusHead(status))))
        } else {
            send(.init(type: .finish, stream: stream.flow.id))
        }
    }

    func streamMessage(_ stream: RPCStream, _ message: [UInt8], isUrgent: Bool) throws(MalformedFrame) {
        if !isUrgent {
            guard stream.flow.receiveCredit > 0 else {
                throw MalformedFrame("message of \(message.count) bytes on stream \(stream.flow.id) without credit")
            }
            stream.flow.receiveCredit -= message.count
        }
        stream.handler?.streamReceived(message, on: stream)
    }

    func streamConsumed(_ stream: RPCStream, _ byteCount: Int) {
        guard !stream.isEnded else { return }
        stream.flow.unreturned += Int(UInt32(clamping: byteCount))
        // Return credit in large steps: one frame per message would double the number of frames.
        guard stream.flow.unreturned >= limits.streamCredit / 4 else { return }
        sendUrgent(
            .init(type: .credit, stream: stream.flow.id, head: .number(UInt32(clamping: stream.flow.unreturned))))
        stream.flow.receiveCredit += stream.flow.unreturned
        stream.flow.unreturned = 0
    }
}
