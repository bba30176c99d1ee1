internal import DequeModule
internal import Synchronization

/// One end of a bidirectional stream of messages. Any thread may use it.
///
/// Flow control uses credit: each end may send only a limited number of bytes that the other end has not yet
/// ``consumed(_:)``. Messages beyond that wait here.
package final class RPCStream: @unchecked Sendable {
    // @unchecked: `flow`, `handler` and `place` belong to the connection's event loop; the rest is constant or atomic.

    /// The state of a stream that belongs to the event loop.
    struct Flow {
        var id: UInt32 = 0
        /// The number of bytes that this side may still send.
        var sendCredit = 0
        /// The number of bytes that the other end may still send.
        var receiveCredit = 0
        /// Bytes that are consumed, but not yet reported to the other end.
        var unreturned = 0
        var waiting: Deque<[UInt8]> = []
        /// The final status to send once `waiting` is empty: nil if the stream does not end yet, `.some(nil)` for
        /// success.
        var ending: RPCStatus??
        var hasFinished = false
        /// Whether a server that stops sends the waiting messages before it ends the stream.
        var drainsAtStop = false
    }

    /// The maximum number of bytes that wait in one stream. Only ``sendReply(_:)`` goes beyond it.
    static let maximumWaitingBytes = 16 << 20
    /// How many replies may join one backlog. Refusals count too, so a peer cannot make them pile up without end.
    static let maximumBacklogCount = 1 << 18

    let outbox: Outbox
    let method: Method
    /// The identity of the other end, from its certificate.
    package let principal: Principal
    var flow = Flow()
    var handler: (any RPCStreamHandler)?
    /// The slot in the caller's quota, held until the stream ends.
    var place: CallSlot?
    private let waitingBytes = Atomic<Int>(0)
    /// The number of replies that have joined the current backlog.
    private let backlogCount = Atomic<Int>(0)
    private let ended = Atomic<Bool>(false)

    init(_ outbox: Outbox, _ method: Method, principal: Principal) {
        self.outbox = outbox
        self.method = method
        self.principal = principal
    }

    /// The memory for the messages that a server sends; nil if it is not limited.
    package var answerMemory: MemoryShare? { outbox.memory?.answers }

    /// Whether the stream has ended.
    package var isEnded: Bool { ended.load(ordering: .relaxed) }

    /// Sends a message. An urgent message overtakes the others and needs no credit.
    ///
    /// `isUrgent` only has an effect for messages up to 32 KiB.
    /// - Returns: false when the message was not accepted: it is larger than 4 MiB, the stream has ended, or 16 MiB are
    ///   already waiting.
    @discardableResult
    package func send(_ message: [UInt8], isUrgent: Bool = false) -> Bool {
        guard !isEnded, message.count <= TransportLimits.hardMessageBytes else { return false }
        if isUrgent && message.count <= 32_768 { return outbox.post(.send(self, message, isUrgent: true)) }
        let waiting = waitingBytes.add(message.count, ordering: .relaxed).newValue
        guard waiting <= Self.maximumWaitingBytes, outbox.post(.send(self, message, isUrgent: false)) else {
            left(message.count)
            return false
        }
        return true
    }

    /// Sends the reply to work that is done already, in order, however many bytes wait.
    ///
    /// The caller bounds the memory: it must begin no further work while the stream ``isBacklogged``. The connection
    /// is closed if the other end takes nothing of a backlog for ``TransportLimits/stallTimeout``.
    /// - Returns: false when the reply was not accepted: it is larger than 4 MiB, the stream has ended, or the backlog
    ///   has too many replies.
    func sendReply(_ message: [UInt8]) -> Bool {
        guard !isEnded, message.count <= TransportLimits.hardMessageBytes else { return false }
        if !isBacklogged {
            backlogCount.store(0, ordering: .relaxed)
        } else if backlogCount.add(1, ordering: .relaxed).newValue > Self.maximumBacklogCount {
            return false
        }
        waitingBytes.add(message.count, ordering: .relaxed)
        return outbox.post(.send(self, message, isUrgent: false))
    }

    /// Whether more than ``maximumWaitingBytes`` wait.
    var isBacklogged: Bool { waitingBytes.load(ordering: .relaxed) > Self.maximumWaitingBytes }

    /// Signals that this end sends nothing more after the messages sent so far. On the server's side this ends the
    /// stream with success.
    package func finish() { outbox.post(.finish(self)) }

    /// Ends the stream: on the server's side with this status, on the client's side by cancelling it. Waiting messages
    /// are not sent.
    package func end(_ status: RPCStatus) { outbox.post(.end(self, status)) }

    /// Returns the credit of `byteCount` received bytes after they have been processed, so that the other end may send
    /// as many again.
    package func consumed(_ byteCount: Int) { outbox.post(.consumed(self, byteCount)) }

    func left(_ byteCount: Int) { waitingBytes.subtract(byteCount, ordering: .relaxed) }

    /// - Returns: the handler on the first call; nil afterwards.
    func markEnded() -> (any RPCStreamHandler)? {
        guard !ended.exchange(true, ordering: .relaxed) else { return nil }
        defer { handler = nil }
        flow.waiting = []
        place = nil
        return handler
    }
}

/// Receives the messages of a stream. Called on the connection's event loop.
package protocol RPCStreamHandler: AnyObject, Sendable {
    func streamReceived(_ message: [UInt8], on stream: RPCStream)
    /// The other end will send no more messages.
    func streamFinished(_ stream: RPCStream)
    /// The stream has ended, with nil for success. Called once; nothing follows.
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream)
}
