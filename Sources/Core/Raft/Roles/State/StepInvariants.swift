/// Checks at the end of every step, in release builds too, that the node's state changed only in allowed ways.
///
/// A violation is a bug in this library, and the node stops with it as the reason. Nothing from the network or the disk
/// can cause one.
struct StepInvariants: Sendable {
    private let hardState: HardState
    private let commitIndex: LogIndex
    private let lastApplied: LogIndex
    private let applyOrdered: LogIndex
    private let last: LogID
    private let purged: LogIndex

    init(_ state: borrowing NodeState) {
        hardState = state.hardState
        commitIndex = state.commitIndex
        lastApplied = state.lastApplied
        applyOrdered = state.applyOrdered
        last = state.log.last
        purged = state.log.purged.index
    }

    /// The first invariant that the step has broken, or nil.
    func violation(_ now: borrowing NodeState) -> String? {
        if now.hardState.currentTerm < hardState.currentTerm {
            return "currentTerm went back from \(hardState.currentTerm) to \(now.hardState.currentTerm)"
        }
        if now.hardState.currentTerm == hardState.currentTerm, let vote = hardState.votedFor,
            now.hardState.votedFor != vote
        {
            return "the vote of term \(hardState.currentTerm) changed from \(vote)"
        }
        if now.commitIndex < commitIndex { return "commitIndex went back from \(commitIndex) to \(now.commitIndex)" }
        if now.lastApplied < lastApplied { return "lastApplied went back from \(lastApplied) to \(now.lastApplied)" }
        if now.applyOrdered < now.stuckAfter ?? applyOrdered {
            return "applyOrdered went back from \(applyOrdered) to \(now.applyOrdered)"
        }
        if now.lastApplied > now.applyOrdered { return "entry \(now.lastApplied) was applied without an order" }
        if now.applyOrdered > now.commitIndex {
            return "applyOrdered \(now.applyOrdered) is above commitIndex \(now.commitIndex)"
        }
        if now.commitIndex > now.log.last.index { return "commitIndex is above the log's end \(now.log.last)" }
        if now.durableIndex > now.log.last.index { return "durableIndex is above the log's end \(now.log.last)" }
        if now.log.last.term > now.currentTerm { return "the log ends at \(now.log.last), above the current term" }
        if now.log.purged.index < purged { return "the log's beginning went back from \(purged) to \(now.log.purged)" }
        if now.log.purged.index > purged, now.log.purged.index > now.snapshots.newest?.last.index ?? 0 {
            return "the log was purged through \(now.log.purged), above the newest snapshot"
        }
        if now.log.last.index < commitIndex {
            return "the log was truncated to \(now.log.last), below commitIndex \(commitIndex)"
        }
        return nil
    }
}
