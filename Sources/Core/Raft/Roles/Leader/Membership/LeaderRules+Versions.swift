// Raises the version of the cluster, and sends nothing to a member that could not read it.

extension LeaderRules {
    /// What every member supports. Nil while one of them does not answer or has not said it.
    private func commonVersions(
        _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) -> SupportedVersions? {
        var common = state.settings.versions
        for member in configuration.members where member.id != state.me {
            guard let at = position(of: member.id), let known = progress[at].facts.versions,
                isInContact(member.id, state)
            else { return nil }
            common.cluster = min(common.cluster, known.cluster)
            if !progress[at].isWitness { common.application = min(common.application, known.application) }
        }
        return common
    }

    /// Raises the versions to what every member supports. They never decrease: a member that is added later must support
    /// them, too.
    ///
    /// If a majority of the members are downgraded just before they get the entry, the leader steps down. One of the
    /// downgraded members is then elected, and the version stays as it was.
    func raiseVersions(
        _ policy: inout ClusterConfiguration.Policy, _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) {
        guard let common = commonVersions(configuration, state) else { return }
        policy.version = max(policy.version, min(common.cluster, .bytes))
        if state.settings.environment.dataForm?.isNeeded != true {
            policy.version = min(policy.version, max(configuration.policy.version, .places))
        }
        if let wanted = state.settings.environment.wantedVersion ?? state.settings.environment.dataForm?.wantedVersion {
            // Beside a member of 0.6.0, actors must still get that release's version.
            for step in [min(wanted, .idempotencyKeys), wanted]
            where step > policy.version && step <= common.cluster
                && state.settings.environment.share?.host(below: step) == nil
            {
                policy.version = step
            }
        }
        if state.settings.environment.plainOutputs?.exists == true, common.cluster >= .plainOutputs,
            state.settings.environment.share?.host(below: .plainOutputs) == nil
        {
            policy.version = max(policy.version, .plainOutputs)
        }
        // The first version has no place for it.
        guard policy.version >= .places, common.application > policy.applicationVersion else { return }
        policy.applicationVersion = max(
            policy.applicationVersion, min(common.application, state.serviceVersion(outside: configuration)))
    }

    /// Whether only hosts outside the group keep its versions from rising. Their update would not wake a resting leader.
    func awaitsOtherHosts(_ configuration: ClusterConfiguration, _ state: borrowing NodeState) -> Bool {
        guard state.settings.raisesClusterVersion, let common = commonVersions(configuration, state) else {
            return false
        }
        let policy = configuration.policy
        if let wanted = state.settings.environment.wantedVersion, wanted > policy.version, wanted <= common.cluster {
            return true
        }
        return policy.version >= .places && common.application > policy.applicationVersion
    }

    /// Whether members run different versions of an application. One might then be unable to read another's state.
    func isInRollout(_ state: borrowing NodeState) -> Bool {
        let own = state.settings.applicationVersion
        return state.settings.environment.isApplication
            && progress.contains { !$0.isWitness && $0.facts.versions?.application ?? own != own }
    }

    /// The request to raise the version of the cluster, with the version of the program's commands that goes with it.
    func completed(
        _ request: ConfigurationRequest, _ configuration: ClusterConfiguration, _ state: borrowing NodeState
    ) -> ConfigurationRequest {
        guard case .version(let asked, nil) = request else { return request }
        // Scripts ask for a lower version to raise that of their program, and the leader may have raised the cluster's meanwhile.
        let current = configuration.policy.version
        let version = current >= .idempotencyKeys && asked >= .places ? max(asked, current) : asked
        let limit = max(state.serviceVersion(outside: configuration), configuration.policy.applicationVersion)
        return .version(version, application: commonVersions(configuration, state).map { min($0.application, limit) })
    }

    /// The reason why a request must not lead to this configuration, which has a higher version than the current one. Nil
    /// if it may, or if the version stays the same.
    func refusalToRaise(
        _ configuration: ClusterConfiguration, to next: ClusterConfiguration, for request: ConfigurationRequest,
        _ state: borrowing NodeState
    ) -> RaftError? {
        let version = next.policy.version
        guard version > configuration.policy.version else { return nil }
        let isAsked = if case .version = request { true } else { false }
        guard isAsked || state.settings.raisesClusterVersion else {
            return RaftError(
                .invalidConfiguration,
                "this needs cluster version \(version), and the cluster is held at version \(configuration.policy.version); raise it first (raft cluster version \(version)). Then no older release can be started on its data"
            )
        }
        if let host = state.settings.environment.share?.host(below: version) {
            return RaftError(
                .invalidConfiguration,
                "this needs cluster version \(version), which host \(host) cannot read, or has not said that it can; all hosts must be updated, and must answer"
            )
        }
        guard (commonVersions(configuration, state)?.cluster ?? .first) < version else { return nil }
        let reasons = configuration.members.compactMap { member -> String? in
            guard member.id != state.me else { return nil }
            guard isInContact(member.id, state) else { return "node \(member.id) \(silence(of: member.id, state))" }
            let known = position(of: member.id).flatMap { progress[$0].facts.versions?.cluster } ?? .first
            return known < version ? "node \(member.id) can read version \(known)" : nil
        }
        return RaftError(
            .invalidConfiguration,
            "this needs cluster version \(version), which some members cannot read, or have not said that they can; all of them must be updated, and must answer: \(reasons.joined(separator: ", "))"
        )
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

extension NodeState {
    fileprivate func serviceVersion(outside group: ClusterConfiguration) -> UInt32 {
        settings.environment.share?.serviceVersion(outside: group) ?? .max
    }
}
