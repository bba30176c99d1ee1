internal import NIOCore

/// A call on the client's side.
final class ClientCall: @unchecked Sendable {
    // @unchecked, for the compiler and the runtime: all mutable state belongs to the connection's event loop.
    typealias Completion = @Sendable (Result<[UInt8], RPCStatus>) -> Void

    let method: Method
    let deadline: NIODeadline
    /// Whether the call ends as soon as the server is in doubt, because the caller can repeat it elsewhere.
    let endsInDoubt: Bool
    /// Moved into the queue when the call is sent.
    var request: [UInt8]
    /// The stream id; 0 while the call waits for a free slot.
    var stream: UInt32 = 0
    /// The total size of the small frames queued before this one; nil for a large request.
    private var position: UInt64?
    private var completion: Completion?
    /// Whether the caller has cancelled the call, perhaps before the connection received it.
    private(set) var isAbandoned = false
    private var hasBegun = false

    init(_ method: Method, _ request: [UInt8], deadline: NIODeadline, endsInDoubt: Bool = false) {
        self.endsInDoubt = endsInDoubt
        self.method = method
        self.request = request
        self.deadline = deadline
    }

    /// Sets the completion handler. Called once, before anything else is done with the call.
    func onCompletion(_ completion: @escaping Completion) { self.completion = completion }

    /// The connection has received the call. From here on, the completion handler belongs to the connection's event
    /// loop.
    func begin() { hasBegun = true }

    /// Cancels the call, perhaps before the connection has received it.
    ///
    /// - Returns: whether the call is in progress.
    func abandon() -> Bool {
        isAbandoned = true
        return hasBegun && completion != nil
    }

    /// Removes and returns the request, which the caller must queue next.
    func takeRequest(_ queue: borrowing FrameQueue) -> [UInt8] {
        position = FrameQueue.isLarge(request.count) ? nil : queue.smallAdded
        defer { request = [] }
        return request
    }

    /// Whether any of the call's bytes have left the queue.
    func hasLeft(_ queue: borrowing FrameQueue) -> Bool {
        guard stream != 0 else { return false }
        if let position { return position < queue.smallTaken }
        return !queue.isUntouched(stream)
    }

    var isDone: Bool { completion == nil }

    func complete(_ result: Result<[UInt8], RPCStatus>) {
        guard let completion else { return }
        self.completion = nil
        completion(result)
    }
}
