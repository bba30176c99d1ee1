internal import DequeModule
internal import NIOCore

/// The client's side of a connection: open calls and streams, and calls that wait for a free slot.
///
/// A few small calls need not wait for the server's first frame, which saves a round trip. Everything else does,
/// because that frame says what the server accepts.
final class ClientSide: ConnectionSide {
    private enum Open {
        case call(ClientCall)
        case stream(RPCStream)
    }

    // No exclusivity checks at run time, which would cost time with every frame: only the event loop uses these, and
    // accesses never overlap.
    @exclusivity(unchecked) private var open = StreamTable<Open>()
    @exclusivity(unchecked) private var waiting: Deque<ClientCall> = []
    private var nextStream: UInt32 = 1
    /// The reason why no new calls are accepted; nil while they are.
    private var goaway: String?
    private var timer: Scheduled<Void>?
    private var timerDue = NIODeadline.distantFuture
    /// Streams, and what happened to them, before the server's first frame.
    private var earlyCommands: [Command] = []
    /// Added to the reason if the server refuses this side's certificate.
    private let refusalHint: String
    /// Called once: with nil when the connection is ready, or with the error if it fails before that.
    private var onReady: ((RPCStatus?) -> Void)?

    private static let maximumEarlyCalls = 16
    private static let maximumEarlyBytes = 4096

    init(refusalHint: String, onReady: @escaping (RPCStatus?) -> Void) {
        self.refusalHint = refusalHint
        self.onReady = onReady
    }

    /// Always nil: the side that dialled decides itself when to close the connection.
    var idleSince: NIODeadline? { nil }

    var awaitsAnswer: Bool { open.contains { if case .call = $0 { true } else { false } } }

    func isOpen(_ stream: UInt32) -> Bool { open[stream] != nil }

    func becameWritable(_ connection: Connection) { sendWaiting(connection) }

    func began(_ connection: Connection) {
        onReady?(nil)
        onReady = nil
        sendWaiting(connection)
        let commands = earlyCommands
        earlyCommands = []
        for command in commands { perform(command, connection) }
    }

    func doubts(_ connection: Connection) {
        let reason = "the server does not answer"
        // Those that were not sent first: each of the others frees a place for one.
        for call in waiting where call.endsInDoubt {
            call.complete(.failure(RPCStatus(.unavailable, reason, wasSent: false)))
        }
        for case (_, .call(let call)) in open.sorted where call.endsInDoubt {
            abandon(call, RPCStatus(.unavailable, reason), connection)
        }
    }

    // MARK: Commands

    func perform(_ command: Command, _ connection: Connection) {
        if connection.settings == nil, command.isForStream { return earlyCommands.append(command) }
        switch command {
        case .call(let call): begin(call, connection)
        case .abandon(let call): if call.abandon() { abandon(call, Self.cancelled(call), connection) }
        case .open(let stream): begin(stream, connection)
        case .send(let stream, let message, let isUrgent):
            connection.streamSend(stream, message, isUrgent: isUrgent)
        case .finish(let stream): connection.streamFinish(stream, nil)
        case .end(let stream, let status): cancel(stream, status, connection)
        case .consumed(let stream, let count): connection.streamConsumed(stream, count)
        case .retire(let reason):
            goaway = goaway ?? reason
            connection.outbox.retire()
            closeIfDone(connection)
        case .endStreams(let status):
            for case (_, .stream(let stream)) in open.sorted { cancel(stream, status, connection) }
        case .close(let reason): connection.fail(reason)
        case .answer: break  // only sent by servers
        }
    }

    private func begin(_ call: ClientCall, _ connection: Connection) {
        call.begin()
        if call.isAbandoned { return call.complete(.failure(Self.cancelled(call))) }
        if let goaway { return call.complete(.failure(.init(.unavailable, goaway, wasSent: false))) }
        watch(call.deadline, connection)
        guard hasRoom(for: call, connection), waiting.isEmpty || !FrameQueue.isLarge(call.request.count) else {
            guard waiting.count < connection.limits.maximumWaitingCalls else {
                return call.complete(
                    .failure(
                        .init(
                            .resourceExhausted, "\(waiting.count) calls are already waiting on this connection",
                            wasSent: false)))
            }
            return waiting.append(call)
        }
        send(call, connection)
    }

    private func hasRoom(for call: ClientCall, _ connection: Connection) -> Bool {
        guard let settings = connection.settings else {
            return open.count < Self.maximumEarlyCalls && call.request.count <= Self.maximumEarlyBytes
        }
        guard open.count < Int(settings.maximumCalls) else { return false }
        // Large requests wait here, where they can still fail as unsent.
        return !FrameQueue.isLarge(call.request.count)
            || connection.queue.byteCount <= connection.limits.maximumQueuedBytes / 4
    }

