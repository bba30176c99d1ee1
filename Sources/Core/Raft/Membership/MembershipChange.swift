/// A requested change of the membership.
public enum MembershipRequest: Hashable, Sendable {
    /// Adds a node as a learner: it receives the log and does not vote.
    ///
    /// `promotedWhenReady` says whether it gets a vote automatically once it is ready. If it is nil, the leader's
    /// ``Configuration/promotesLearners`` decides.
    case add(NodeID, address: String, promotedWhenReady: Bool? = nil)
    /// Gives a learner a vote.
    case promote(NodeID)
    /// Sets whether a learner gets a vote automatically, once it has caught up and is steady.
    case promoteWhenReady(NodeID, Bool)
    /// Sets whether a member should lead, may lead, or must not.
    case prefer(NodeID, LeadershipPreference)
    /// Takes away a voter's vote. The node stays as a learner.
    case demote(NodeID)
    /// Removes a member from the cluster.
    case remove(NodeID)
    /// Replaces all voters in one change. Nodes that lose their vote stay as learners if `keepingOthers` is true;
    /// otherwise they are removed.
    case replaceVoters([NodeID], keepingOthers: Bool)
    /// Changes the address of a member.
    case changeAddress(NodeID, to: String)
    /// Sets how long voters vote for nobody else after they have heard from a leader, so that it may serve reads by a
    /// lease. Nil ends leases (``ClusterConfiguration/leaseWindow``).
    case allowLeases(Duration?)
    /// Makes the current change of voters end with these voters. The old voters cancel the change.
    case redirect(to: [NodeID])
}

/// Computes the next configuration from the current one (§6; dissertation §4.3). These are pure functions; the leader
/// decides when to apply the result.
///
/// Every change of votes goes through a joint configuration: from [A] through [A, B] to [B]. A change that affects no
/// vote takes one step.
enum MembershipChange {
    enum Outcome {
        /// The configuration is already as requested.
        case unchanged
        case next(ClusterConfiguration)
        case refused(RaftError)
    }

    /// - Parameter unfitness: Returns the reason why a learner cannot get a vote at the moment, or nil if it can.
    static func outcome(
        of request: ConfigurationRequest, in configuration: ClusterConfiguration, unfitness: (NodeID) -> RaftError?
    ) -> Outcome {
        if case .membership(let request) = request {
            return outcome(of: request, in: configuration, unfitness: unfitness)
        }
        guard !configuration.isJoint else { return .refused(changeInProgress(configuration)) }
        var policy = configuration.policy
        switch request {
        case .membership: return .unchanged  // Handled above.
        case .add(let id, let address, let isPromoted, let zone):
            return adding(
                .init(id: id, address: address, isPromotedWhenReady: isPromoted ?? false, zone: zone), configuration)
        case .zone(let id, let zone): return changing(id, configuration) { $0.zone = zone }
        case .preferredZone(let zone):
            if let zone, !configuration.members.contains(where: { ZoneID.areSame($0.zone, zone) }) {
                let known =
                    configuration.zones.isEmpty
                    ? "no zones are recorded; name them with `raft member zone`"
                    : "the zones are \(configuration.zones.joined(separator: ", "))"
                return .refused(RaftError(.invalidConfiguration, "no member is in zone \(zone); \(known)"))
            }
            policy.preferredZone = zone
        case .durableZones(let count):
            policy.durableZones = count
            policy.dormantZones = nil
        case .standby(.mark(let id, let isOn)):
            guard !isOn || !configuration.isVoter(id) else {
                return .refused(
                    RaftError(.notALearner, "node \(id) votes, and only a learner can be a standby; demote it first"))
            }
            return changing(id, configuration) {
                $0.isStandby = isOn
                if isOn { $0.isPromotedWhenReady = false }
            }
        case .standby(.delay(let delay)): policy.standbyDelay = delay
        case .standby(.pause(let isOn)): policy.areStandbysPaused = isOn
        case .version(let version):
            guard version <= .newest else {
                return .refused(
                    RaftError(
                        .invalidConfiguration,
                        "this leader supports at most cluster version \(ClusterVersion.newest); upgrade all members first"
                    ))
            }
            policy.version = max(policy.version, version)
        case .programVersion(let version): policy.applicationVersion = max(policy.applicationVersion, version)
        }
        return policy == configuration.policy
            ? .unchanged : made(configuration.voterSets, configuration, policy: policy)
    }

