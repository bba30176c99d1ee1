internal import CProtobufC
package import CRaftProtos
package import Raft
package import RaftTransport

// The messages for hosts of many groups in Protos/admin.proto.

package struct InGroupRequest: Hashable, Sendable {
    package var group: String
    package var method: UInt32
    package var request: [UInt8]
    /// That of the calling host.
    package var generation: UInt64 = 0
    /// The address of a leader that the client cannot reach; empty if there is none.
    package var unreachedAddress = ""
    /// Only in a relayed call: the URI of the first caller, and how many hosts have passed the call on.
    package var caller = ""
    package var relayCount: UInt32 = 0
    /// Only in a relayed call: the encoded `CallerOrigin` of the first caller.
    package var callerOrigin: [UInt8] = []

    package init(group: String, method: UInt32, request: [UInt8]) {
        (self.group, self.method, self.request) = (group, method, request)
    }

    package func encoded() -> [UInt8] {
        var message = Raft__Admin__V1__InGroupRequest()
        raft__admin__v1__in_group_request__init(&message)
        (message.method, message.generation) = (method, generation)
        message.relay_count = relayCount
        return group.withCString { group in
            ProtobufCodec.lending(request) { request in
                (message.group, message.request) = (UnsafeMutablePointer(mutating: group), request)
                return unreachedAddress.withCString { address in
                    caller.withCString { caller in
                        message.unreached_address = UnsafeMutablePointer(mutating: address)
                        message.caller = UnsafeMutablePointer(mutating: caller)
                        return ProtobufCodec.lending(callerOrigin) { origin in
                            message.caller_origin = origin
                            return ProtobufCodec.encode(message)
                        }
                    }
                }
            }
        }
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__in_group_request__unpack
        ) { message in
            var decoded = InGroupRequest(
                group: ProtobufCodec.string(message.pointee.group), method: message.pointee.method,
                request: ProtobufCodec.bytes(message.pointee.request))
            decoded.generation = message.pointee.generation
            decoded.unreachedAddress = ProtobufCodec.string(message.pointee.unreached_address)
            decoded.caller = ProtobufCodec.string(message.pointee.caller)
            decoded.callerOrigin = ProtobufCodec.bytes(message.pointee.caller_origin)
            decoded.relayCount = message.pointee.relay_count
            return decoded
        }
    }

    /// Sets ``generation`` in an encoded request. Protobuf merges messages that follow each other.
    package static func adding(generation: UInt64, to request: [UInt8]) -> [UInt8] {
        guard generation != 0 else { return request }
        var addition = InGroupRequest(group: "", method: 0, request: [])
        addition.generation = generation
        return request + addition.encoded()
    }
}

package struct ListGroupsRequest: Hashable, MappedMessage {
    package var after: String
    package init(after: String = "") { self.after = after }

    /// No name comes after this one.
    package static let afterAll = "\u{7F}"

    package static let format = MessageFormat(raft__admin__v1__list_groups_request__init, Self(), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Admin__V1__ListGroupsRequest, _ field: FieldMapper) {
        field(&after, &message.after)
    }
}

/// The replicas on one host.
package struct GroupList: Hashable, MappedMessage {
    package struct Replica: Hashable, Sendable {
        package var group: String
        package var role = NodeRole.stopped.rawValue
        package var term: UInt64 = 0
        package var leader: NodeID?
        package var applied: UInt64 = 0
        package var voters: [NodeID] = []
        package var learners: [NodeID] = []
        package var isResting = false
        package var problem: String?
        /// See ``Hello/bootstrap``; 0 for an empty replica.
        package var generation: UInt64 = 0
        /// The source of an unfinished move to this host.
        package var movingFrom: NodeID?
        /// Whether it does not hold all its data and its vote yet.
        package var isLacking = false
        /// Whether it serves despite its ``problem``, as with a hold or a failed snapshot.
        package var onlyHolds = false
        /// Whether it waits before an entry, or cannot start, because its program has trapped.
        package var isTrapped = false
        package var durableZones: UInt64 = 0
        /// The zone that its group records for it.
        package var recordedZone: String?
        /// Whether its newest configuration has two sets of voters, which ``voters`` lists together.
        package var isJoint = false
        /// That of its group. 0 while it does not know that.
        package var clusterVersion: UInt64 = 0
        /// See ``NodeStatus/currentWriteStop``.
        package var writeStop: String?
        /// See ``NodeStatus/closure``.
        package var closure: String?
        package var differsOnPurpose = false

        package init(of group: String) { self.group = group }
    }

    package var host: NodeID
    package var isDraining = false
    package var replicas: [Replica] = []
    package var hasMore = false
    package var addresses: [String] = []
    /// The hosts that do not answer this one.
    package var unreachableHosts: [NodeID] = []
    /// Why the host makes no progress.
    package var problem: String?
    /// The folder and the reason of each replica that was set aside.
    package var setAside: [String] = []
    /// Nil if the host makes no regular backups.
    package var backups: MemberStatus.Backups?
    package var zone: String?
    /// Whether its groups move by themselves.
    package var placesGroups = false
    package var isRetired = false
    /// The hosts that it knows, itself among them. Empty while it starts.
    package var knownHosts: [NodeID] = []
    /// The number of groups of a service of actors; 0 for other programs.
    package var fixedGroupCount: UInt64 = 0
    package var safeguards: Safeguards?
    package var certificates: MemberStatus.Certificates?

    package init(host: NodeID) { self.host = host }

    package static let format = MessageFormat(
        raft__admin__v1__list_groups_response__init, Self(host: 0), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__ListGroupsResponse, _ field: FieldMapper) {
        field(&host, &message.host)
        field(&isDraining, &message.is_draining)
        field.messages(&replicas, &message.replicas, &message.n_replicas)
        field(&hasMore, &message.has_more)
        addresses.removeAll(where: \.isEmpty)
        field.list(&addresses, &message.addresses, &message.n_addresses)
        field.list(&unreachableHosts, &message.unreachable_hosts, &message.n_unreachable_hosts)
        field(&problem, &message.problem)
        field.list(&setAside, &message.set_aside, &message.n_set_aside)
        field.message(&backups, &message.backups)
        field(&zone, &message.zone)
        field(&placesGroups, &message.places_groups)
        field(&isRetired, &message.is_retired)
        field.list(&knownHosts, &message.known_hosts, &message.n_known_hosts)
        field(&fixedGroupCount, &message.fixed_group_count)
        field.message(&safeguards, &message.safeguards)
        field.message(&certificates, &message.certificates)
    }
}

