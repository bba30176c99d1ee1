package import Raft

/// The result of a run without a violation.
package struct SimulationReport: Sendable, Hashable {
    package var events: Int
    package var virtualTime: Duration
    package var acknowledged: Int
    package var reads: Int
    package var unknown: Int
    package var committed: Int
    package var faults: Int
    package var highestTerm: Term
    package var marks: MarkSet
    package var trace: UInt64
    /// Why the run has ended without the checks of liveness; nil if it had them.
    package var excuse: Excuse?

    package init(
        events: Int, virtualTime: Duration, acknowledged: Int, reads: Int, unknown: Int, committed: Int, faults: Int,
        highestTerm: Term, marks: MarkSet, trace: UInt64, excuse: Excuse? = nil
    ) {
        (self.events, self.virtualTime, self.faults) = (events, virtualTime, faults)
        (self.acknowledged, self.reads, self.unknown, self.committed) = (acknowledged, reads, unknown, committed)
        (self.highestTerm, self.marks, self.trace, self.excuse) = (highestTerm, marks, trace, excuse)
    }

    /// A reason why no cluster could have continued.
    package enum Excuse: String, Sendable, CaseIterable {
        /// Too few voters have intact data.
        case lostData = "too much data lost"
        /// The members with intact data are in fewer zones than the policy asks for.
        case lostZones = "too few zones left"
    }
}
