internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

// The messages for hosts of many groups in Protos/admin.proto.

package struct InGroupRequest: Hashable, Sendable {
    package var group: String
    package var method: UInt32
    package var request: [UInt8]
    package init(group: String, method: UInt32, request: [UInt8]) {
        (self.group, self.method, self.request) = (group, method, request)
    }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(plain: 1, Array(group.utf8))
        bytes.put(plain: 2, UInt64(method))
        bytes.put(plain: 3, request)
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, unpack: raft__admin__v1__in_group_request__unpack) {
            InGroupRequest(
                group: ProtobufCodec.string($0.pointee.group), method: $0.pointee.method,
                request: ProtobufCodec.bytes($0.pointee.request))
        }
    }
}

package struct ListGroupsRequest: Hashable, Sendable {
    package var after: String
    package init(after: String = "") { self.after = after }

    /// No name comes after this one.
    package static let afterAll = "\u{7F}"

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(plain: 1, Array(after.utf8))
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        after = try ProtobufCodec.decode(bytes, unpack: raft__admin__v1__list_groups_request__unpack) {
            ProtobufCodec.string($0.pointee.after)
        }
    }
}

/// The replicas on one host.
package struct GroupList: Hashable, Sendable {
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

        package init(of group: String) { self.group = group }
    }

    package var host: NodeID
    package var isDraining = false
    package var replicas: [Replica] = []
    package var hasMore = false
    package var addresses: [String] = []
    /// Why the host makes no progress.
    package var problem: String?
    /// The folder and the reason of each replica that was set aside.
    package var setAside: [String] = []

    package init(host: NodeID) { self.host = host }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(plain: 1, host.rawValue)
        bytes.put(plain: 2, isDraining ? 1 : 0)
        for replica in replicas {
            var field: [UInt8] = []
            field.put(plain: 1, Array(replica.group.utf8))
            field.put(plain: 2, Array(replica.role.utf8))
            field.put(plain: 3, replica.term)
            field.put(plain: 4, replica.leader?.rawValue ?? 0)
            field.put(plain: 5, replica.applied)
            field.put(plain: 6, packed(replica.voters))
            field.put(plain: 7, replica.isResting ? 1 : 0)
            field.put(plain: 8, Array((replica.problem ?? "").utf8))
            field.put(plain: 9, replica.generation)
            field.put(plain: 10, packed(replica.learners))
            field.put(plain: 11, replica.movingFrom?.rawValue ?? 0)
            bytes.put(plain: 3, field)
        }
        bytes.put(plain: 4, hasMore ? 1 : 0)
        for address in addresses { bytes.put(plain: 5, Array(address.utf8)) }
        bytes.put(plain: 6, Array((problem ?? "").utf8))
        for line in setAside { bytes.put(plain: 7, Array(line.utf8)) }
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__list_groups_response__unpack
        ) {
            let message = $0.pointee
            var list = GroupList(host: NodeID(message.host))
            (list.isDraining, list.hasMore) = (message.is_draining != 0, message.has_more != 0)
            list.addresses = UnsafeBufferPointer(start: message.addresses, count: message.n_addresses).map {
                ProtobufCodec.string($0)
            }
            let problem = ProtobufCodec.string(message.problem)
            list.problem = problem.isEmpty ? nil : problem
            list.setAside = UnsafeBufferPointer(start: message.set_aside, count: message.n_set_aside).map {
                ProtobufCodec.string($0)
            }
            for case let pointer? in UnsafeBufferPointer(start: message.replicas, count: message.n_replicas) {
                let (field, problem) = (pointer.pointee, ProtobufCodec.string(pointer.pointee.problem))
                var replica = Replica(of: ProtobufCodec.string(field.group))
                (replica.role, replica.term, replica.applied) = (
                    ProtobufCodec.string(field.role), field.term, field.applied
                )
                replica.leader = field.leader == 0 ? nil : NodeID(field.leader)
                replica.voters = UnsafeBufferPointer(start: field.voters, count: field.n_voters).map { NodeID($0) }
                (replica.isResting, replica.problem) = (field.is_resting != 0, problem.isEmpty ? nil : problem)
                replica.generation = field.generation
                replica.movingFrom = field.moving_from == 0 ? nil : NodeID(field.moving_from)
                replica.learners = UnsafeBufferPointer(start: field.learners, count: field.n_learners).map {
                    NodeID($0)
                }
                list.replicas.append(replica)
            }
            return list
        }
    }
}

/// A step in the life of a group, or of the host that is asked. Each can be repeated.
package enum GroupChange: Hashable, Sendable {
    case create(String, on: [NodeID])
    case move(String, from: NodeID, to: NodeID)
    case delete(String, force: Bool)
    case drain(Bool)
    case recover(String)
    case discard(String)
    case forget(NodeID)

    package func encoded() -> [UInt8] {
        let (kind, group, hosts): (UInt64, String, [NodeID]) =
            switch self {
            case .create(let group, let hosts): (1, group, hosts)
            case .move(let group, let source, let target): (2, group, [source, target])
            case .delete(let group, let force): (force ? 4 : 3, group, [])
            case .drain(let isWanted): (isWanted ? 5 : 6, "", [])
            case .recover(let group): (7, group, [])
            case .discard(let group): (8, group, [])
            case .forget(let host): (9, "", [host])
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
            case 7: return .recover(group)
            case 8: return .discard(group)
            case 9 where hosts.count == 1: return .forget(hosts[0])
            default: throw RPCStatus(refusing: "an unknown change of groups; the client may be of a newer release")
            }
        }
    }
}

/// The bytes of a repeated field of numbers.
package func packed(_ numbers: [UInt64]) -> [UInt8] { numbers.reduce(into: []) { Varint.write($1, to: &$0) } }
package func packed(_ ids: [NodeID]) -> [UInt8] { packed(ids.map(\.rawValue)) }
