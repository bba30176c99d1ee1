internal import RaftPlatform
internal import Synchronization

/// Says what a program's code is working on, for as long as it runs.
///
/// Swift cannot catch a trap, but a signal handler runs on the thread that has trapped, and finds the scope of its task.
/// So names are made only after a trap, and a run of entries needs one scope.
///
/// The handler only sets bytes that the next start reads, because its thread may hold any lock, even that of `malloc`.
/// Another thread then tries to ``report(lacksMemory:pause:)`` the trap, which saves restarts. Nothing depends on its success:
/// the next start finds a command by its entry. For other code, it writes each name before the code runs.
///
/// A trap while a call is decoded or authorized, or while its output is encoded, counts against that call. A trap in
/// `limits(of:)` or `gaveUp` counts against the effect, which uses up no attempts while it is held.
///
/// The report usually reaches the caller and the other members before the process ends, unless the state machine is
/// `.inline`. A query that clients wait on runs, and so traps, on every node at which they wait.
package final class TrapScope: Sendable {
    typealias Finding = (subject: TrapSubject, entry: LogID?)

    @TaskLocal static var current: TrapScope?

    /// Long enough for the previous member's restart.
    private static let turnLength = Duration.seconds(3)

    private let isEverywhere: Bool
    /// Whether other work of the replica waits for this code. Only then does it help that other members take over.
    let blocksReplica: Bool
    let traps: ReplicaTraps
    let progress: (any BatchProgress)?
    private let find: @Sendable () -> Finding
    private let refuse: (@Sendable (RaftError) -> Void)?
    /// Nil for code that may move between threads.
    private let thread: UInt?
    /// Nil unless it applies entries.
    private let command: FailedCommand?
    /// Nil unless ``TrapLedger/writesNames``.
    private let slot: ScopeMarks.Slot?
    /// A task that the code has started keeps the scope after its end.
    let isOver = Atomic(false)
    private let part = Locked<Part?>(nil)
    private struct Part { let name: @Sendable () -> String }

    init(
        _ traps: ReplicaTraps, isOnOneThread: Bool = true, blocksReplica: Bool = true, command: FailedCommand? = nil,
        refuse: (@Sendable (RaftError) -> Void)? = nil,
        isEverywhere: Bool = false, progress: (any BatchProgress)? = nil, find: @escaping @Sendable () -> Finding
    ) {
        self.isEverywhere = isEverywhere
        self.blocksReplica = blocksReplica
        self.traps = traps
        self.command = command
        self.refuse = refuse
        self.find = find
        self.progress = progress
        thread = isOnOneThread ? raft_thread_id() : nil
        slot = traps.ledger.writesNames ? traps.ledger.scopes?.take() : nil
        traps.ledger.prepareThread()
        writeName()
    }

    func end() {
        isOver.store(true, ordering: .relaxed)
        if let slot { traps.ledger.scopes?.giveBack(slot) }
    }

    func writeName() {
        guard let slot, !isOver.load(ordering: .relaxed) else { return }
        let (subject, entry) = finding
        traps.ledger.scopes?.write(
            ProcessEnd.Work(cluster: traps.cluster, subject: subject, entry: entry), as: .named, in: slot)
    }

    var isOnOneThread: Bool { thread != nil }

    var finding: Finding {
        let (subject, entry) = find()
        return (part.withLock { $0 }.map { subject.adding(" (\($0.name()))") } ?? subject, entry)
    }

    /// Adds to the name of the current scope while `body` runs.
    package static func naming<Value>(_ part: @escaping @Sendable () -> String, _ body: () throws -> Value) rethrows
        -> Value
    {
        let scope = current
        scope?.part.withLock { $0 = Part(name: part) }
        defer { scope?.part.withLock { $0 = nil } }
        return try body()
    }

    // MARK: After a trap

    /// The scope of the calling code. Async-signal-safe after its first use: a task's values are a linked list without a lock.
    package static var ofCaller: TrapScope? {
        guard let scope = current, !scope.isOver.load(ordering: .relaxed) else { return nil }
        if let thread = scope.thread, thread != raft_thread_id() { return nil }
        return scope
    }

    /// Tells the next start that this code has trapped. Async-signal-safe.
    ///
    /// - Returns: whether that is enough to name it.
    @discardableResult
    package func markTrap() -> Bool {
        guard let marks = traps.ledger.scopes else { return false }
        if let command, command.markTrap() { return true }
        marks.markTrap(in: slot)
        return slot != nil
    }

    /// Records the trap, and tells its caller and the other members. The process must end soon.
    ///
    /// - Parameters:
    ///   - lacksMemory: whether an allocation has failed. Any entry can be the victim of that, so it counts as a kill.
    ///   - pause: lets hosts that may have trapped together end in turn, so that their other groups keep a majority.
    package func report(lacksMemory: Bool, pause: (Duration) -> Void) {
        let (subject, entry) = finding
        let isOutsideEntries = entry == nil && subject.activity != .state
        guard isOutsideEntries || !lacksMemory else { return }
        let trap = traps.record(subject.after(lacksMemory ? .ending : .trap), at: entry)
        traps.ledger.scopes?.explainEnd()
        guard isOutsideEntries else { return }
        // Otherwise the caller or the next leader would end one member after the other.
        traps.send(.hold(number: trap.number, build: trap.build, trap.subject)) { _ in }
        refuse?(trap.refusal)
        let turn = traps.turn.load(ordering: .relaxed)
        if isEverywhere, turn > 0 {
            if blocksReplica { traps.retire(because: trap.summary) }
            pause(Self.turnLength * turn)
        }
        traps.ledger.onTrap(())
    }

    /// Marks and reports a trap of the calling code, for a process that only pretends one.
    ///
    /// - Returns: false outside a scope.
    @discardableResult
    package static func noteTrap(lacksMemory: Bool = false, pause: (Duration) -> Void = { _ in }) -> Bool {
        guard let scope = ofCaller else { return false }
        if !lacksMemory { scope.markTrap() }
        scope.report(lacksMemory: lacksMemory, pause: pause)
        WakeupBatch.flush()
        return true
    }

    /// Lets the ``HangWatch`` see the calling code until the result is called. Simulated code cannot take time otherwise.
    package static func prolong() -> () -> Void {
        guard let scope = ofCaller else { return {} }
        let finding = scope.finding
        let copy = TrapScope(scope.traps, blocksReplica: scope.blocksReplica) { finding }
        let running = scope.traps.ledger.hangs.running
        running.withLock { $0[ObjectIdentifier(copy)] = copy }
        return {
            copy.end()
            running.withLock { $0[ObjectIdentifier(copy)] = nil }
        }
    }
}

extension Trap {
    /// In the text of each ``refusal``.
    package static let remedy = "The hold ends with another build of the program, or with `raft held retry"

    /// Clients repeat the call only during a hang, which may still end.
    var refusal: RaftError {
        let exception = subject.isName ? "; only that command ends an operator's hold" : ""
        return RaftError(
            subject.failure == .hang ? .unavailable : .invalidConfiguration,
            "\(summary). \(Self.remedy) \(id)`\(exception)", isHeld: true)
    }
}
