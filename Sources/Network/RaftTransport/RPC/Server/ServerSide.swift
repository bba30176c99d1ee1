internal import NIOCore

/// The server's side of a connection: looks up methods, checks roles, and tracks open calls and streams.
final class ServerSide: ConnectionSide {
    private enum Open {
        case call(ServerCall)
        case stream(RPCStream)
    }

    private let table: ServiceTable
    private let onEnd: (String) -> Void
    private let share: CallQuota?
    private let metrics: TransportMetrics?
    // No exclusivity checks at run time, which would cost time with every frame: only the event loop uses these, and
    // accesses never overlap.
    @exclusivity(unchecked) private var open = StreamTable<Open>()
    /// Calls that were cancelled by their caller, but not yet answered by their handler. They still use resources, so
    /// they count against the limit. Otherwise a client could start and cancel calls without any limit.
    @exclusivity(unchecked) private var abandoned: Set<UInt32> = []
    /// The highest stream id received.
    private var lastStream: UInt32 = 0
    private var retiring: String?
    /// Whether the caller closes the retiring connection, which it does when its last stream has ended. If this side
    /// did, the caller's next credit would reset the socket, and the replies in its buffer would be lost.
    private var awaitsClose = false
    /// When the last call arrived or was answered.
    private var lastUse = NIODeadline.now()
    /// The calls that were answered since one was timed.
    private var untimedCount = 0

    /// - Parameters:
    ///   - share: the caller's quota over all of its connections; nil for no limit.
    ///   - metrics: counts calls when they end.
    ///   - onEnd: called once with the reason when the connection ends.
    init(
        _ table: ServiceTable, share: CallQuota? = nil, metrics: TransportMetrics? = nil,
        onEnd: @escaping (String) -> Void
    ) {
        self.table = table
        self.share = share
        self.metrics = metrics
        self.onEnd = onEnd
    }

    func began(_ connection: Connection) {}

    var idleSince: NIODeadline? { open.isEmpty && abandoned.isEmpty && retiring == nil ? lastUse : nil }

    var awaitsAnswer: Bool { false }

    func doubts(_ connection: Connection) {}

    func isOpen(_ stream: UInt32) -> Bool { open[stream] != nil }

    func becameWritable(_ connection: Connection) {}

    func received(_ incoming: Incoming, _ connection: Connection) throws(MalformedFrame) {
        switch incoming {
        case .request(let stream, let method, let isStreaming, let timeout, let bytes):
            lastUse = connection.lastRead
            guard open[stream] == nil else { throw MalformedFrame("stream \(stream) is already open") }
            lastStream = max(lastStream, stream)
            if let status = begin(stream, method, isStreaming, timeout, bytes, connection) {
                metrics?.ended(table.entries[method]?.method, status.code)
                connection.endRequest(stream)
                answer(stream, .failure(status), connection)
            }
        case .cancel(let stream):
            connection.drop(stream)
            switch open.remove(stream) {
            case .call(let call):
                call.cancel()
                metrics?.ended(call.countedMethod, .cancelled, count: call.callCount)
                abandoned.insert(stream)
                call.answerMemory?.cancel(stream)
            case .stream(let rpc):
                metrics?.ended(rpc.method, .cancelled)
                rpc.markEnded()?.streamEnded(RPCStatus(.cancelled, "the caller cancelled"), on: rpc)
            case nil: if !abandoned.contains(stream) { connection.endRequest(stream) }
            }
            closeIfDone(connection)
        case .message(let stream, let isUrgent, let bytes):
            if case .stream(let rpc)? = open[stream] {
                try connection.streamMessage(rpc, bytes, isUrgent: isUrgent)
            }
        case .finish(let stream):
            if case .stream(let rpc)? = open[stream] { rpc.handler?.streamFinished(rpc) }
        case .credit(let stream, let more):
            if case .stream(let rpc)? = open[stream] {
                try connection.streamCredit(rpc, more)
                if rpc.flow.hasFinished { end(rpc, nil, connection) }
            }
        case .goaway: break  // the caller closes the connection itself when it is done
        case .response, .status: throw MalformedFrame("a client must not send responses")
        case .settings, .ping, .pong: break
        }
    }

