internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

/// A client's read of the key-value state, in either protocol.
protocol ClientRead: Sendable {
    associatedtype Value
    /// The size of the largest answer, unless the read asks for more.
    static var maximumBytes: Int { get }

    var principal: Principal { get }
    /// The memory for the answer, and the id by which its connection cancels a wait for it; nil if it is not limited.
    var memory: (share: MemoryShare, call: UInt32)? { get }
    var timeout: Duration? { get }
    /// The past revision that it reads, if any.
    var revision: UInt64? { get }

    /// May run several times, on different threads.
    ///
    /// - Throws: ``AnswerRoom/Exceeded`` if the answer does not fit.
    func read(_ state: StateReader, within room: AnswerRoom) throws -> Value
    /// Either this or ``fail(_:)`` is called, once.
    func answer(_ value: Value)
    func fail(_ error: any Error)
}

/// Runs the reads of clients so that commands wait for none of them.
///
/// A read begins on the thread that applies commands. If it visits more than a little, it begins again on another thread,
/// with a view of the state. If there is no memory for its answer, it begins again when there is. The state only gets
/// newer meanwhile, so each new attempt keeps the consistency that the first one had.
final class ClientReads: Sendable {
    /// What a read may visit between two commands: about 200 small keys, in some tens of microseconds.
    static let shortBytes = 64 << 10
    static let longestRead = ServerCall.longestWait

    private struct LongReads {
        var queue = FairQueue<@Sendable (ReadView) -> Void>()
        /// The newest view, which serves all waiting reads. Older ones would keep their pages from being reused.
        var view: ReadView?
        var isRunning = false
    }

    private let node: RaftNode<KeyValueMachine>
    private let newest: NewestRevision
    private let audit: AuditLog?
    private let thread: LargeWork
    private let now: @Sendable () -> Duration
    private let long = Locked(LongReads())

    /// - Parameter thread: runs the long reads.
    init(
        node: RaftNode<KeyValueMachine>, _ newest: NewestRevision, _ audit: AuditLog?, on thread: LargeWork,
        now: @escaping @Sendable () -> Duration
    ) {
        self.node = node
        self.newest = newest
        self.audit = audit
        self.thread = thread
        self.now = now
    }

    /// Runs a read. Call it on the thread that applies commands, once the state is as new as the client asks.
    ///
    /// - Parameter neededBytes: the memory for which the read has waited, if it is more than usual.
    func run(
        _ read: some ClientRead, on machine: borrowing KeyValueMachine, turn: MemoryTurn? = nil, neededBytes: Int? = nil
    ) {
        defer { turn?.end() }
        do {
            // This is done in parts, so that commands and other reads do not wait for all of it.
            if let revision = read.revision, try !machine.prepare(revision) { return runAgain(read) }
            guard neededBytes == nil else {
                return runLong(read, try machine.makeReadView(), isAdmitted: true, neededBytes: neededBytes)
            }
            let room = AnswerRoom(read.memory?.share, isAdmitted: turn != nil)
            try room.check(0)
            let state = try machine.reader(maximumBytes: Self.shortBytes)
            do {
                let value = try read.read(state, within: room)
                newest.note(state.current)
                read.answer(value)
            } catch is ReadBudget.Exceeded {
                runLong(read, try machine.makeReadView(), isAdmitted: turn != nil)
            }
        } catch {
            fail(read, error)
        }
    }

    private func runAgain(_ read: some ClientRead, turn: MemoryTurn? = nil, neededBytes: Int? = nil) {
        node.readState(.local, timeout: read.timeout ?? Self.longestRead) { [self] machine in
            run(read, on: machine, turn: turn, neededBytes: neededBytes)
        } failure: { error in
            turn?.end()
            read.fail(error)
        }
    }

    private func fail(_ read: some ClientRead, _ error: any Error) {
        if let denied = error as? AccessDenied { audit?.recordRefusal(of: read.principal, denied.reason) }
        guard let exceeded = error as? AnswerRoom.Exceeded else { return read.fail(error) }
        guard let (share, call) = read.memory else { return runAgain(read, neededBytes: exceeded.neededBytes) }
        share.wait(call: call, timeout: read.timeout) { [self] result in
            switch result {
            case .success(let turn): runAgain(read, turn: turn, neededBytes: exceeded.neededBytes)
            case .failure(let status): read.fail(status)
            }
        }
    }

    // MARK: Long reads

    /// - Parameter isAdmitted: whether the read has waited for memory. Then the largest answer is reserved for it, so that
    ///   it need not wait again, and others need not wait for it.
    private func runLong<Read: ClientRead>(_ read: Read, _ view: ReadView, isAdmitted: Bool, neededBytes: Int? = nil) {
        let (share, reservedBytes) = (read.memory?.share, neededBytes ?? Read.maximumBytes)
        if isAdmitted { share?.change(by: reservedBytes) }
        let deadline = now() + (read.timeout ?? Self.longestRead)
        add(view, for: read.principal, share.map { ObjectIdentifier($0) }) { [self] view in
            let result = Result {
                guard now() < deadline else { throw Self.late }
                let room = AnswerRoom(share, isAdmitted: isAdmitted, neededBytes: neededBytes)
                try room.check(0)
                return try view.read { state in
                    defer { newest.note(state.current) }
                    return try read.read(state, within: room)
                }
            }
            if isAdmitted { share?.change(by: -reservedBytes) }
            switch result {
            case .success(let value): read.answer(value)
            case .failure(is ReadBudget.Exceeded): runAgain(read)
            case .failure(let error): fail(read, error)
            }
        }
    }

    private static let late = RPCStatus(
        .deadlineExceeded,
        "the read waited for other long reads until its deadline; read smaller ranges, or fewer at once")

    private func add(
        _ view: ReadView, for principal: Principal, _ connection: ObjectIdentifier?,
        _ work: @escaping @Sendable (ReadView) -> Void
    ) {
        let wasRunning = long.withLock { long in
            long.queue.append(work, of: principal, connection)
            long.view = view
            defer { long.isRunning = true }
            return long.isRunning
        }
        if !wasRunning { thread.run { [self] in runWaiting() } }
    }

    private func runWaiting() {
        while true {
            let next = long.withLock { long -> (@Sendable (ReadView) -> Void, ReadView)? in
                guard let work = long.queue.popFirst(), let view = long.view else {
                    long.isRunning = false
                    return nil
                }
                if long.queue.isEmpty { long.view = nil }
                return (work, view)
            }
            guard let (work, view) = next else { return }
            work(view)
        }
    }
}