    private static func changeInProgress(_ configuration: ClusterConfiguration) -> RaftError {
        RaftError(
            .changeInProgress,
            "the voters are changing from \(configuration.voterSets[0]) to \(configuration.voterSets[1]); wait until the change is complete, or redirect it"
        )
    }

    private static func outcome(
        of request: MembershipRequest, in configuration: ClusterConfiguration, unfitness: (NodeID) -> RaftError?
    ) -> Outcome {
        if case .redirect(let voters) = request {
            return redirection(of: configuration, to: voters, unfitness: unfitness)
        }
        guard !configuration.isJoint else { return .refused(changeInProgress(configuration)) }
        switch request {
        case .add(let id, let address, let isPromoted):
            return adding(.init(id: id, address: address, isPromotedWhenReady: isPromoted ?? false), configuration)
        case .promoteWhenReady(let id, let isPromoted):
            guard !configuration.isVoter(id) || !configuration.contains(id) else {
                return .refused(RaftError(.notALearner, "node \(id) is not a learner: it votes already"))
            }
            return changing(id, configuration) { $0.isPromotedWhenReady = isPromoted }
        case .prefer(let id, let preference): return changing(id, configuration) { $0.preference = preference }
        case .changeAddress(let id, let address): return changing(id, configuration) { $0.address = address }
        case .promote(let id):
            guard configuration.contains(id) else { return .refused(unknown(id, configuration)) }
            guard !configuration.isVoter(id) else {
                return .refused(RaftError(.notALearner, "node \(id) is not a learner: it votes already"))
            }
            return voting(configuration.voterSets[0] + [id], leaving: [], configuration, unfitness)
        case .demote(let id), .remove(let id):
            guard configuration.contains(id) else { return .refused(unknown(id, configuration)) }
            let isRemoval = if case .remove = request { true } else { false }
            if !configuration.isVoter(id) {
                guard isRemoval else { return .refused(RaftError(.notAVoter, "node \(id) is a learner already")) }
                return made(configuration.voterSets, configuration, without: [id])
            }
            return voting(
                configuration.voterSets[0].filter { $0 != id }, leaving: isRemoval ? [id] : [], configuration, unfitness
            )
        case .replaceVoters(let voters, let keepingOthers):
            let others = configuration.voterSets[0].filter { !voters.contains($0) }
            return voting(voters, leaving: keepingOthers ? [] : others, configuration, unfitness)
        case .allowLeases(let window):
            if window == configuration.leaseWindow { return .unchanged }
            return made(configuration.voterSets, configuration, leaseWindow: .some(window))
        case .redirect: return .unchanged  // Handled above.
        }
    }

    /// Returns the configuration that follows a committed joint one: with the new voters, or with those of `wish` if
    /// given.
    static func end(of joint: ClusterConfiguration, requestedVoters: [NodeID]?) -> ClusterConfiguration? {
        let (old, new) = (joint.voterSets[0], joint.voterSets[1])
        let requestedVoters = requestedVoters ?? new
        let made: Outcome
        switch requestedVoters {
        case new: made = Self.made([new], joint, without: joint.leaving)
        case old: made = Self.made([old], joint, without: [])
        default:
            made = Self.made(
                [new, requestedVoters], joint, without: joint.leaving.filter { !requestedVoters.contains($0) })
        }
        return next(made)
    }

    /// Returns the configuration that goes back to the old voters after a joint one, which may not be committed.
    /// Learners that were to be promoted automatically still are.
    ///
    /// - Parameter before: The configuration before the joint one, if it is still known.
    static func undoing(_ joint: ClusterConfiguration, before: ClusterConfiguration?) -> ClusterConfiguration? {
        let members = joint.members.map { member in
            var member = member
            member.isPromotedWhenReady = before?.member(member.id)?.isPromotedWhenReady ?? false
            return member
        }
        return next(made([joint.voterSets[0]], joint, members: members))
    }

    /// Returns the configuration with new addresses, or nil if nothing changes. Addresses of nodes that are not members
    /// are ignored.
    static func moving(
        _ addresses: [NodeID: String], in configuration: ClusterConfiguration
    ) -> ClusterConfiguration? {
        let members = configuration.members.map { member in
            var member = member
            member.address = addresses[member.id] ?? member.address
            return member
        }
        return members == configuration.members
            ? nil : next(made(configuration.voterSets, configuration, members: members))
    }

    /// Returns the configuration with the same members and votes, but other places; nil if it is not valid.
    static func placing(
        _ members: [ClusterConfiguration.Member], _ policy: ClusterConfiguration.Policy,
        in configuration: ClusterConfiguration
    ) -> ClusterConfiguration? {
        next(made(configuration.voterSets, configuration, members: members, policy: policy))
    }

