internal import DequeModule
internal import Raft
package import RaftTransport

/// The client side of a stream of messages. Tests provide their own implementation.
package protocol ClientStream: AnyObject, Sendable {
    func send(_ message: [UInt8])
    /// Ends the stream.
    func cancel()
}

/// Receives the messages and the end of a stream. Called on any thread, but never concurrently.
package protocol ClientStreamListener: AnyObject, Sendable {
    func received(_ message: [UInt8])
    /// The stream has ended, and no message follows. `status` is nil if it ended without an error.
    func ended(_ status: RPCStatus?)
}

extension RPCConnection {
    package func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        let relay = StreamRelay(listener)
        let stream = open(method, relay)
        return OpenStream(stream)
    }
}

/// Passes messages to the listener, and returns their flow-control credit immediately: the listener limits the amount
/// of data itself.
private final class StreamRelay: RPCStreamHandler {
    private let listener: any ClientStreamListener
    init(_ listener: any ClientStreamListener) { self.listener = listener }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        listener.received(message)
        stream.consumed(message.count)
    }
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { listener.ended(status) }
}

private final class OpenStream: ClientStream {
    private let stream: RPCStream
    init(_ stream: RPCStream) { self.stream = stream }
    func send(_ message: [UInt8]) { stream.send(message) }
    func cancel() { stream.end(RPCStatus(.cancelled, "the client ended the stream")) }
}

/// The messages of one watch at one node, handed over from the event loop that receives them to the task that consumes
/// them.
///
/// It buffers at most the amount that the node sends ahead of the last acknowledgement.
final class WatchStream: ClientStreamListener {
    enum Event {
        case message([UInt8])
        case ended(RPCStatus?)
    }
    private struct State {
        var messages: Deque<[UInt8]> = []
        var end: RPCStatus??
        var waiting: CheckedContinuation<Event, Never>?
        var stream: (any ClientStream)?
        var takenBytes: UInt64 = 0
        var reportedBytes: UInt64 = 0
        var isCancelled = false
    }
    private let state = Locked(State())
    /// The number of consumed bytes after which the next acknowledgement is sent to the node.
    private let reportBytes: UInt64

    init(reportBytes: UInt64 = KeyValueClient.Options.usualReportBytes) { self.reportBytes = reportBytes }

    /// Opens the stream.
    ///
    /// - Parameter request: the first message.
    func begin(_ request: WatchRequest, on channel: any Channel) {
        let stream = channel.openStream(request.method, self)
        stream.send(request.encoded())
        let isLate = state.withLock { state in
            state.stream = stream
            return state.isCancelled
        }
        if isLate { stream.cancel() }
    }

    func received(_ message: [UInt8]) {
        let waiting = state.withLock { state -> CheckedContinuation<Event, Never>? in
            guard state.end == nil else { return nil }
            if let waiting = state.waiting {
                state.waiting = nil
                return waiting
            }
            state.messages.append(message)
            return nil
        }
        waiting?.resume(returning: .message(message))
    }

    func ended(_ status: RPCStatus?) {
        let waiting = state.withLock { state in
            if state.end == nil { state.end = .some(status) }
            defer { state.waiting = nil }
            return state.waiting
        }
        waiting?.resume(returning: .ended(status))
    }

    /// Waits for the next message. After the last one, returns the end of the stream. Cancelling the task ends the
    /// stream.
    func next() async -> Event {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let event = state.withLock { state -> Event? in
                    if let message = state.messages.popFirst() { return .message(message) }
                    if let end = state.end { return .ended(end) }
                    state.waiting = continuation
                    return nil
                }
                if let event { continuation.resume(returning: event) }
            }
        } onCancel: {
            cancel()
        }
    }

    /// Records that `byteCount` more bytes were consumed, and acknowledges them to the node if it is time to.
    func took(_ byteCount: Int) {
        let report = state.withLock { state -> (any ClientStream, UInt64)? in
            state.takenBytes += UInt64(byteCount)
            guard let stream = state.stream, state.takenBytes - state.reportedBytes >= reportBytes else { return nil }
            state.reportedBytes = state.takenBytes
            return (stream, state.takenBytes)
        }
        if let (stream, bytes) = report { stream.send(WatchProgress(takenBytes: bytes).encoded()) }
    }

    func cancel() {
        let stream = state.withLock { state in
            state.isCancelled = true
            return state.stream
        }
        stream?.cancel()
        ended(RPCStatus(.cancelled, "the caller cancelled"))
    }
}
