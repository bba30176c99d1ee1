package import CRaftProtos
package import Raft

/// `raft.admin.v1.StatusRequest`, which has no fields.
package struct StatusRequest: Hashable, MappedMessage {
    package init() {}
    package static let format = MessageFormat(raft__admin__v1__status_request__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__StatusRequest, _ field: FieldMapper) {}
}

extension MemberStatus: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__status_response__init,
        Self(
            id: 0, cluster: "", role: "", term: 0, leader: nil, last: .zero, commit: 0, applied: 0, snapshot: 0,
            members: [], peers: [], stopReason: nil), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Admin__V1__StatusResponse, _ field: FieldMapper) {
        field(&id, &message.id)
        field(&cluster, &message.cluster)
        field(&role, &message.role)
        field(&term, &message.term)
        let address = field.value(leader?.clientAddress, &message.leader_address)
        leader = field.value(leader?.id, &message.leader_id).map { LeaderHint(id: $0, address: address) }
        field(&last.term, &message.last_term)
        field(&last.index, &message.last_index)
        field(&commit, &message.commit_index)
        field(&applied, &message.applied_index)
        field(&snapshot, &message.snapshot_index)
        field(&stopReason, &message.stop_reason)
        field(&logShortage, &message.log_shortage)
        field(&snapshotProblem, &message.snapshot_problem)
        field(&snapshotProgress, &message.snapshot_progress)
        field(&noLeaderReason, &message.no_leader_reason)
        field(&unavailableReason, &message.unavailable_reason)
        field(&configuration.term, &message.configuration_term)
        field(&configuration.index, &message.configuration_index)
        repairs = field.value(repairs.joined(separator: "\n"), &message.repairs).split(separator: "\n").map(String.init)
        let lines = field.value(handicaps.joined(separator: "\n"), &message.handicaps)
        handicaps = lines.split(separator: "\n").map(String.init)
        field(&isJoint, &message.is_joint)
        field(&isRemoved, &message.is_removed)
        let tolerance = field.clamped(failureTolerance ?? 0, &message.failure_tolerance)
        failureTolerance = field.value(failureTolerance != nil, &message.has_failure_tolerance) ? tolerance : nil
        let isTold = field.value(transfer?.isTold == true, &message.transfer_is_told)
        let lag: UInt64 = field.value(transfer?.lag ?? 0, &message.transfer_lag)
        transfer = field.value(transfer?.target, &message.transfer_target).map {
            Transfer(target: $0, isTold: isTold, lag: lag)
        }
        field.messages(&members, &message.members, &message.n_members)
        field.messages(&peers, &message.peers, &message.n_peers)
        var settings: PolicyMessage? = PolicyMessage(policy: policy, leaseWindow: leaseWindow)
        field.message(&settings, &message.policy)
        if let settings { (policy, leaseWindow) = (settings.policy, settings.leaseWindow) }
        supportedVersion.map(&message.supported_version, field)
        field(&release, &message.release)
        field(&holdsVersion, &message.holds_version)
        var program = programVersion ?? 0
        field(&program, &message.program_version)
        programVersion = field.value(programVersion != nil, &message.has_program_version) ? program : nil
        field.message(&activity, &message.activity)
        field.message(&backups, &message.backups)
        field.message(&copies, &message.copies)
        field.message(&safeguards, &message.safeguards)
        field.message(&certificates, &message.certificates)
        field.message(&application, &message.application)
        field.message(&links, &message.links)
        field(&comparedIndex, &message.compared_index)
        field(&writeStop, &message.write_stop)
        field(&overload, &message.overload)
        field(&isClosed, &message.is_closed)
        field(&differsOnPurpose, &message.differs_on_purpose)
        field.list(&differingMembers, &message.differing_members, &message.n_differing_members)
    }
}

