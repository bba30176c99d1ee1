// Raises the versions of the cluster and of the program, and sends nothing to a member that could not read them.
//
// The versions never decrease: a member that is added later must support them, too. If a majority of the members are
// downgraded just before they get the entry, the leader steps down. One of the downgraded members is then elected, and the
// versions stay as they were.

extension LeaderRules {
    /// What this leader supports, and every member that has named its versions.
    func reportedVersions(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> SupportedVersions {
        var common = state.settings.versions
        for peer in progress where configuration.contains(peer.peer) {
            guard let known = peer.facts.versions else { continue }
            common.cluster = min(common.cluster, known.cluster)
            // A witness applies no commands.
            if !peer.isWitness { common.application = min(common.application, known.application) }
        }
        return common
    }

    /// What every member supports. Nil while one of them does not answer or has not said it.
    private func commonVersions(
        _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) -> SupportedVersions? {
        for member in configuration.members where member.id != state.me {
            guard let at = position(of: member.id), progress[at].facts.versions != nil, isInContact(member.id, state)
            else { return nil }
        }
        return reportedVersions(configuration, state)
    }

    /// Raises the versions to what every member supports, and on hosts every other host.
    func raiseVersions(
        _ policy: inout ClusterConfiguration.Policy, _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) {
        // A member that has just started says only with its first answer whether it differs.
        guard var common = commonVersions(configuration, state), !keepsWayBack(state),
            !hasUncheckedSeals(configuration, state),
            progress.allSatisfy({ $0.facts.hasAnsweredHeartbeat || !configuration.contains($0.peer) })
        else { return }
        if let share = state.settings.environment.share {
            common.cluster = min(common.cluster, share.clusterVersion)
            common.application = min(common.application, share.serviceVersion(outside: configuration))
        }
        policy.raise(to: common)
    }

    /// Whether only hosts outside the group keep its versions from rising. Their update would not wake a resting leader.
    func awaitsOtherHosts(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        guard state.settings.raisesClusterVersion, let common = commonVersions(configuration, state) else {
            return false
        }
        let policy = configuration.policy
        return common.cluster > policy.version || common.application > policy.applicationVersion
    }

    /// Whether this leader has yet to compare its state with the seals of earlier terms.
    private func hasUncheckedSeals(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        state.settings.sealsAnswers && configuration.policy.version >= .seals && state.lastApplied < openingIndex
    }

    /// A migration could not be undone, and the earlier build may be the only one that gives the sealed answers.
    private func keepsWayBack(_ state: borrowing NodeState) -> Bool {
        guard state.settings.sealsAnswers else { return false }
        return writeStop(state) != nil || isOutvoted(state.me, state)
            || progress.contains { isOutvoted($0.peer, state) }
    }

    /// The reason why an operator's request must not raise a version yet; nil if it may, or raises none.
    func refusalToRaise(
        _ configuration: ClusterConfiguration, to next: ClusterConfiguration, _ state: borrowing NodeState
    ) -> RaftError? {
        let wanted = next.policy
        let raisesCluster = wanted.version > configuration.policy.version
        guard raisesCluster || wanted.applicationVersion > configuration.policy.applicationVersion else { return nil }
        guard !keepsWayBack(state) else {
            return RaftError(
                .invalidConfiguration,
                "no version rises while the states of members differ, so that the earlier build can come back; see `raft status`"
            )
        }
        func lack(of versions: SupportedVersions, isWitness: Bool) -> String? {
            if versions.cluster < wanted.version { return "can read version \(versions.cluster)" }
            guard versions.application < wanted.applicationVersion, !isWitness else { return nil }
            return "runs version \(versions.application)"
        }
        var reasons = configuration.members.compactMap { member -> String? in
            let reason: String?
            if member.id == state.me {
                reason = lack(of: state.settings.versions, isWitness: false)
            } else if let at = position(of: member.id), isInContact(member.id, state) {
                reason = lack(of: progress[at].facts.versions ?? SupportedVersions(), isWitness: progress[at].isWitness)
            } else {
                reason = silence(of: member.id, state)
            }
            return reason.map { "node \(member.id) \($0)" }
        }
        let share = state.settings.environment.share
        if raisesCluster, let host = share?.host(below: wanted.version) {
            reasons.append("host \(host) cannot read it, or has not said that it can")
        }
        if !raisesCluster, let share, share.serviceVersion(outside: configuration) < wanted.applicationVersion {
            reasons.append("a host outside the group runs an earlier version, or has not said which")
        }
        guard !reasons.isEmpty else {
            guard hasUncheckedSeals(configuration, state) else { return nil }
            return RaftError(.unavailable, "the new leader is still applying its log; try again soon")
        }
        let subject =
            raisesCluster ? "cluster version \(wanted.version)" : "version \(wanted.applicationVersion) of the program"
        return RaftError(
            .invalidConfiguration,
            "for \(subject), all members must be updated, and must answer: \(reasons.joined(separator: ", "))")
    }

    // MARK: Members that are too old

    /// The reason why a peer gets no entries although it can be reached; nil if it gets them.
    func incompatibility(of peer: Progress, _ configuration: ClusterConfiguration) -> String? {
        peer.facts.versions.flatMap { configuration.incompatibility(with: $0, isWitness: peer.isWitness) }
    }

    /// Notes whether a peer that has just been reached can read this cluster's entries. If it cannot, its snapshot transfer
    /// ends, too.
    mutating func checkVersions(_ at: Int, _ state: borrowing NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current,
            let reason = incompatibility(of: progress[at], configuration)
        else {
            progress[at].facts.isIncompatible = false
            return
        }
        progress[at].facts.isIncompatible = true
        let peer = progress[at].peer
        effects.warn("term \(state.currentTerm): node \(peer) gets no entries: it \(reason)")
        if progress[at].abandonSnapshot() { effects.add(.endSnapshot(peer)) }
    }
}