    /// - Returns: the reason to refuse the call; nil if it was accepted.
    private func begin(
        _ stream: UInt32, _ id: UInt16, _ isStreaming: Bool, _ timeout: UInt32, _ bytes: [UInt8],
        _ connection: Connection
    ) -> RPCStatus? {
        guard retiring == nil else { return RPCStatus(.unavailable, "the server is going away") }
        guard let entry = table.entries[id] else {
            return RPCStatus(.unimplemented, "this server has no method \(id); it may run another version")
        }
        let method = entry.method
        guard method.admits(connection.principal) else {
            let reason = method.refusal(of: connection.principal)
            table.onRefusal?(connection.principal, reason)
            return RPCStatus(.permissionDenied, reason)
        }
        guard open.count + abandoned.count < connection.limits.maximumCallsInFlight else {
            return RPCStatus(
                .resourceExhausted,
                "\(open.count + abandoned.count) calls are in progress for this connection; wait for some to end")
        }
        if let share, !share.take() { return share.refusal }
        func makeCall() -> ServerCall {
            let call = ServerCall(
                method, principal: connection.principal, request: bytes, timeoutMilliseconds: timeout, stream: stream,
                outbox: connection.outbox, share: share, arrival: connection.lastRead)
            open[stream] = .call(call)
            return call
        }
        func makeStream() -> RPCStream {
            let rpc = RPCStream(connection.outbox, method, principal: connection.principal)
            rpc.place = share.map { CallSlot($0) }
            connection.begin(rpc, id: stream)
            open[stream] = .stream(rpc)
            return rpc
        }
        switch entry.service {
        case .unary(let handler) where !isStreaming: handler(makeCall())
        case .connected(let handler) where !isStreaming: handler(makeCall(), connection)
        case .stream(let handler) where isStreaming:
            let rpc = makeStream()
            rpc.handler = handler(rpc)
        case .connectedStream(let handler) where isStreaming:
            let rpc = makeStream()
            switch handler(rpc, connection) {
            case .success(let receiver): rpc.handler = receiver
            case .failure(let status):
                open[stream] = nil
                _ = rpc.markEnded()
                return status
            }
        default:
            share?.releaseSlot()
            return RPCStatus(.unimplemented, "\(method.name) is \(isStreaming ? "not a stream" : "a stream")")
        }
        return nil
    }

    private func answer(_ stream: UInt32, _ result: Result<[UInt8], RPCStatus>, _ connection: Connection) {
        switch result {
        case .success(let bytes):
            let maximum = Int(connection.settings?.maximumMessageBytes ?? 0)
            guard bytes.count <= maximum else {
                return answer(stream, .failure(.responseTooLarge(bytes.count, maximum: maximum)), connection)
            }
            connection.send(
                .init(type: .response, stream: stream, head: .length(of: bytes), body: bytes))
        case .failure(let status):
            let status = status.code == .ok ? RPCStatus(.internal, "a failure without a code") : status
            connection.send(.init(type: .status, stream: stream, head: .bytes(Wire.statusHead(status))))
        }
    }