package struct BackUpResponse: Hashable, MappedMessage {
    package var path: String
    package init(path: String) { self.path = path }

    package static let format = MessageFormat(raft__admin__v1__back_up_response__init, Self(path: ""), budget: 16_384)
    package mutating func map(_ message: inout Raft__Admin__V1__BackUpResponse, _ field: FieldMapper) {
        field(&path, &message.path)
    }
}

/// A step in the life of a group, or of the host that is asked. Each can be repeated.
package enum GroupChange: Hashable, Sendable {
    case create(String, on: [NodeID])
    case move(String, from: NodeID, to: NodeID)
    case delete(String, force: Bool)
    case drain(Bool)
    case recover(String, acceptsLoss: Bool = false)
    case discard(String)
    case forget(NodeID)
    case retire(NodeID)

    package func encoded() -> [UInt8] {
        let (kind, group, hosts): (UInt64, String, [NodeID]) =
            switch self {
            case .create(let group, let hosts): (1, group, hosts)
            case .move(let group, let source, let target): (2, group, [source, target])
            case .delete(let group, let force): (force ? 4 : 3, group, [])
            case .drain(let isWanted): (isWanted ? 5 : 6, "", [])
            case .recover(let group, let acceptsLoss): (acceptsLoss ? 11 : 7, group, [])
            case .discard(let group): (8, group, [])
            case .forget(let host): (9, "", [host])
            case .retire(let host): (10, "", [host])
            }
        var writer = WireWriter()
        writer.put(1, kind)
        writer.put(2, group)
        writer.put(packed: 3, hosts)
        return writer.bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 16_384, unpack: raft__admin__v1__change_groups_request__unpack) {
            message throws(RPCStatus) in
            let (kind, group) = (message.pointee.kind, ProtobufCodec.string(message.pointee.group))
            let hosts = UnsafeBufferPointer(start: message.pointee.hosts, count: message.pointee.n_hosts).map {
                NodeID($0)
            }
            switch kind {
            case 1: return .create(group, on: hosts)
            case 2 where hosts.count == 2: return .move(group, from: hosts[0], to: hosts[1])
            case 3, 4: return .delete(group, force: kind == 4)
            case 5, 6: return .drain(kind == 5)
            case 7, 11: return .recover(group, acceptsLoss: kind == 11)
            case 8: return .discard(group)
            case 9 where hosts.count == 1: return .forget(hosts[0])
            case 10 where hosts.count == 1: return .retire(hosts[0])
            default: throw RPCStatus(refusing: "an unknown change of groups; the client may be of a newer release")
            }
        }
    }
}

extension GroupList.Replica: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__replica__init, Self(of: ""))
    package mutating func map(_ message: inout Raft__Admin__V1__Replica, _ field: FieldMapper) {
        field(&group, &message.group)
        field(&role, &message.role)
        field(&term, &message.term)
        field(&leader, &message.leader)
        field(&applied, &message.applied)
        field.list(&voters, &message.voters, &message.n_voters)
        field.list(&learners, &message.learners, &message.n_learners)
        field(&isResting, &message.is_resting)
        field(&problem, &message.problem)
        field(&generation, &message.generation)
        field(&movingFrom, &message.moving_from)
        field(&isLacking, &message.is_lacking)
        field(&onlyHolds, &message.only_holds)
        field(&isTrapped, &message.is_trapped)
        field(&durableZones, &message.durable_zones)
        field(&recordedZone, &message.recorded_zone)
        field(&isJoint, &message.is_joint)
        field(&clusterVersion, &message.cluster_version)
        field(&writeStop, &message.write_stop)
        field(&closure, &message.closure)
        field(&differsOnPurpose, &message.differs_on_purpose)
    }
}