    private func send(_ call: ClientCall, _ connection: Connection) {
        if let maximum = connection.settings?.maximumMessageBytes, call.request.count > Int(maximum) {
            return call.complete(
                .failure(
                    .init(
                        .invalidArgument,
                        "the request has \(call.request.count) bytes; the server accepts at most \(maximum)",
                        wasSent: false)))
        }
        let left = call.deadline - .now()
        guard left > .nanoseconds(0) else {
            return call.complete(.failure(Self.late(call, wasSent: false)))
        }
        guard let stream = newStream(connection) else {
            return call.complete(.failure(.init(.unavailable, goaway ?? "", wasSent: false)))
        }
        call.stream = stream
        open[stream] = .call(call)
        connection.expectAnswer()
        let request = call.takeRequest(connection.queue)
        connection.send(
            .init(
                type: .request, stream: stream,
                head: .request(
                    method: call.method.id,
                    timeoutMilliseconds: UInt32(clamping: (left.nanoseconds + 999_999) / 1_000_000),
                    count: UInt32(request.count)),
                body: request))
    }

    /// Returns a new stream id. Ids are never reused; a connection that has used all of them is retired.
    private func newStream(_ connection: Connection) -> UInt32? {
        guard nextStream < UInt32.max - 1 else {
            goaway = goaway ?? "this connection has used all its stream ids; dial again"
            connection.outbox.retire()
            return nil
        }
        defer { nextStream += 1 }
        return nextStream
    }

    private func begin(_ stream: RPCStream, _ connection: Connection) {
        guard !stream.isEnded else { return }
        let maximum = Int(connection.settings?.maximumCalls ?? 0)
        guard goaway == nil, open.count < maximum, let id = newStream(connection) else {
            let status =
                goaway.map { RPCStatus(.unavailable, $0, wasSent: false) }
                ?? RPCStatus(.resourceExhausted, "\(maximum) calls are open on this connection", wasSent: false)
            stream.markEnded()?.streamEnded(status, on: stream)
            return
        }
        connection.begin(stream, id: id)
        open[id] = .stream(stream)
        // Sent as urgent, because the stream's urgent messages must not overtake it.
        connection.sendUrgent(
            .init(
                type: .request, flags: .streaming, stream: id,
                head: .request(method: stream.method.id, timeoutMilliseconds: 0, count: 0)))
    }

    private func cancel(_ stream: RPCStream, _ status: RPCStatus, _ connection: Connection) {
        guard open.remove(stream.flow.id) != nil else { return }
        connection.drop(stream.flow.id)
        connection.send(.init(type: .cancel, stream: stream.flow.id))
        stream.markEnded()?.streamEnded(status, on: stream)
        freePlace(connection)
    }

    private func abandon(_ call: ClientCall, _ status: RPCStatus, _ connection: Connection) {
        guard !call.isDone else { return }
        if call.stream != 0, open.remove(call.stream) != nil {
            connection.drop(call.stream)
            connection.send(.init(type: .cancel, stream: call.stream))
        }
        call.complete(.failure(status))
        freePlace(connection)
    }

    private func freePlace(_ connection: Connection) {
        sendWaiting(connection)
        closeIfDone(connection)
    }

    private func sendWaiting(_ connection: Connection) {
        while let call = waiting.first, call.isDone || hasRoom(for: call, connection) {
            waiting.removeFirst()
            if !call.isDone { send(call, connection) }
        }
    }

    private func closeIfDone(_ connection: Connection) {
        if let goaway, open.isEmpty, waiting.isEmpty { connection.fail(goaway) }
    }

    private static func cancelled(_ call: ClientCall) -> RPCStatus {
        RPCStatus(.cancelled, "the caller cancelled", wasSent: call.stream != 0)
    }

    // MARK: Deadlines

    private static func late(_ call: ClientCall, wasSent: Bool) -> RPCStatus {
        RPCStatus(.deadlineExceeded, "\(call.method.name) was not answered in time", wasSent: wasSent)
    }

    /// Schedules one timer for all calls, at the earliest deadline. When it fires, it checks all open calls. Calls
    /// usually have similar timeouts and are answered long before, so it fires about once per timeout.
    private func watch(_ deadline: NIODeadline, _ connection: Connection) {
        guard deadline < timerDue else { return }
        timer?.cancel()
        timerDue = deadline
        let bound = NIOLoopBound((self, connection), eventLoop: connection.eventLoop)
        timer = connection.eventLoop.scheduleTask(deadline: deadline + .milliseconds(1)) {
            bound.value.0.expire(bound.value.1)
        }
    }