    func perform(_ command: Command, _ connection: Connection) {
        switch command {
        case .answer(let call, let result):
            if connection.hasLargeRequests { connection.endRequest(call.stream) }
            if case .success(let bytes) = result, bytes.count > MemoryShare.smallBytes {
                connection.countedBytes += bytes.count
            }
            if !abandoned.isEmpty { abandoned.remove(call.stream) }
            guard case .call(let current)? = open[call.stream], current === call else { return }
            open[call.stream] = nil
            let code: RPCStatus.Code = if case .failure(let status) = result { status.code } else { .ok }
            var count = call.callCount
            if code == .ok, let failures = call.failureCodes {
                for failure in failures { metrics?.ended(call.countedMethod, failure) }
                count -= failures.count
            }
            if count > 0 { metrics?.ended(call.countedMethod, code, count: count) }
            untimedCount += call.callCount
            // The last use is only needed while nothing is open.
            if open.isEmpty || untimedCount >= TransportMetrics.callsPerTiming {
                untimedCount = 0
                lastUse = .now()
                if code == .ok, count > 0, let arrival = call.arrival {
                    metrics?.took(call.countedMethod, .nanoseconds((lastUse - arrival).nanoseconds))
                }
            }
            answer(call.stream, result, connection)
            closeIfDone(connection)
        case .send(let stream, let message, let isUrgent):
            connection.streamSend(stream, message, isUrgent: isUrgent)
        case .finish(let stream):
            connection.streamFinish(stream, nil)
            if stream.flow.hasFinished { end(stream, nil, connection) }
        case .end(let stream, let status):
            guard case .stream? = open[stream.flow.id] else { return }
            connection.drop(stream.flow.id)
            answer(stream.flow.id, .failure(status), connection)
            end(stream, status, connection)
        case .consumed(let stream, let count): connection.streamConsumed(stream, count)
        case .retire(let reason):
            guard retiring == nil else { return }
            retiring = reason
            connection.sendUrgent(
                .init(
                    type: .goaway, stream: 0,
                    head: .bytes(Wire.bytes(lastStream) + Wire.statusHead(RPCStatus(.unavailable, reason)))))
            // Calls have until the listener's deadline to finish. Streams would never end by themselves.
            for case .stream(let stream) in open.sorted.map(\.value) {
                if stream.flow.drainsAtStop, !connection.isExpelled {
                    awaitsClose = true
                    connection.streamFinish(stream, RPCStatus(.unavailable, reason))
                    if stream.flow.hasFinished { end(stream, RPCStatus(.unavailable, reason), connection) }
                    continue
                }
                connection.drop(stream.flow.id)
                answer(stream.flow.id, .failure(RPCStatus(.unavailable, reason)), connection)
                end(stream, RPCStatus(.unavailable, reason), connection)
            }
            closeIfDone(connection)
        case .close(let reason): connection.fail(reason)
        case .call, .abandon, .open, .endStreams: break  // only sent by clients
        }
    }

    private func end(_ stream: RPCStream, _ status: RPCStatus?, _ connection: Connection) {
        open[stream.flow.id] = nil
        connection.dropIncoming(stream.flow.id)
        lastUse = .now()
        metrics?.ended(stream.method, status?.code ?? .ok)
        stream.markEnded()?.streamEnded(status, on: stream)
        closeIfDone(connection)
    }

    /// Closes a retiring connection once its last answer has been written.
    private func closeIfDone(_ connection: Connection) {
        guard let retiring, open.isEmpty, !awaitsClose else { return }
        let bound = NIOLoopBound(connection, eventLoop: connection.eventLoop)
        connection.eventLoop.execute {
            if bound.value.hasWrittenAll { bound.value.fail(retiring) }
        }
    }

    func ended(_ reason: String, commands: [Command], _ connection: Connection) {
        let items = open.sorted
        open = StreamTable()
        // A client that leaves is no failure of the server. Most watches end like this.
        let code: RPCStatus.Code = retiring == nil ? .cancelled : .unavailable
        for (_, item) in items {
            switch item {
            case .call(let call):
                call.cancel()
                metrics?.ended(call.countedMethod, code, count: call.callCount)
            case .stream(let stream):
                metrics?.ended(stream.method, code)
                stream.markEnded()?.streamEnded(RPCStatus(.unavailable, reason), on: stream)
            }
        }
        onEnd(reason)
    }
}
