// Records in the configuration where the members are, and the timers that follow from the distances between them.

extension LeaderRules {
    /// Records the zones that members have named, the timers for the measured round trips, and the versions that every member
    /// supports. Called once per heartbeat.
    mutating func adaptToPlaces(_ state: inout NodeState, _ effects: inout Effects) {
        reportChangedZones(state, &effects)
        if state.settings.environment.share != nil { followChangedZones(&state, &effects) }
        guard let configuration = state.membership.current, transfer == nil, !state.isStopping, membershipWork.isIdle,
            state.commitIndex >= openingIndex, state.isConfigurationCommitted, !configuration.isJoint
        else { return }
        if let next = wakingCopies(in: configuration, state) { return enter(next, &state, &effects) }
        var policy = configuration.policy
        if state.settings.raisesClusterVersion { raiseVersions(&policy, configuration, state) }
        policy.timing = neededTiming(configuration, state)
        let members = configuration.members.map { member in
            var member = member
            if !member.isWitness, position(of: member.id).map({ progress[$0].isWitness }) == true {
                member.isWitness = true
            }
            member.zone = namedZone(of: member, state) ?? member.zone
            return member
        }
        func placing(_ members: [ClusterConfiguration.Member]) -> ClusterConfiguration? {
            guard policy != configuration.policy || members != configuration.members else { return nil }
            return MembershipChange.placing(members, policy, in: bound(configuration, state))
        }
        // A named zone may leave too few zones for the copies of each write. The timers need not wait for it.
        var placed = placing(members)
        if let next = placed, lostZones(from: configuration, to: next, isForced: false, state) != nil { placed = nil }
        guard let next = placed ?? placing(configuration.members) else { return }
        if policy.timing != configuration.policy.timing {
            state.settings.reached(.timersAdapted)
            leadership.timers.changed(from: configuration.policy.timing, to: policy.timing, now: state.now)
        }
        enter(next, &state, &effects)
    }

    /// See ``NodeState/namedZone``.
    private func namedZone(of member: ClusterConfiguration.Member, _ state: borrowing NodeState) -> String? {
        // Only an operator replaces the record of a single node, because a mistyped setting would pass for a further zone.
        guard member.zone == nil || state.settings.environment.share != nil else { return nil }
        guard member.id != state.me else { return state.namedZone }
        return position(of: member.id).flatMap { progress[$0].facts.zone }
    }

    // MARK: Members whose setting contradicts the record

    /// Logs each contradiction once.
    private mutating func reportChangedZones(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current else { return }
        let zones = DataCopies(configuration, progress, state).changedZones
        defer { reportedZones = zones }
        // The groups of a host correct their records themselves.
        guard state.settings.environment.share == nil else { return }
        for (id, setting) in zones.sorted(by: { $0.key < $1.key }) where reportedZones[id] != setting {
            effects.warn(MemberText.problem(of: id, recordedIn: configuration.zone(of: id) ?? "", setTo: setting))
        }
    }

    /// Records the new zones of hosts, whose setting is the operator's correction.
    private mutating func followChangedZones(_ state: inout NodeState, _ effects: inout Effects) {
        guard let configuration = state.membership.current, hasOpened, transfer == nil, !state.isStopping,
            membershipWork.stepDownDeadline == nil
        else { return }
        let zones = DataCopies(configuration, progress, state).changedZones
        guard !zones.isEmpty, case .next(let next) = MembershipChange.correcting(zones, in: configuration) else {
            return
        }
        enter(next, &state, &effects)
    }

    /// The result of a request that corrects the record of a member that counts for no zone; nil for any other request.
    ///
    /// It waits for no earlier commit, because that may need this member's zone. No vote changes, so every quorum stays the same.
    func correction(by request: ConfigurationRequest, _ state: borrowing NodeState) -> MembershipChange.Outcome? {
        guard case .zone(let id, let zone) = request, hasOpened, let configuration = state.membership.current else {
            return nil
        }
        let changed = DataCopies(configuration, progress, state).changedZones
        guard let setting = changed[id] else { return nil }
        let outcome = MembershipChange.correcting([id: zone ?? setting], in: configuration)
        if case .refused = outcome {
            // Swapped zones can only be corrected together. A setting that names a recorded zone is no typing error.
            let recorded = configuration.members.compactMap { configuration.zoneID(of: $0.id) }
            var zones = changed.filter { recorded.contains(ZoneID($0.value)) }
            zones[id] = zone ?? setting
            return MembershipChange.correcting(zones, in: configuration)
        }
        guard case .unchanged = outcome else { return outcome }
        let problem = MemberText.problem(of: id, recordedIn: configuration.zone(of: id) ?? "", setTo: setting)
        return .refused(RaftError(.invalidConfiguration, problem))
    }

    // MARK: Copies

    /// Answers the callers whose entries are on disk in enough zones.
    mutating func settleCopies(
        _ configuration: ClusterConfiguration, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard !copies.isEmpty else { return }
        let count = DataCopies(configuration, progress, state)
        let zones = max(count.zones { _ in true }.count, 1)
        copies.removeAll { wait in
            if wait.zones > zones {
                let error = RaftError(
                    .invalidConfiguration,
                    "the members with data are in \(zones) zone\(zones == 1 ? "" : "s"), so there cannot be copies in \(wait.zones); a member counts for none if its zone is not recorded, or its setting contradicts the record"
                )
                effects.add(.fail([wait.call], error))
                return true
            }
            guard count.inZones(wait.zones) >= wait.through else {
                return wait.call.isSettled
            }
            effects.add(.succeed(wait.call))
            return true
        }
    }

}
