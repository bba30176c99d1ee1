/// The work that the last process was doing when it ended, and which of it may have caused the end. Pure.
package struct ProcessEnd: Sendable {
    package struct Work: Hashable, Sendable {
        package var cluster: String
        var subject: TrapSubject
        package var entry: LogID?

        func isSuspected(by trap: Trap, of build: String) -> Bool {
            trap.state == .suspected && trap.cluster == cluster && trap.build == build
                && trap.subject.activity == subject.activity && trap.subject.item == subject.item
        }
    }

    /// The work that the signal handler has marked as trapped.
    var culprits: [Work] = []
    /// The entries and effects that were running. Empty if the end has a known cause.
    package var suspects: [Work] = []
    /// Whether the program has trapped in code whose name was neither marked nor recorded.
    var hasUnnamedTrap = false

    package init() {}

    /// The suspects that must not run again.
    ///
    /// One end proves nothing, because any process can be killed. Effects begin again together after each end, so an effect
    /// is blamed only if nothing else was running for the second time.
    func blamed(after traps: [Trap], of build: String) -> [Work] {
        let repeated = suspects.filter { work in traps.contains { work.isSuspected(by: $0, of: build) } }
        return repeated.filter { $0.entry != nil || repeated.count == 1 }
    }
}
