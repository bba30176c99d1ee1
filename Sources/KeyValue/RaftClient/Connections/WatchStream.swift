internal import DequeModule
internal import Raft
internal import RaftTransport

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

    init(reportBytes: UInt64 = RaftClientOptions.usualReportBytes) { self.reportBytes = reportBytes }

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
