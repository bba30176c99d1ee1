// Puts the members into the log after a recovery or a restore, for a state machine that applies them.

extension LeaderRules {
    /// The configuration that begins this term in place of a blank entry; nil for none.
    ///
    /// A recovery or a restore replaces the members in a snapshot's manifest, which no state machine sees. The first leader
    /// therefore repeats them before any command. If its entry is lost, the next leader finds the same empty log.
    ///
    /// Any other snapshot that ends with a configuration looks the same. Repeating that one does no harm: it is committed,
    /// and every replica applies the new entry.
    func openingConfiguration(_ state: borrowing NodeState) -> ClusterConfiguration? {
        guard let appliedMembers = state.settings.environment.appliedMembers,
            let configuration = state.membership.current, appliedMembers.includes(configuration), !configuration.isJoint
        else { return nil }
        let id = state.membership.currentID
        return state.log.purged == id && state.log.last == id ? configuration : nil
    }
}