    private func expire(_ connection: Connection) {
        timerDue = .distantFuture
        let now = NIODeadline.now()
        var late: [ClientCall] = []
        var earliest = NIODeadline.distantFuture
        for case (_, .call(let call)) in open.sorted {
            if call.deadline <= now { late.append(call) } else { earliest = min(earliest, call.deadline) }
        }
        for call in waiting where !call.isDone {
            if call.deadline <= now { late.append(call) } else { earliest = min(earliest, call.deadline) }
        }
        for call in late.sorted(by: { $0.stream < $1.stream }) {
            abandon(call, Self.late(call, wasSent: call.stream != 0), connection)
        }
        if earliest != .distantFuture { watch(earliest, connection) }
        connection.drain()
    }

    // MARK: Frames

    func received(_ incoming: Incoming, _ connection: Connection) throws(MalformedFrame) {
        switch incoming {
        case .response(let stream, let bytes): answered(stream, .success(bytes), connection)
        case .status(let stream, let status):
            switch open[stream] {
            case .call:
                guard status.code != .ok else { throw MalformedFrame("a unary call answered without a response") }
                connection.dropIncoming(stream)
                answered(stream, .failure(status), connection)
            case .stream(let rpc):
                open[stream] = nil
                connection.drop(stream)
                rpc.markEnded()?.streamEnded(status.code == .ok ? nil : status, on: rpc)
                freePlace(connection)
            case nil: connection.dropIncoming(stream)
            }
        case .message(let stream, let isUrgent, let bytes):
            // Messages that were in transit when the stream was cancelled are dropped.
            if case .stream(let rpc)? = open[stream] {
                try connection.streamMessage(rpc, bytes, isUrgent: isUrgent)
            }
        case .credit(let stream, let more):
            if case .stream(let rpc)? = open[stream] { try connection.streamCredit(rpc, more) }
        case .goaway(let through, let status): try goingAway(through, status, connection)
        case .request, .finish, .cancel: throw MalformedFrame("a server must not send requests")
        case .settings, .ping, .pong: break
        }
    }

    private func answered(_ stream: UInt32, _ result: Result<[UInt8], RPCStatus>, _ connection: Connection) {
        guard case .call(let call)? = open[stream] else { return }
        open[stream] = nil
        call.complete(result)
        freePlace(connection)
    }

    private func goingAway(
        _ through: UInt32, _ status: RPCStatus, _ connection: Connection
    ) throws(MalformedFrame) {
        let reason = "the server ends the connection: \(status.message)"
        goaway = reason
        connection.outbox.retire()
        if onReady != nil { return connection.fail(reason) }
        for (stream, item) in open.sorted where stream > through {
            open[stream] = nil
            end(item, .init(.unavailable, reason, wasSent: false))
        }
        let dropped = waiting
        waiting = []
        for call in dropped { call.complete(.failure(.init(.unavailable, reason, wasSent: false))) }
        closeIfDone(connection)
    }

    private func end(_ item: Open, _ status: RPCStatus) {
        switch item {
        case .call(let call): call.complete(.failure(status))
        case .stream(let stream): stream.markEnded()?.streamEnded(status, on: stream)
        }
    }

    func ended(_ reason: String, commands: [Command], _ connection: Connection) {
        timer?.cancel()
        // The server's own reason, if it sent one, is more useful than the fact that it closed the connection.
        let reason = (goaway ?? reason) + (connection.isRefused ? refusalHint : "")
        var unsent = RPCStatus(
            connection.isRefused || connection.isStranger ? .unauthenticated : .unavailable, reason, wasSent: false)
        unsent.isRevocation = connection.isRevoked
        unsent.isOwnRevocation = connection.isRevoked
        connection.outbox.end(with: unsent)
        var ofAttempt = unsent
        ofAttempt.isAfterAdmission = goaway != nil
        onReady?(ofAttempt)
        onReady = nil
        goaway = reason
        let items = open.sorted
        open = StreamTable()
        for (_, item) in items {
            var status = unsent
            // A call whose bytes never left the queue was certainly not sent, and neither was one that nobody read.
            if case .call(let call) = item {
                status.wasSent = !connection.isUnread && call.hasLeft(connection.queue)
            } else {
                status.wasSent = true
            }
            end(item, status)
        }
        let calls = waiting
        waiting = []
        for call in calls { call.complete(.failure(unsent)) }
        for command in earlyCommands + commands {
            switch command {
            case .call(let call): call.complete(.failure(unsent))
            case .open(let stream): stream.markEnded()?.streamEnded(unsent, on: stream)
            default: break
            }
        }
        earlyCommands = []
    }
}
