internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

/// `raft.admin.v1.ChangeMembershipRequest`.
package struct ChangeMembershipRequest: Hashable, Sendable {
    package var request: ConfigurationRequest
    /// For an added learner: whether to answer only once it has caught up.
    package var waiting: Bool
    /// Makes the change only if the members are still those of this entry.
    package var seen: LogID?
    /// Whether to make the change even if no majority of the new voters answers.
    package var forced: Bool

    package init(
        _ request: ConfigurationRequest, waiting: Bool = false, forced: Bool = false,
        ifUnchangedSince seen: LogID? = nil
    ) {
        self.request = request
        self.waiting = waiting
        self.forced = forced
        self.seen = seen
    }

    package func encoded() -> [UInt8] {
        let arena = MessageArena(budget: .max)
        var message = emptyMessage(raft__admin__v1__change_membership_request__init)
        message.seen_term = seen?.term.rawValue ?? 0
        message.seen_index = seen?.index.rawValue ?? 0
        message.force = forced ? 1 : 0
        switch request {
        case .membership(let request): Self.set(request, waiting: waiting, &message, arena)
        case .add(let id, let address, let isPromoted, let zone):
            Self.set(
                .add(id, address: address, promotedWhenReady: isPromoted), waiting: waiting, zone: zone,
                &message, arena)
        case .zone(let id, let zone):
            var field = emptyMessage(raft__admin__v1__place_member__init)
            field.id = id.rawValue
            field.zone = arena.string(zone ?? "")
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PLACE
            message.place = arena.one(field)
        case .preferredZone(let zone):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PREFERRED_ZONE
            message.preferred_zone = arena.string(zone ?? "")
        case .durableZones(let count):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_DURABLE_ZONES
            message.durable_zones = UInt32(clamping: count)
        case .standby(.mark(let id, true)):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_MARK_STANDBY
            message.mark_standby = id.rawValue
        case .standby(.mark(let id, false)):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_UNMARK_STANDBY
            message.unmark_standby = id.rawValue
        case .standby(.delay(let delay)):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_STANDBY_DELAY
            message.standby_delay = wireNanoseconds(delay)
        case .standby(.pause(let isOn)):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PAUSE_STANDBYS
            message.pause_standbys = isOn ? 1 : 0
        case .version(let version):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_VERSION
            message.version = UInt32(version.rawValue)
        case .programVersion(let version):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_VERSION
            message.version = UInt32(ClusterVersion.lowest.rawValue)
            message.program_version = version
        }
        return withExtendedLifetime(arena) { ProtobufCodec.encode(message) }
    }

    private static func set(
        _ request: MembershipRequest, waiting: Bool, zone: String? = nil,
        _ message: inout Raft__Admin__V1__ChangeMembershipRequest, _ arena: borrowing MessageArena
    ) {
        switch request {
        case .promoteWhenReady(let id, let isWanted):
            var field = emptyMessage(raft__admin__v1__promote_when_ready__init)
            field.id = id.rawValue
            field.wanted = isWanted ? 1 : 0
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PROMOTE_WHEN_READY
            message.promote_when_ready = arena.one(field)
        case .prefer(let id, let preference):
            var field = emptyMessage(raft__admin__v1__prefer__init)
            field.id = id.rawValue
            field.preference = preference.message
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PREFER
            message.prefer = arena.one(field)
        case .add(let id, let address, let isPromoted):
            var field = emptyMessage(raft__admin__v1__add_member__init)
            field.zone = arena.string(zone ?? "")
            field.id = id.rawValue
            field.address = arena.string(address)
            field.wait = waiting ? 1 : 0
            field.promoted_when_ready = isPromoted == true ? 1 : 0
            field.has_promotion = isPromoted == nil ? 0 : 1
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_ADD
            message.add = arena.one(field)
        case .promote(let id):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PROMOTE
            message.promote = id.rawValue
        case .demote(let id):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_DEMOTE
            message.demote = id.rawValue
        case .remove(let id):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REMOVE
            message.remove = id.rawValue
        case .replaceVoters(let voters, let keepingOthers):
            var field = emptyMessage(raft__admin__v1__replace_voters__init)
            field.keep_others = keepingOthers ? 1 : 0
            (field.voters, field.n_voters) = (arena.list(voters.map(\.rawValue)), voters.count)
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REPLACE
            message.replace = arena.one(field)
        case .changeAddress(let id, let address):
            var field = emptyMessage(raft__admin__v1__move_member__init)
            field.id = id.rawValue
            field.address = arena.string(address)
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_MOVE
            message.move = arena.one(field)
        case .allowLeases(let window):
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_LEASE_WINDOW
            message.lease_window = window.map(wireNanoseconds) ?? 0
        case .redirect(let voters):
            var field = emptyMessage(raft__admin__v1__voter_list__init)
            (field.voters, field.n_voters) = (arena.list(voters.map(\.rawValue)), voters.count)
            message.change_case = RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REDIRECT
            message.redirect = arena.one(field)
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: 65_536, unpack: raft__admin__v1__change_membership_request__unpack
        ) { pointer throws(RPCStatus) in
            let message = pointer.pointee
            func ids(_ start: UnsafePointer<UInt64>?, _ count: Int) -> [NodeID] {
                UnsafeBufferPointer(start: start, count: count).map { NodeID($0) }
            }
            var waiting = false
            let request: ConfigurationRequest
            switch message.change_case {
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_ADD:
                let field = message.add.pointee
                waiting = field.wait != 0
                let (id, address) = (NodeID(field.id), ProtobufCodec.string(field.address))
                let isPromoted = field.has_promotion == 0 ? nil : field.promoted_when_ready != 0
                let zone = ProtobufCodec.string(field.zone)
                request =
                    zone.isEmpty
                    ? .membership(.add(id, address: address, promotedWhenReady: isPromoted))
                    : .add(id, address: address, promotedWhenReady: isPromoted, zone: zone)
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PROMOTE_WHEN_READY:
                let field = message.promote_when_ready.pointee
                request = .membership(.promoteWhenReady(NodeID(field.id), field.wanted != 0))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PREFER:
                let field = message.prefer.pointee
                guard let preference = LeadershipPreference(message: field.preference) else {
                    throw RPCStatus(
                        .invalidArgument,
                        "this node does not support preference \(field.preference.rawValue); update it")
                }
                request = .membership(.prefer(NodeID(field.id), preference))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PROMOTE:
                request = .membership(.promote(NodeID(message.promote)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_DEMOTE:
                request = .membership(.demote(NodeID(message.demote)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REMOVE:
                request = .membership(.remove(NodeID(message.remove)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REPLACE:
                let field = message.replace.pointee
                request = .membership(
                    .replaceVoters(ids(field.voters, field.n_voters), keepingOthers: field.keep_others != 0))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_MOVE:
                request = .membership(
                    .changeAddress(
                        NodeID(message.move.pointee.id), to: ProtobufCodec.string(message.move.pointee.address)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_LEASE_WINDOW:
                request = .membership(
                    .allowLeases(
                        message.lease_window == 0 ? nil : duration(wireNanoseconds: message.lease_window)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_REDIRECT:
                let field = message.redirect.pointee
                request = .membership(.redirect(to: ids(field.voters, field.n_voters)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PLACE:
                let zone = ProtobufCodec.string(message.place.pointee.zone)
                request = .zone(NodeID(message.place.pointee.id), zone.isEmpty ? nil : zone)
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PREFERRED_ZONE:
                let zone = ProtobufCodec.string(message.preferred_zone)
                request = .preferredZone(zone.isEmpty ? nil : zone)
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_DURABLE_ZONES:
                request = .durableZones(Int(message.durable_zones))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_VERSION where message.program_version > 0:
                request = .programVersion(message.program_version)
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_VERSION:
                request = .version(ClusterVersion(rawValue: UInt16(clamping: message.version)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_MARK_STANDBY:
                request = .standby(.mark(NodeID(message.mark_standby), true))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_UNMARK_STANDBY:
                request = .standby(.mark(NodeID(message.unmark_standby), false))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_STANDBY_DELAY:
                request = .standby(.delay(duration(wireNanoseconds: message.standby_delay)))
            case RAFT__ADMIN__V1__CHANGE_MEMBERSHIP_REQUEST__CHANGE_PAUSE_STANDBYS:
                request = .standby(.pause(message.pause_standbys != 0))
            default: throw RPCStatus(.invalidArgument, "the request contains no change that this node supports")
            }
            return ChangeMembershipRequest(
                request, waiting: waiting, forced: message.force != 0,
                ifUnchangedSince: message.seen_index == 0
                    ? nil : LogID(term: Term(message.seen_term), index: LogIndex(message.seen_index)))
        }
    }
}

/// Converts a duration to nanoseconds for a message. The result is at least 1, since 0 means nil on the wire.
func wireNanoseconds(_ duration: Duration) -> UInt64 {
    max(UInt64(clamping: duration.attoseconds / 1_000_000_000), 1)
}

func duration(wireNanoseconds: UInt64) -> Duration { .nanoseconds(Int64(clamping: wireNanoseconds)) }