    /// Returns the same configuration, joint or not, with at least these versions; nil if it has them already.
    ///
    /// - Parameter start: is recorded with it.
    static func raising(
        to versions: SupportedVersions, recording start: TermStart? = nil, in configuration: ClusterConfiguration
    ) -> ClusterConfiguration? {
        var policy = configuration.policy
        policy.raise(to: versions)
        if let start { policy.termStarts = (policy.termStarts + [start]).suffix(TermStart.maximumCount) }
        guard policy != configuration.policy else { return nil }
        return next(made(configuration.voterSets, configuration, leaving: configuration.leaving, policy: policy))
    }

    /// Returns the same configuration with copies in fewer zones, or nil if the count is invalid or not lower.
    static func loweringCopies(to count: Int, in configuration: ClusterConfiguration) -> ClusterConfiguration? {
        guard count < configuration.policy.durableZones else { return nil }
        var policy = configuration.policy
        policy.durableZones = count
        return next(made(configuration.voterSets, configuration, leaving: configuration.leaving, policy: policy))
    }

    /// The same configuration, joint or not, with other zones for some members.
    static func correcting(_ zones: [NodeID: String], in configuration: ClusterConfiguration) -> Outcome {
        let members = configuration.members.map { member in
            var member = member
            member.zone = zones[member.id] ?? member.zone
            return member
        }
        if members == configuration.members { return .unchanged }
        return made(configuration.voterSets, configuration, members: members, leaving: configuration.leaving)
    }

    private static func next(_ outcome: Outcome) -> ClusterConfiguration? {
        if case .next(let configuration) = outcome { configuration } else { nil }
    }

    // MARK: One request

    /// If the node is a member already, only a zone that is given is recorded.
    private static func adding(_ new: ClusterConfiguration.Member, _ configuration: ClusterConfiguration) -> Outcome {
        guard let known = configuration.member(new.id) else {
            return made(configuration.voterSets, configuration, members: configuration.members + [new])
        }
        guard known.address == new.address else {
            return .refused(
                RaftError(
                    .invalidConfiguration,
                    "node \(new.id) is a member already, at \(known.address); change its address instead"))
        }
        return changing(new.id, configuration) { $0.zone = new.zone ?? $0.zone }
    }

    /// Changes the attributes of one member. Nobody's vote changes.
    private static func changing(
        _ id: NodeID, _ configuration: ClusterConfiguration, _ change: (inout ClusterConfiguration.Member) -> Void
    ) -> Outcome {
        guard configuration.contains(id) else { return .refused(unknown(id, configuration)) }
        let members = configuration.members.map { member in
            var member = member
            if member.id == id { change(&member) }
            return member
        }
        if members == configuration.members { return .unchanged }
        return made(configuration.voterSets, configuration, members: members)
    }

    private static func voting(
        _ voters: [NodeID], leaving: [NodeID], _ configuration: ClusterConfiguration,
        _ unfitness: (NodeID) -> RaftError?
    ) -> Outcome {
        if let refusal = refusal(of: voters, configuration, unfitness) { return .refused(refusal) }
        let old = configuration.voterSets[0]
        if voters.sorted() == old { return .unchanged }
        return made([old, voters], configuration, leaving: leaving)
    }

    private static func redirection(
        of configuration: ClusterConfiguration, to voters: [NodeID], unfitness: (NodeID) -> RaftError?
    ) -> Outcome {
        guard configuration.isJoint else {
            return .refused(RaftError(.notInProgress, "no change of voters is under way; nothing can be redirected"))
        }
        if let refusal = refusal(of: voters, configuration, unfitness) { return .refused(refusal) }
        // The configuration is made when the joint one is committed. Here it is only checked that it will be valid.
        guard end(of: configuration, requestedVoters: voters.sorted()) != nil else {
            return .refused(RaftError(.invalidConfiguration, "voters \(voters) cannot follow \(configuration)"))
        }
        return .unchanged
    }

    private static func refusal(
        of voters: [NodeID], _ configuration: ClusterConfiguration, _ unfitness: (NodeID) -> RaftError?
    ) -> RaftError? {
        guard !voters.isEmpty else {
            return RaftError(
                .emptyMembership,
                "the cluster would have no voters; to shut it down, stop its nodes; to replace its last voter, promote another node first"
            )
        }
        for id in voters {
            guard configuration.contains(id) else { return unknown(id, configuration) }
            if !configuration.isVoter(id), let reason = unfitness(id) { return reason }
        }
        return nil
    }

