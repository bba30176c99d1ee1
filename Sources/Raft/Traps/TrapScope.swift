internal import Synchronization

/// Says what a program's code is working on, for as long as it runs.
///
/// Swift cannot catch a trap, but a signal handler runs on the thread that has trapped, and finds the scope of its task.
/// So names are made only after a trap, and a run of entries needs one scope.
package final class TrapScope: Sendable {
    typealias Finding = (subject: TrapSubject, entry: LogID?)

    @TaskLocal static var current: TrapScope?

    /// The scopes of code that may hand its work to other tasks or threads.
    static let tasks = Locked<[ObjectIdentifier: TrapScope]>([:])
    /// Each costs a write to the disk while the process ends.
    private static let maximumSuspectCount = 64
    /// Long enough for the previous member's restart.
    private static let turnLength = Duration.seconds(3)

    private let isEverywhere: Bool
    let traps: ReplicaTraps
    let progress: (any BatchProgress)?
    private let find: @Sendable () -> Finding
    private let refuse: (@Sendable (RaftError) -> Void)?
    /// Nil for code that may move between threads.
    private let thread: UInt?
    /// A task that the code has started keeps the scope after its end.
    let isOver = Atomic(false)
    private let part = Locked<Part?>(nil)
    private struct Part { let name: @Sendable () -> String }

    init(
        _ traps: ReplicaTraps, thread: UInt?, refuse: (@Sendable (RaftError) -> Void)? = nil,
        isEverywhere: Bool = false, progress: (any BatchProgress)? = nil, find: @escaping @Sendable () -> Finding
    ) {
        self.isEverywhere = isEverywhere
        self.progress = progress
        (self.traps, self.thread, self.refuse, self.find) = (traps, thread, refuse, find)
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

    /// Records that the calling code has trapped, and tells its caller and the other members. The process must end soon.
    ///
    /// - Parameters:
    ///   - lacksMemory: whether an allocation has failed. Any entry can be the victim of that, so it counts as a kill.
    ///   - pause: lets hosts that may have trapped together end in turn, so that their other groups keep a majority.
    /// - Returns: false outside a scope.
    @discardableResult
    package static func noteTrap(lacksMemory: Bool = false, pause: (Duration) -> Void = { _ in }) -> Bool {
        guard let scope = current, !scope.isOver.load(ordering: .relaxed),
            scope.thread.map({ $0 == scope.traps.ledger.thread() }) ?? true
        else { return false }
        let (subject, entry) = scope.finding
        let isOutsideEntries = entry == nil && subject.activity != .state
        guard isOutsideEntries || !lacksMemory else { return true }
        let trap = scope.traps.record(subject.after(lacksMemory ? .ending : .trap), at: entry)
        guard isOutsideEntries else { return true }
        // Otherwise the caller or the next leader would end one member after the other.
        scope.announce(trap)
        if scope.isEverywhere, case let turn = scope.traps.turn.load(ordering: .relaxed), turn > 0 {
            scope.traps.retire(because: trap.summary)
            pause(turnLength * turn)
        }
        scope.traps.ledger.onTrap(())
        return true
    }

    /// For a trap outside any scope, such as in a detached task or a callback that an effect waits for. An effect is held
    /// the second time that it outlasts such a trap, so that it cannot end one process after the other.
    ///
    /// - Parameter pause: lets the other effects end.
    /// - Returns: whether any effect is suspected.
    package static func noteStrayTrap(pause: (Duration) -> Void) -> Bool {
        let begun = tasks.withLock { Array($0.values) }
        guard !begun.isEmpty else { return false }
        pause(.milliseconds(150))
        let suspects = begun.filter { !$0.isOver.load(ordering: .relaxed) }.prefix(maximumSuspectCount)
        for scope in suspects {
            scope.traps.suspect(scope.finding.subject.adding(", or in other code while it ran")).map(scope.announce)
        }
        suspects.first?.traps.ledger.onTrap(())
        return !suspects.isEmpty
    }

    private func announce(_ trap: Trap) {
        traps.send(.hold(number: trap.number, build: trap.build, trap.subject)) { _ in }
        refuse?(trap.refusal)
    }
}

extension Trap {
    /// In the text of each ``refusal``. Clients of 0.5.0 search for it, so it must never change.
    package static let remedy = "The hold ends with another build of the program, or with `raft held retry"

    /// Clients repeat the call only during a hang, which may still end.
    var refusal: RaftError {
        RaftError(
            subject.failure == .hang ? .unavailable : .invalidConfiguration, "\(summary). \(Self.remedy) \(id)`",
            isHeld: true)
    }
}
