internal import CEtcdProtos
internal import CProtobufC
internal import Raft
internal import RaftTransport

// The messages for leases, members and maintenance in Protos/etcd.proto.

extension EtcdLeaseGrant {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__lease_grant_request__unpack) {
            EtcdLeaseGrant(seconds: $0.pointee.ttl, id: $0.pointee.id)
        }
    }
}

/// The id in a request that has no other field.
enum LeaseID {
    static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> Int64 {
        try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__lease_request__unpack) { $0.pointee.id }
    }
}

struct TimeToLiveRequest: Hashable {
    var id: Int64
    var wantsKeys: Bool

    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        (id, wantsKeys) = try ProtobufCodec.decode(
            bytes, budget: 4096, unpack: etcd__lease_time_to_live_request__unpack
        ) { ($0.pointee.id, $0.pointee.keys != 0) }
    }
}

struct MemberListRequest: Hashable {
    /// Whether the list must have all changes that were acknowledged before the request.
    var isLinearizable: Bool

    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        isLinearizable = try ProtobufCodec.decode(
            bytes, budget: 4096, unpack: etcd__member_list_request__unpack
        ) { $0.pointee.linearizable != 0 }
    }
}

extension EtcdMemberChange {
    static func decodeAddition(_ bytes: [UInt8]) throws(RPCStatus) -> EtcdMemberChange {
        try ProtobufCodec.decode(bytes, unpack: etcd__member_add_request__unpack) {
            .add(
                peerURLs: strings($0.pointee.peerurls, $0.pointee.n_peerurls), isLearner: $0.pointee.islearner != 0)
        }
    }

    static func decodeUpdate(_ bytes: [UInt8]) throws(RPCStatus) -> EtcdMemberChange {
        try ProtobufCodec.decode(bytes, unpack: etcd__member_update_request__unpack) {
            .update($0.pointee.id, peerURLs: strings($0.pointee.peerurls, $0.pointee.n_peerurls))
        }
    }

    /// Decodes the id of the member that is removed or promoted.
    static func decodeID(_ bytes: [UInt8]) throws(RPCStatus) -> UInt64 {
        try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__member_request__unpack) { $0.pointee.id }
    }

    private static func strings(
        _ list: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>?, _ count: Int
    ) -> [String] {
        (0..<count).map { ProtobufCodec.string(list?[$0]) }
    }
}

extension EtcdAlarmRequest {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__alarm_request__unpack) {
            message throws(RPCStatus) in
            let kind: EtcdAlarm.Kind
            switch message.pointee.alarm {
            case ETCD__ALARM_TYPE__NONE: kind = .any
            case ETCD__ALARM_TYPE__NOSPACE: kind = .noSpace
            case ETCD__ALARM_TYPE__CORRUPT: kind = .corrupt
            default: throw RPCStatus(.invalidArgument, "there is no alarm \(message.pointee.alarm.rawValue)")
            }
            let alarm = EtcdAlarm(member: message.pointee.memberid, kind)
            switch message.pointee.action {
            case ETCD__ALARM_REQUEST__ALARM_ACTION__GET: return .list
            case ETCD__ALARM_REQUEST__ALARM_ACTION__ACTIVATE: return .activate(alarm)
            case ETCD__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE: return .deactivate(alarm)
            default: throw RPCStatus(.invalidArgument, "there is no alarm action \(message.pointee.action.rawValue)")
            }
        }
    }
}

enum HashRequest {
    static func decodeRevision(_ bytes: [UInt8]) throws(RPCStatus) -> Int64 {
        try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__hash_kvrequest__unpack) { $0.pointee.revision }
    }
}

enum MoveLeaderRequest {
    static func decodeTarget(_ bytes: [UInt8]) throws(RPCStatus) -> UInt64 {
        try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__move_leader_request__unpack) {
            $0.pointee.targetid
        }
    }
}

extension WireWriter {
    mutating func put(_ field: UInt32, _ member: EtcdMember) {
        put(message: field) { writer in
            writer.put(1, member.id)
            writer.put(2, member.name)
            for url in member.peerURLs { writer.put(element: 3, url.utf8) }
            for url in member.clientURLs { writer.put(element: 4, url.utf8) }
            writer.put(5, member.isLearner)
        }
    }

    mutating func put(_ status: EtcdStatus, version: String, term: UInt64) {
        put(2, version)
        put(3, status.storedBytes)
        put(4, status.leader)
        put(5, status.commitIndex)
        put(6, term)
        put(7, status.appliedIndex)
        for problem in status.problems { put(element: 8, problem.utf8) }
        put(9, status.usedBytes)
        put(10, status.isLearner)
        put(12, status.quotaBytes)
    }

    mutating func put(_ alarms: [EtcdAlarm]) {
        for alarm in alarms {
            put(message: 2) {
                $0.put(1, alarm.member)
                $0.put(2, alarm.kind == .noSpace ? 1 : alarm.kind == .corrupt ? 2 : 0 as UInt64)
            }
        }
    }
}
