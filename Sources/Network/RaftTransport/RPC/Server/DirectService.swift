internal import Raft

/// Calls the methods of a service table without a connection: for simulations and other replacements of the network.
///
/// A handler runs on the thread that calls or delivers, and its answer is passed on from the thread that gives it.
/// Nothing here limits or delays anything: that is the network's part.
package struct DirectService: Sendable {
    private let entries: [UInt16: ServiceTable.Entry]
    private let principal: Principal

    /// - Parameter principal: the caller's identity that the handlers see.
    package init(_ table: ServiceTable, principal: Principal) {
        entries = table.entries
        self.principal = principal
    }

    /// Makes one call.
    ///
    /// - Parameter answer: called with the result when the handler answers, at most once.
    package func call(
        _ method: Method, _ request: [UInt8], timeout: Duration?,
        answer: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        guard case .unary(let handler)? = entries[method.id]?.service else {
            return answer(.failure(RPCStatus(.unimplemented, "there is no method \(method.name)")))
        }
        let milliseconds = timeout.map { UInt32(clamping: max(1, Int64($0 / .milliseconds(1)))) } ?? 0
        let hasAnswered = Locked(false)
        let outbox = Outbox { command in
            guard case .answer(_, let result) = command else { return false }
            let isFirst = hasAnswered.withLock { hasAnswered in
                defer { hasAnswered = true }
                return !hasAnswered
            }
            if isFirst { answer(result) }
            return isFirst
        }
        handler(
            ServerCall(
                method, principal: principal, request: request, timeoutMilliseconds: milliseconds, stream: 0,
                outbox: outbox))
    }

    /// Opens a stream.
    ///
    /// - Parameters:
    ///   - send: receives each message from the server to the caller.
    ///   - end: called once when the server ends the stream; nil for success.
    package func open(
        _ method: Method, send: @escaping @Sendable ([UInt8]) -> Void,
        end: @escaping @Sendable (RPCStatus?) -> Void
    ) -> DirectStream {
        let receiver = DirectReceiver()
        let outbox = Outbox { command in
            switch command {
            case .send(let stream, let message, let isUrgent):
                if !isUrgent { stream.left(message.count) }
                send(message)
            case .finish(let stream): if receiver.end(stream, nil) { end(nil) }
            case .end(let stream, let status): if receiver.end(stream, status) { end(status) }
            case .consumed: break
            default: return false
            }
            return true
        }
        let stream = RPCStream(outbox, method, principal: principal)
        guard case .stream(let handler)? = entries[method.id]?.service else {
            stream.end(entries[method.id]?.refusal?() ?? RPCStatus(.unimplemented, "there is no stream \(method.name)"))
            return DirectStream(stream, receiver)
        }
        receiver.begin(stream, handler(stream))
        return DirectStream(stream, receiver)
    }
}

/// The handler of a stream without a connection. The field of the stream itself belongs to a connection's event loop,
/// but here the server may end a stream on any thread.
final class DirectReceiver: Sendable {
    private struct State {
        var handler: (any RPCStreamHandler)?
        var hasEnded = false
    }
    private let state = Locked(State())

    var handler: (any RPCStreamHandler)? { state.withLock { $0.handler } }

    func begin(_ stream: RPCStream, _ handler: any RPCStreamHandler) {
        // The handler may already have ended the stream.
        let hasEnded = state.withLock { state in
            if !state.hasEnded { state.handler = handler }
            return state.hasEnded
        }
        if hasEnded { handler.streamEnded(nil, on: stream) }
    }

    /// - Returns: false if the stream had already ended.
    func end(_ stream: RPCStream, _ status: RPCStatus?) -> Bool {
        let (isFirst, handler) = state.withLock { state in
            defer { state = State(hasEnded: true) }
            return (!state.hasEnded, state.handler)
        }
        guard isFirst else { return false }
        _ = stream.markEnded()
        handler?.streamEnded(status, on: stream)
        return true
    }
}

/// The caller's end of a stream without a connection.
package struct DirectStream: Sendable {
    private let stream: RPCStream
    private let receiver: DirectReceiver
    fileprivate init(_ stream: RPCStream, _ receiver: DirectReceiver) {
        self.stream = stream
        self.receiver = receiver
    }

    /// Delivers a message from the caller to the server.
    package func deliver(_ message: [UInt8]) {
        receiver.handler?.streamReceived(message, on: stream)
    }

    /// Ends the stream because the caller cancelled it or is gone. The server is notified, and sends nothing more.
    package func leave(_ status: RPCStatus) { _ = receiver.end(stream, status) }
}
