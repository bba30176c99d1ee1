// Appends the entry that begins a term (Raft §8). It is blank, unless the versions must rise, the members must be repeated, or
// a ``TermStart`` must be recorded.
//
// Every command of the term follows that entry, so none is applied at a version below the lowest. The rise needs no commit of
// its own, and no member's consent.
//
// Why it is safe, even behind a joint or uncommitted configuration: no vote changes, so every quorum is the same as after a
// blank entry. The next change waits for this entry's commit, as it would for the blank one.

extension LeaderRules {
    mutating func openIfReady(_ state: inout NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current else { return }
        var versions = state.settings.environment.lowestVersions
        if isNewCluster(configuration, state) {
            guard hasHeardOfVersions(state) else { return }
            versions = reportedVersions(configuration, state)
        }
        hasOpened = true
        let changed = MembershipChange.raising(to: versions, recording: state.doubtfulTermStart, in: configuration)
        if let next = changed ?? repeatedConfiguration(state) {
            enter(next, &state, &effects)
        } else {
            appendBlank(&state, &effects)
        }
    }

    /// Whether no leader has preceded this one, so that there is no release to go back to. The cluster then begins with all that
    /// its members support, even under a hold.
    ///
    /// The initial configuration cannot name the versions, because members of different releases must compute the same bytes.
    /// That of a group does, since the hosts agree on it.
    private func isNewCluster(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        let environment = state.settings.environment
        return state.log.last.index == 1 && environment.share == nil
            && configuration.policy.version < environment.lowestVersions.cluster
    }

    /// Whether a quorum has named its versions, and the other members have had their chance. One that comes later with an older
    /// program gets no entries until it is updated.
    private func hasHeardOfVersions(_ state: borrowing NodeState) -> Bool {
        isQuorum(state) { $0.stream != nil }
            && !progress.contains { $0.stream == nil && awaitsFirstAnswer($0.contact, state) }
    }

    /// The configuration to repeat for a state machine that applies the members; nil for none.
    ///
    /// A recovery or a restore replaces the members in a snapshot's manifest, which no state machine sees. The first leader
    /// therefore repeats them before any command. If its entry is lost, the next leader finds the same empty log.
    ///
    /// Any other snapshot that ends with a configuration looks the same. Repeating that one does no harm: it is committed,
    /// and every replica applies the new entry.
    private func repeatedConfiguration(_ state: borrowing NodeState) -> ClusterConfiguration? {
        guard let appliedMembers = state.settings.environment.appliedMembers,
            let configuration = state.membership.current, appliedMembers.includes(configuration), !configuration.isJoint
        else { return nil }
        let id = state.membership.currentID
        return state.log.purged == id && state.log.last == id ? configuration : nil
    }
}
