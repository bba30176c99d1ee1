internal import NIOCore
internal import Raft
internal import Synchronization

/// A command from any thread to a connection.
enum Command: Sendable {
    case call(ClientCall)
    case abandon(ClientCall)
    case open(RPCStream)
    case answer(ServerCall, Result<[UInt8], RPCStatus>)
    case send(RPCStream, [UInt8], isUrgent: Bool)
    case finish(RPCStream)
    case end(RPCStream, RPCStatus)
    case consumed(RPCStream, Int)
    /// Accept nothing new, let open calls finish, then close.
    case retire(String)
    case endStreams(RPCStatus)
    case close(String)

    var isForStream: Bool {
        switch self {
        case .open, .send, .finish, .end, .consumed: true
        case .call, .abandon, .answer, .retire, .endStreams, .close: false
        }
    }
}

/// Sends commands to a connection from any thread. A burst of commands costs a single wake-up.
final class Outbox: Sendable {
    private struct State {
        var commands: [Command] = []
        var isClosed = false
        /// Whether the connection only finishes open calls and accepts no new ones.
        var isRetired = false
        /// The error of every call that is made after the connection has ended.
        var failure = RPCStatus(.unavailable, "the connection is closed", wasSent: false)
        /// The connection that performs the commands; nil once it has ended, to break the reference cycle.
        var connection: Connection?
    }

    private let state = Locked(State())
    /// The connection's part in the memory account; nil unless this side serves a client.
    let memory: ConnectionMemory?
    /// Whether the other side has left a ping unanswered; see ``RPCConnection/isInDoubt``.
    let isInDoubt = Atomic<Bool>(false)
    /// The shortest recent round trip in nanoseconds; 0 before the first measurement.
    let roundTrip = Atomic<Int64>(0)
    /// The connection's event loop; nil when there is no connection.
    private let loop: (any EventLoop)?
    /// Receives the commands instead of a connection: see ``DirectService``.
    private let taker: (@Sendable (Command) -> Bool)?

    init(eventLoop: any EventLoop, memory: ConnectionMemory? = nil) {
        self.memory = memory
        loop = eventLoop
        taker = nil
    }

    /// Creates an outbox without a connection.
    ///
    /// - Parameter taker: receives every command, on the thread that posts it. Returns false when the command has no
    ///   effect.
    init(taker: @escaping @Sendable (Command) -> Bool) {
        loop = nil
        memory = nil
        self.taker = taker
    }

    func attach(_ connection: Connection) { state.withLock { $0.connection = connection } }

    /// The connection, if the calling thread is in the middle of its read.
    var readingConnection: Connection? {
        guard loop?.inEventLoop == true, let connection = state.withLock({ $0.connection }) else { return nil }
        return connection.isReading ? connection : nil
    }

    /// Whether new calls can be made.
    var isOpen: Bool { state.withLock { !$0.isClosed && !$0.isRetired } }
    func retire() { state.withLock { $0.isRetired = true } }
    var failure: RPCStatus { state.withLock { $0.failure } }
    func end(with failure: RPCStatus) { state.withLock { $0.failure = failure } }

    /// - Returns: false when the connection has ended, so that the command has no effect.
    @discardableResult
    func post(_ command: Command) -> Bool {
        guard let loop else { return taker?(command) ?? false }
        var (isAnswer, isLarge) = (false, false)
        if case .answer(let call, let result) = command {
            isAnswer = true
            if case .success(let bytes) = result, bytes.count > MemoryShare.smallBytes {
                if let status = memory?.answers.overrun { return post(.answer(call, .failure(status))) }
                isLarge = true
                // Counted here, because the next answer may be built before the connection has taken this one.
                memory?.answers.change(by: bytes.count)
            }
        }
        let (isTaken, wakes) = state.withLock { state -> (Bool, Connection?) in
            guard !state.isClosed else { return (false, nil) }
            state.commands.append(command)
            return (true, state.commands.count == 1 ? state.connection : nil)
        }
        // During a read of this connection no wake-up is needed: it drains the outbox at the end of the read.
        if let wakes, !(loop.inEventLoop && wakes.isReading) {
            WakeupBatch.give(loop, isAnswer: isAnswer, by: loop.execute) { wakes.drain() }
        }
        // A large answer does not wait for others: it holds memory.
        if isLarge { WakeupBatch.flush() }
        return isTaken
    }

    /// Moves all waiting commands into `empty`.
    func takeAll(into empty: inout [Command]) {
        state.withLock { swap(&$0.commands, &empty) }
    }

    /// Closes the outbox for new commands, and returns those that were still waiting.
    func close() -> [Command] {
        state.withLock { state in
            state.isClosed = true
            state.connection = nil
            defer { state.commands = [] }
            return state.commands
        }
    }
}
