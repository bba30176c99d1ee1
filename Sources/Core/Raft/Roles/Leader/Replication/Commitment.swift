/// Decides which entries are committed.
enum Commitment {
    /// The new commit index: the highest entry that a quorum has on disk. Nil if it is already committed, or of an
    /// older term.
    ///
    /// Entries of older terms are committed only through a later one of this term: counting copies of the old one could
    /// commit what another leader may still overwrite (Raft §5.4.2, Figure 8).
    ///
    /// Each voter counts for what it has on disk. That includes this node. Witnesses and copies in several zones may hold
    /// the commit back: see ``DataCopies``.
    static func index(
        _ configuration: ClusterConfiguration, progress: [Progress], _ state: borrowing NodeState
    ) -> LogIndex? {
        guard state.commitIndex < state.log.last.index else { return nil }
        let me = state.me
        let durable = state.durableIndex
        func held(by id: NodeID) -> LogIndex {
            id == me ? durable : progress.firstIndex { $0.peer == id }.map { progress[$0].matchIndex } ?? 0
        }
        var agreed = VoterQuorum(configuration).agreed(held)
        if agreed > state.commitIndex, progress.indices.contains(where: { progress[$0].isWitness }) {
            let copied = DataCopies(configuration, progress, state).onVoters
            if copied < agreed { state.settings.reached(.commitWaitedForData) }
            agreed = min(agreed, copied)
        }
        if agreed > state.commitIndex, configuration.policy.durableZones > 1 {
            let placed = DataCopies(configuration, progress, state).inZones(configuration.policy.durableZones)
            if placed < agreed { state.settings.reached(.commitWaitedForZone) }
            agreed = min(agreed, placed)
        }
        guard agreed > state.commitIndex else { return nil }
        guard state.log.term(at: agreed) == state.currentTerm else {
            state.settings.reached(.oldTermNotCounted)
            return nil
        }
        return agreed
    }
}
