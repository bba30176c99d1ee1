/// The highest commit index that the leader of a term has announced, in a heartbeat or as a read index.
///
/// The leader does not know yet whether this node holds those entries, so the node checks that itself. The index is kept
/// because a heartbeat can overtake the entries. `docs/internals/safety/zones-and-witnesses.md` has the argument.
struct AnnouncedCommit: Sendable {
    var term: Term = 0
    var index: LogIndex = 0
}

extension NodeState {
    /// Notes that the leader of the current term has committed its entries through `index`.
    mutating func learnCommit(through index: LogIndex) {
        if announcedCommit.term != currentTerm || announcedCommit.index < index {
            announcedCommit = AnnouncedCommit(term: currentTerm, index: index)
        }
        commitAnnounced()
    }

    /// Commits the announced entries that this log holds.
    ///
    /// A log that ends with an entry of the leader's term is a prefix of the leader's log (Raft §5.3). Any other log may
    /// hold different entries at the same indexes.
    mutating func commitAnnounced() {
        guard announcedCommit.index > commitIndex else { return }
        guard log.last.term == announcedCommit.term else { return }
        commit(through: announcedCommit.index)
    }
}
