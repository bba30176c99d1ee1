// Records in the configuration where the members are, and the timers that follow from the distances between them.

extension LeaderRules {
    /// Records the zones that members have named, the timers for the measured round trips, and the versions that every member
    /// supports. Called once per heartbeat.
    mutating func adaptToPlaces(_ state: inout NodeState, _ effects: inout Effects) {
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

    /// See ``NodeState/unrecordedZone``.
    private func namedZone(of member: ClusterConfiguration.Member, _ state: borrowing NodeState) -> String? {
        guard member.id != state.me else { return state.unrecordedZone }
        // A single node that is behind may not know of a correction yet.
        guard member.zone == nil || state.settings.environment.share != nil else { return nil }
        return position(of: member.id).flatMap { progress[$0].facts.zone }
    }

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
                    "the members with data are in \(zones) zone\(zones == 1 ? "" : "s"), so there cannot be copies in \(wait.zones); a member without a recorded zone counts for none"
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
