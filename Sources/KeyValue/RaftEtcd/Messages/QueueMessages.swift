internal import CEtcdProtos
internal import CProtobufC
internal import Raft
internal import RaftTransport

// The messages of locks and elections in Protos/etcd.proto.

/// A request for a lock, or for the leadership of an election.
struct QueueRequest: Hashable {
    var name: [UInt8]
    /// The lease that the caller's key will belong to; 0 to let the server grant one.
    var lease: Int64
    /// What the caller proclaims as a leader; nil for a lock.
    var value: [UInt8]?

    static func decodeLock(_ bytes: [UInt8]) throws(RPCStatus) -> QueueRequest {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__lock_request__unpack) {
            QueueRequest(name: ProtobufCodec.bytes($0.pointee.name), lease: $0.pointee.lease)
        }
    }

    static func decodeCampaign(_ bytes: [UInt8]) throws(RPCStatus) -> QueueRequest {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__campaign_request__unpack) {
            QueueRequest(
                name: ProtobufCodec.bytes($0.pointee.name), lease: $0.pointee.lease,
                value: ProtobufCodec.bytes($0.pointee.value))
        }
    }
}

/// A caller's place in the queue for a lock or a leadership: a key, which is older than those of later callers.
struct QueuePlace: Hashable {
    var name: [UInt8]
    var key: [UInt8]
    /// The revision at which the key was created. It tells this key from a later one with the same name.
    var revision: Int64
    var lease: Int64
}

extension QueuePlace {
    /// - Throws: ``EtcdError/missingLeader`` without a message.
    init(_ message: UnsafeMutablePointer<Etcd__LeaderKey>?) throws(RPCStatus) {
        guard let message = message?.pointee else { throw EtcdError.missingLeader }
        self.init(
            name: ProtobufCodec.bytes(message.name), key: ProtobufCodec.bytes(message.key), revision: message.rev,
            lease: message.lease)
        guard !key.isEmpty else { throw EtcdError.emptyKey }
    }

    func encode(into writer: inout WireWriter) {
        writer.put(1, name)
        writer.put(2, key)
        writer.put(3, revision)
        writer.put(4, lease)
    }
}

struct ProclaimRequest: Hashable {
    var leader: QueuePlace
    var value: [UInt8]

    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        (leader, value) = try ProtobufCodec.decode(
            bytes, budget: unpackBudget, unpack: etcd__proclaim_request__unpack
        ) { message throws(RPCStatus) in
            (try QueuePlace(message.pointee.leader), ProtobufCodec.bytes(message.pointee.value))
        }
    }
}

enum ResignRequest {
    static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> QueuePlace {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__resign_request__unpack) {
            message throws(RPCStatus) in try QueuePlace(message.pointee.leader)
        }
    }
}

enum UnlockRequest {
    static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [UInt8] {
        let key = try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__unlock_request__unpack) {
            ProtobufCodec.bytes($0.pointee.key)
        }
        guard !key.isEmpty else { throw EtcdError.emptyKey }
        return key
    }
}

enum LeaderRequest {
    /// Returns the name of the election.
    static func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [UInt8] {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__leader_request__unpack) {
            ProtobufCodec.bytes($0.pointee.name)
        }
    }
}
