internal import NIOCore
internal import Raft
internal import RaftTransport
internal import Synchronization

/// The server's end of a gRPC call with streams of messages. Any thread may use it.
final class MessageStream: Sendable {
    enum Output: Sendable {
        case message([UInt8])
        /// The last thing: nil for success.
        case end(RPCStatus?)
    }

    let caller: EtcdCaller
    private let slot: CallSlot?
    private let hasEnded = Atomic<Bool>(false)
    private let deliver: @Sendable (Output) -> Void
    private let eventLoop: (any EventLoop)?
    /// Ends the stream when the caller's time is over.
    private let timer = Locked<Scheduled<Void>?>(nil)

    /// - Parameter eventLoop: that of the connection. Without one, the caller's time has no limit.
    init(
        _ caller: EtcdCaller, slot: CallSlot?, on eventLoop: (any EventLoop)? = nil,
        deliver: @escaping @Sendable (Output) -> Void
    ) {
        self.caller = caller
        self.slot = slot
        self.deliver = deliver
        self.eventLoop = eventLoop
        guard let eventLoop, let timeout = caller.timeout else { return }
        let scheduled = eventLoop.scheduleTask(in: timeout.timeAmount) { [weak self] () -> Void in
            self?.end(EtcdError.deadlineExceeded)
        }
        timer.withLock { $0 = scheduled }
    }

    deinit { timer.withLock { $0 }?.cancel() }

    /// Whether nothing more can be sent.
    var isEnded: Bool { hasEnded.load(ordering: .relaxed) }

    /// Runs work after the current work of the calling thread, on the connection's event loop.
    func execute(_ work: @escaping @Sendable () -> Void) {
        if let eventLoop { eventLoop.execute(work) } else { work() }
    }

    func send(_ message: [UInt8]) {
        guard !isEnded else { return }
        deliver(.message(message))
    }

    /// Ends the stream after everything that was sent; nil for success. Only the first end counts.
    func end(_ status: RPCStatus? = nil) {
        guard !hasEnded.exchange(true, ordering: .relaxed) else { return }
        deliver(.end(status))
    }

    /// Notes that the client is gone, so that nothing more is sent.
    func abandon() { hasEnded.store(true, ordering: .relaxed) }
}

/// Handles what a client sends on a stream. Called on the connection's event loop.
protocol MessageStreamHandler: HTTPStreamObserver {
    func received(_ message: [UInt8])
    /// The client sends nothing more, but may still read.
    func receivedAll()
}
