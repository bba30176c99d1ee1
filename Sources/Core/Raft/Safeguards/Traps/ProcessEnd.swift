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

    /// The work that has trapped.
    var culprits: [Work] = []
    /// The entries and effects that were running. Empty if the end has a known cause.
    package var suspects: [Work] = []
    /// Whether the program has trapped in code whose name was neither marked nor recorded.
    var hasUnnamedTrap = false
    /// Whether the program has trapped outside all scopes, as in a callback or a detached task.
    var hasUnscopedTrap = false

    package init() {}

    /// Blames an effect for a trap outside all scopes, if it is the only suspect that an earlier end has interrupted too.
    ///
    /// One such trap is not enough, because any other code of the program may have caused it.
    ///
    /// - Parameter traps: the records of the earlier ends. An attempt that returns removes those of its effect.
    func blamingRepeatedSuspect(among traps: [Trap], of build: String) -> ProcessEnd {
        guard hasUnscopedTrap else { return self }
        let repeated = suspects.filter { work in traps.contains { work.isSuspected(by: $0, of: build) } }
        guard repeated.count == 1, var culprit = repeated.first, culprit.entry == nil else { return self }
        culprit.subject = culprit.subject.adding(", or in a callback or detached task that ran meanwhile")
        var end = self
        end.culprits = [culprit]
        end.suspects = []
        return end
    }

    /// How long after a start some work waits, if this many processes have ended during it.
    ///
    /// Any process can be killed, so ends prove nothing, and the work is always tried again.
    static func pause(afterEnds count: Int) -> Duration {
        count < 2 ? .zero : .seconds(min(1 << min(count - 1, 9), 300))
    }
}