extension MemberStatus.Member: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__member__init, Self(id: 0, address: "", isVoter: false))
    package mutating func map(_ message: inout Raft__Admin__V1__Member, _ field: FieldMapper) {
        let old = self
        let choice = field.value(preference.message.rawValue, &message.preference.rawValue)
        self = Self(
            id: field.value(id, &message.id), address: field.value(address, &message.address),
            isVoter: field.value(isVoter, &message.is_voter),
            incarnation: field.value(incarnation?.rawValue, &message.incarnation).map(Incarnation.init(rawValue:)),
            // A preference that only a newer version knows is shown as ordinary.
            preference: LeadershipPreference(message: .init(rawValue: choice)) ?? .ordinary,
            isPromotedWhenReady: field.value(isPromotedWhenReady, &message.promoted_when_ready))
        peerAddress = field.value(old.peerAddress, &message.peer_address)
        zone = field.value(old.zone, &message.zone)
        changedZone = field.value(old.changedZone, &message.changed_zone)
        isWitness = field.value(old.isWitness, &message.is_witness)
        isStandby = field.value(old.isStandby, &message.is_standby)
    }
}

extension MemberStatus.Peer: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__peer__init, Self(id: 0, matchIndex: 0, isReachable: false))
    package mutating func map(_ message: inout Raft__Admin__V1__Peer, _ field: FieldMapper) {
        let old = self
        let steady = field.milliseconds(steadyFor ?? .zero, &message.steady_for)
        self = Self(
            id: field.value(id, &message.id), matchIndex: field.value(matchIndex, &message.match_index),
            isReachable: field.value(isReachable, &message.reachable),
            heardBefore: field.milliseconds(heardBefore, &message.heard_before),
            steadyFor: field.value(steadyFor != nil, &message.is_steady) ? steady : nil)
        roundTrip = field.nanoseconds(old.roundTrip, &message.round_trip)
        failure = field.value(old.failure, &message.failure)
        incompatibility = field.value(old.incompatibility, &message.incompatibility)
        stall = field.value(old.stall, &message.stall)
    }
}

private struct PolicyMessage: MappedMessage {
    var policy = ClusterConfiguration.Policy()
    var leaseWindow: Duration?

    static let format = MessageFormat(raft__admin__v1__policy__init, Self())
    mutating func map(_ message: inout Raft__Admin__V1__Policy, _ field: FieldMapper) {
        let heartbeat = field.nanoseconds(policy.timing?.heartbeatInterval, &message.heartbeat_interval)
        let least = field.nanoseconds(policy.timing?.electionTimeout.lowerBound, &message.least_election_timeout)
        let greatest = field.nanoseconds(policy.timing?.electionTimeout.upperBound, &message.greatest_election_timeout)
        if let least, let greatest, least <= greatest {
            policy.timing = ClusterTiming(heartbeatInterval: heartbeat ?? .zero, electionTimeout: least...greatest)
        }
        field(&policy.preferredZone, &message.preferred_zone)
        policy.durableZones = max(field.clamped(policy.durableZones, &message.durable_zones), 1)
        let dormantZones = field.clamped(policy.dormantZones ?? 0, &message.dormant_zones)
        policy.dormantZones = dormantZones > 1 ? dormantZones : nil
        policy.version.map(&message.version, field)
        field(&policy.applicationVersion, &message.application_version)
        leaseWindow = field.nanoseconds(leaseWindow, &message.lease_window)
        if let delay = field.nanoseconds(policy.standbyDelay, &message.standby_delay) { policy.standbyDelay = delay }
        field(&policy.areStandbysPaused, &message.standbys_paused)
    }
}

extension ClusterVersion {
    fileprivate mutating func map(_ number: inout UInt32, _ field: FieldMapper) {
        self = max(ClusterVersion(rawValue: field.clamped(rawValue, &number)), .first)
    }
}

extension MemberLinks: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__links__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__Links, _ field: FieldMapper) {
        field.list(&reached, &message.reached, &message.n_reached)
        field.list(&unreached, &message.unreached, &message.n_unreached)
        field.list(&untested, &message.untested, &message.n_untested)
    }
}

extension CopyStatus: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__copies__init, Self(holders: [], usualCount: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__Copies, _ field: FieldMapper) {
        field.list(&holders, &message.holders, &message.n_holders)
        usualCount = field.clamped(usualCount, &message.usual_count)
        field.list(&absent, &message.absent, &message.n_absent)
        field.list(&catchingUp, &message.catching_up, &message.n_catching_up)
    }
}

extension Duration {
    /// The duration in whole milliseconds; 0 if it is negative.
    package var milliseconds: UInt64 {
        UInt64(clamping: attoseconds / 1_000_000_000_000_000)
    }
}