    private static func unknown(_ id: NodeID, _ configuration: ClusterConfiguration) -> RaftError {
        let isGone = configuration.removed.contains { $0.id == id }
        return RaftError(
            .unknownNode,
            "node \(id) is not a member\(isGone ? ": it was removed" : ""); members are \(configuration.members.map(\.id))"
        )
    }

    // MARK: The next configuration

    static func made(
        _ sets: [[NodeID]], _ configuration: ClusterConfiguration, members: [ClusterConfiguration.Member]? = nil,
        leaving: [NodeID] = [], without gone: [NodeID] = [], leaseWindow: Duration?? = nil,
        policy: ClusterConfiguration.Policy? = nil, retiring: ClusterConfiguration.Removed? = nil
    ) -> Outcome {
        var earlier = configuration.records.filter { $0 != retiring } + (retiring.map { [$0] } ?? [])
        // A rejoin that is taken back leaves no mark.
        for id in sets[0] where sets.count == 1 && configuration.isRetired(id) {
            earlier.removeAll { $0.id == id && $0.incarnation == configuration.member(id)?.incarnation }
        }
        let removed =
            earlier
            + gone.map { .init(id: $0, incarnation: configuration.member($0)?.incarnation) }
        do {
            return .next(
                try ClusterConfiguration(
                    voterSets: sets,
                    members: (members ?? configuration.members).filter { !gone.contains($0.id) }.map { member in
                        var member = member
                        if sets.count == 1, sets[0].contains(member.id) { member.isStandby = false }
                        // A voter is not waiting for a promotion. If it loses its vote, the promotion must be requested
                        // again.
                        if sets.contains(where: { $0.contains(member.id) }) { member.isPromotedWhenReady = false }
                        return member
                    },
                    leaving: leaving,
                    removed: removed.limited(to: ClusterConfiguration.maximumRemovedCount),
                    leaseWindow: leaseWindow ?? configuration.leaseWindow,
                    policy: policy ?? configuration.policy))
        } catch {
            return .refused(error)
        }
    }

    // MARK: Repairs

    /// The next step from a member's old incarnation to its new one: a voter loses its vote, and a learner its binding.
    static func rejoining(_ id: NodeID, in configuration: ClusterConfiguration) -> Outcome {
        var members = configuration.members
        guard let at = members.firstIndex(where: { $0.id == id }) else { return .unchanged }
        // If the old incarnation was never bound, any that is not the new one serves.
        let old = ClusterConfiguration.Removed(
            id: id, incarnation: members[at].incarnation ?? Incarnation(rawValue: .max))
        let voters = configuration.voterSets[0]
        if voters.contains(id) {
            members[at].incarnation = old.incarnation
            return made([voters, voters.filter { $0 != id }], configuration, members: members, retiring: old)
        }
        members[at].incarnation = nil
        if configuration.isRetired(id), !members[at].isStandby { members[at].isPromotedWhenReady = true }
        return made([voters], configuration, members: members, retiring: old)
    }

    /// Gives a standby the vote of a failing member, which becomes a standby.
    static func replacing(_ id: NodeID, by standby: NodeID, in configuration: ClusterConfiguration) -> Outcome {
        var members = configuration.members
        guard let at = members.firstIndex(where: { $0.id == id }) else { return .unchanged }
        (members[at].isStandby, members[at].isPromotedWhenReady) = (true, false)
        let voters = configuration.voterSets[0]
        return made([voters, voters.filter { $0 != id } + [standby]], configuration, members: members)
    }
}

// The configurations by which a member rejoins, and a standby replaces a voter.
// See `docs/internals/safety/membership.md`.

extension ClusterConfiguration {
    /// Whether a member is still bound to an incarnation that is listed as removed. That tells later leaders that it has lost
    /// its vote only in order to rejoin, in a form that every release keeps.
    func isRetired(_ id: NodeID) -> Bool {
        guard !removed.isEmpty, let bound = member(id)?.incarnation else { return false }
        return removed.contains(Removed(id: id, incarnation: bound))
    }

    /// Whether a member has lost its vote in order to rejoin, and does not have it back yet.
    package func awaitsVote(_ member: Member) -> Bool {
        !member.isStandby && !isVoter(member.id) && (isRetired(member.id) || isReturning(member))
    }

    /// Whether a learner has been a member before, and waits for a vote.
    func isReturning(_ member: Member) -> Bool {
        member.isPromotedWhenReady && removed.contains { $0.id == member.id }
    }
}
