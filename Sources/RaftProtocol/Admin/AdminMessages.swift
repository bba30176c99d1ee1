internal import CProtobufC
internal import CRaftProtos
internal import Raft
package import RaftTransport

/// `raft.admin.v1.StatusRequest`, which has no fields.
package struct StatusRequest: Hashable, Sendable {
    package init() {}
    package func encoded() -> [UInt8] { [] }
    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__admin__v1__status_request__unpack) { _ in
            StatusRequest()
        }
    }
}

extension MemberStatus {
    package func encoded() -> [UInt8] { nodeFields() + (application?.statusField ?? []) }

    private func nodeFields() -> [UInt8] {
        let addresses = members.reduce(0) { sum, member in
            [member.address, member.peerAddress, member.zone].reduce(sum + 192) { $0 + ($1?.utf8.count ?? 0) }
        }
        let repairLines = repairs.joined(separator: "\n")
        let reasons =
            [release, stopReason, logShortage, noLeaderReason, unavailableReason, backups?.problem]
            + peers.map(\.failure)
            + peers.map(\.incompatibility) + peers.map(\.stall)
        let texts = reasons.reduce(certificates?.byteCount ?? 0) { $0 + ($1?.utf8.count ?? 0) }
        let users = activity?.encodedPermissions.count ?? 0
        let arena = MessageArena(
            budget: users + addresses + peers.count * 160 + 16_384 + texts + repairLines.utf8.count)
        var message = Raft__Admin__V1__StatusResponse()
        raft__admin__v1__status_response__init(&message)
        message.id = id.rawValue
        message.cluster = arena.string(cluster)
        message.role = arena.string(role)
        message.term = term.rawValue
        message.leader_id = leader?.id.rawValue ?? 0
        message.leader_address = arena.string(leader?.clientAddress ?? "")
        message.last_term = last.term.rawValue
        message.last_index = last.index.rawValue
        message.commit_index = commit.rawValue
        message.applied_index = applied.rawValue
        message.snapshot_index = snapshot.rawValue
        message.stop_reason = arena.string(stopReason ?? "")
        message.log_shortage = arena.string(logShortage ?? "")
        message.no_leader_reason = arena.string(noLeaderReason ?? "")
        message.unavailable_reason = arena.string(unavailableReason ?? "")
        message.configuration_term = configuration.term.rawValue
        message.configuration_index = configuration.index.rawValue
        message.repairs = arena.string(repairLines)
        message.is_joint = isJoint ? 1 : 0
        message.is_removed = isRemoved ? 1 : 0
        message.failure_tolerance = Int32(clamping: failureTolerance ?? 0)
        message.has_failure_tolerance = failureTolerance == nil ? 0 : 1
        message.transfer_target = transfer?.target.rawValue ?? 0
        message.transfer_is_told = transfer?.isTold == true ? 1 : 0
        message.transfer_lag = transfer?.lag ?? 0
        message.n_members = members.count
        message.members = arena.repeated(
            members.map { member in
                var field = Raft__Admin__V1__Member()
                raft__admin__v1__member__init(&field)
                field.id = member.id.rawValue
                field.address = arena.string(member.address)
                field.peer_address = arena.string(member.peerAddress ?? "")
                field.is_voter = member.isVoter ? 1 : 0
                field.incarnation = member.incarnation?.rawValue ?? 0
                field.preference = member.preference.message
                field.promoted_when_ready = member.isPromotedWhenReady ? 1 : 0
                field.zone = arena.string(member.zone ?? "")
                field.is_witness = member.isWitness ? 1 : 0
                field.is_standby = member.isStandby ? 1 : 0
                return field
            })
        message.n_peers = peers.count
        message.peers = arena.repeated(
            peers.map { peer in
                var field = Raft__Admin__V1__Peer()
                raft__admin__v1__peer__init(&field)
                field.id = peer.id.rawValue
                field.match_index = peer.matchIndex.rawValue
                field.reachable = peer.isReachable ? 1 : 0
                field.heard_before = peer.heardBefore.milliseconds
                field.is_steady = peer.steadyFor == nil ? 0 : 1
                field.steady_for = (peer.steadyFor ?? .zero).milliseconds
                field.failure = arena.string(peer.failure ?? "")
                field.incompatibility = arena.string(peer.incompatibility ?? "")
                field.stall = arena.string(peer.stall ?? "")
                field.round_trip = peer.roundTrip.map(wireNanoseconds) ?? 0
                return field
            })
        var policy = Raft__Admin__V1__Policy()
        raft__admin__v1__policy__init(&policy)
        policy.heartbeat_interval = self.policy.timing.map { wireNanoseconds($0.heartbeatInterval) } ?? 0
        policy.least_election_timeout = self.policy.timing.map { wireNanoseconds($0.electionTimeout.lowerBound) } ?? 0
        policy.greatest_election_timeout =
            self.policy.timing.map { wireNanoseconds($0.electionTimeout.upperBound) } ?? 0
        policy.preferred_zone = arena.string(self.policy.preferredZone ?? "")
        policy.durable_zones = UInt32(clamping: self.policy.durableZones)
        policy.version = UInt32(self.policy.version.rawValue)
        policy.application_version = self.policy.applicationVersion
        policy.lease_window = leaseWindow.map(wireNanoseconds) ?? 0
        policy.standby_delay = wireNanoseconds(self.policy.standbyDelay)
        policy.standbys_paused = self.policy.areStandbysPaused ? 1 : 0
        message.policy = arena.one(policy)
        message.supported_version = UInt32(supportedVersion.rawValue)
        message.release = arena.string(release ?? "")
        message.holds_version = holdsVersion ? 1 : 0
        message.activity = activity.map { arena.one($0.message(arena)) }
        message.backups = backups.map { arena.one($0.message(arena)) }
        message.copies = copies.map { arena.one($0.message(arena)) }
        message.compared_index = comparedIndex.rawValue
        var differing = differingMembers.map(\.rawValue)
        return differing.withUnsafeMutableBufferPointer { differing in
            message.n_differing_members = differing.count
            message.differing_members = differing.baseAddress
            guard var field = certificates?.message(arena) else { return ProtobufCodec.encode(message) }
            return withUnsafeMutablePointer(to: &field) {
                (pointer: UnsafeMutablePointer<Raft__Admin__V1__Certificates>) in
                message.certificates = pointer
                return ProtobufCodec.encode(message)
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, unpack: raft__admin__v1__status_response__unpack) { pointer in
            let message = pointer.pointee
            let address = ProtobufCodec.string(message.leader_address)
            var status = MemberStatus(
                id: NodeID(message.id), cluster: ProtobufCodec.string(message.cluster),
                role: ProtobufCodec.string(message.role),
                term: Term(message.term),
                leader: message.leader_id == 0
                    ? nil : LeaderHint(id: NodeID(message.leader_id), address: address.isEmpty ? nil : address),
                last: LogID(term: Term(message.last_term), index: LogIndex(message.last_index)),
                commit: LogIndex(message.commit_index), applied: LogIndex(message.applied_index),
                snapshot: LogIndex(message.snapshot_index),
                members: UnsafeBufferPointer(start: message.members, count: message.n_members).compactMap { field in
                    field.map {
                        var member = Member(
                            id: NodeID($0.pointee.id), address: ProtobufCodec.string($0.pointee.address),
                            isVoter: $0.pointee.is_voter != 0,
                            incarnation: $0.pointee.incarnation == 0
                                ? nil : Incarnation(rawValue: $0.pointee.incarnation),
                            // A preference that only a newer version knows is shown as ordinary.
                            preference: LeadershipPreference(message: $0.pointee.preference) ?? .ordinary,
                            isPromotedWhenReady: $0.pointee.promoted_when_ready != 0)
                        member.peerAddress = ProtobufCodec.text($0.pointee.peer_address)
                        member.zone = ProtobufCodec.text($0.pointee.zone)
                        member.isWitness = $0.pointee.is_witness != 0
                        member.isStandby = $0.pointee.is_standby != 0
                        return member
                    }
                },
                configuration: LogID(
                    term: Term(message.configuration_term), index: LogIndex(message.configuration_index)),
                isJoint: message.is_joint != 0, isRemoved: message.is_removed != 0,
                peers: UnsafeBufferPointer(start: message.peers, count: message.n_peers).compactMap { field in
                    field.map {
                        var peer = Peer(
                            id: NodeID($0.pointee.id), matchIndex: LogIndex($0.pointee.match_index),
                            isReachable: $0.pointee.reachable != 0,
                            heardBefore: .milliseconds($0.pointee.heard_before),
                            steadyFor: $0.pointee.is_steady == 0 ? nil : .milliseconds($0.pointee.steady_for))
                        peer.failure = ProtobufCodec.text($0.pointee.failure)
                        peer.incompatibility = ProtobufCodec.text($0.pointee.incompatibility)
                        peer.stall = ProtobufCodec.text($0.pointee.stall)
                        if $0.pointee.round_trip > 0 {
                            peer.roundTrip = duration(wireNanoseconds: $0.pointee.round_trip)
                        }
                        return peer
                    }
                },
                failureTolerance: message.has_failure_tolerance == 0 ? nil : Int(message.failure_tolerance),
                transfer: message.transfer_target == 0
                    ? nil
                    : Transfer(
                        target: NodeID(message.transfer_target), isTold: message.transfer_is_told != 0,
                        lag: message.transfer_lag),
                logShortage: ProtobufCodec.text(message.log_shortage),
                stopReason: ProtobufCodec.text(message.stop_reason),
                certificates: message.certificates.map { Certificates($0.pointee) })
            status.noLeaderReason = ProtobufCodec.text(message.no_leader_reason)
            status.repairs = ProtobufCodec.string(message.repairs).split(separator: "\n").map(String.init)
            status.unavailableReason = ProtobufCodec.text(message.unavailable_reason)
            if let policy = message.policy?.pointee {
                status.policy = Self.policy(policy)
                status.leaseWindow = policy.lease_window > 0 ? duration(wireNanoseconds: policy.lease_window) : nil
            }
            status.supportedVersion = max(ClusterVersion(rawValue: UInt16(clamping: message.supported_version)), .first)
            status.release = ProtobufCodec.text(message.release)
            status.holdsVersion = message.holds_version != 0
            status.application = message.application.map { ApplicationStatus($0.pointee) }
            status.activity = message.activity.map { Activity($0.pointee) }
            status.backups = message.backups.map { Backups($0.pointee) }
            status.copies = message.copies.map { CopyStatus($0.pointee) }
            status.comparedIndex = LogIndex(message.compared_index)
            status.differingMembers = UnsafeBufferPointer(
                start: message.differing_members, count: message.n_differing_members
            ).map { NodeID($0) }
            return status
        }
    }
}

extension MemberStatus {
    private static func policy(_ message: Raft__Admin__V1__Policy) -> ClusterConfiguration.Policy {
        var policy = ClusterConfiguration.Policy(
            preferredZone: ProtobufCodec.text(message.preferred_zone), durableZones: max(Int(message.durable_zones), 1),
            version: max(ClusterVersion(rawValue: UInt16(clamping: message.version)), .first),
            applicationVersion: message.application_version)
        if message.least_election_timeout > 0, message.least_election_timeout <= message.greatest_election_timeout {
            policy.timing = ClusterTiming(
                heartbeatInterval: duration(wireNanoseconds: message.heartbeat_interval),
                electionTimeout: duration(
                    wireNanoseconds: message.least_election_timeout)...duration(
                        wireNanoseconds: message.greatest_election_timeout))
        }
        if message.standby_delay > 0 { policy.standbyDelay = duration(wireNanoseconds: message.standby_delay) }
        policy.areStandbysPaused = message.standbys_paused != 0
        return policy
    }
}

extension CopyStatus {
    fileprivate func message(_ arena: borrowing MessageArena) -> Raft__Admin__V1__Copies {
        var field = Raft__Admin__V1__Copies()
        raft__admin__v1__copies__init(&field)
        field.usual_count = UInt32(clamping: usualCount)
        (field.holders, field.n_holders) = (arena.numbers(holders.map(\.rawValue)), holders.count)
        (field.absent, field.n_absent) = (arena.numbers(absent.map(\.rawValue)), absent.count)
        (field.catching_up, field.n_catching_up) = (arena.numbers(catchingUp.map(\.rawValue)), catchingUp.count)
        return field
    }

    fileprivate init(_ field: Raft__Admin__V1__Copies) {
        func ids(_ start: UnsafeMutablePointer<UInt64>?, _ count: Int) -> [NodeID] {
            UnsafeBufferPointer(start: start, count: count).map { NodeID($0) }
        }
        self.init(
            holders: ids(field.holders, field.n_holders), usualCount: Int(field.usual_count),
            absent: ids(field.absent, field.n_absent), catchingUp: ids(field.catching_up, field.n_catching_up))
    }
}

extension ProtobufCodec {
    /// A field that is empty when there is nothing to say.
    static func text(_ field: UnsafeMutablePointer<CChar>?) -> String? {
        let text = string(field)
        return text.isEmpty ? nil : text
    }
}

extension Duration {
    /// The duration in whole milliseconds; 0 if it is negative.
    package var milliseconds: UInt64 {
        UInt64(clamping: components.seconds) * 1000 + UInt64(clamping: components.attoseconds / 1_000_000_000_000_000)
    }
}
