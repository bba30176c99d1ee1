/// The work that the last process was doing when it ended, and which of it may have caused the end. Pure.
package struct ProcessEnd: Sendable {
    package struct Work: Hashable, Sendable {
        package var cluster: String
        var subject: TrapSubject
        package var entry: LogID?

        func isSuspected(by trap: Trap, of build: String) -> Bool {
            trap.state == .suspected && trap.place == nil && trap.cluster == cluster && trap.build == build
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

    /// How long after a start some work waits, if this many processes have ended during it.
    ///
    /// Any process can be killed, so ends prove nothing, and the work is always tried again.
    static func pause(afterEnds count: Int) -> Duration {
        count < 2 ? .zero : .seconds(min(1 << min(count - 1, 9), 300))
    }
}
