internal import Synchronization

/// Says what a program's code is working on, for as long as it runs.
///
/// Swift cannot catch a trap, but a signal handler runs on the thread that has trapped, and finds the scope of its task.
/// So names are made only after a trap, and a run of entries needs one scope.
package final class TrapScope: Sendable {
    typealias Finding = (subject: TrapSubject, entry: LogID?)

    @TaskLocal static var current: TrapScope?

    private let traps: ReplicaTraps
    private let find: @Sendable () -> Finding
    private let refuse: (@Sendable (RaftError) -> Void)?
    /// Nil for code that may move between threads.
    private let thread: UInt?
    /// A task that the code has started keeps the scope after its end.
    let isOver = Atomic(false)
    let sightings = Atomic(0)

    init(
        _ traps: ReplicaTraps, thread: UInt?, refuse: (@Sendable (RaftError) -> Void)? = nil,
        find: @escaping @Sendable () -> Finding
    ) {
        (self.traps, self.thread, self.refuse, self.find) = (traps, thread, refuse, find)
    }

    var hang: (cluster: String, text: String) {
        let (subject, entry) = find()
        let place = entry.map { " (entry \($0))" } ?? ""
        return (traps.cluster, "the program hangs in \(MemberText.escaped(subject.text))\(place)")
    }

    /// Records that the calling code has trapped, and tells its caller and the other members. The process must end soon.
    ///
    /// - Returns: false outside a scope.
    @discardableResult
    package static func noteTrap() -> Bool {
        guard let scope = current, !scope.isOver.load(ordering: .relaxed),
            scope.thread.map({ $0 == scope.traps.ledger.thread() }) ?? true
        else { return false }
        let (subject, entry) = scope.find()
        let trap = scope.traps.record(subject, at: entry)
        guard entry == nil, subject.activity != .state else { return true }
        // Otherwise the caller or the next leader would end one member after the other.
        scope.traps.send(.hold(number: trap.number, build: trap.build, subject)) { _ in }
        scope.refuse?(trap.refusal)
        scope.traps.ledger.onTrap(())
        return true
    }
}

extension Trap {
    /// No client repeats a call with this code.
    var refusal: RaftError {
        RaftError(
            .invalidConfiguration,
            "\(summary). The hold ends with another build of the program, or with `raft held retry \(id)`")
    }
}
