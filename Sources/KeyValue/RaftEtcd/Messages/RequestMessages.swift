internal import CEtcdProtos
internal import CProtobufC
internal import Raft
internal import RaftKeyValueModel
internal import RaftTransport

// The requests for keys in Protos/etcd.proto.

/// The memory that decoding a request may use: enough for the largest message and its unpacked fields.
let unpackBudget = 24 << 20

extension EtcdKeys {
    init(_ key: ProtobufCBinaryData, _ end: ProtobufCBinaryData) {
        self.init(key: ProtobufCodec.bytes(key), end: ProtobufCodec.bytes(end))
    }

    /// The key, or the first one of the range.
    var first: [UInt8] {
        switch self {
        case .single(let key), .range(let key, _), .from(let key): key
        }
    }
}

extension EtcdRangeRequest {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__range_request__unpack) {
            message throws(RPCStatus) in try EtcdRangeRequest(message.pointee)
        }
    }

    init(_ message: Etcd__RangeRequest) throws(RPCStatus) {
        self.init(EtcdKeys(message.key, message.range_end))
        guard !keys.first.isEmpty else { throw EtcdError.emptyKey }
        limit = message.limit
        revision = message.revision
        switch message.sort_order {
        case ETCD__RANGE_REQUEST__SORT_ORDER__NONE: order = .none
        case ETCD__RANGE_REQUEST__SORT_ORDER__ASCEND: order = .ascending
        case ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND: order = .descending
        default: throw EtcdError.invalidSortOption
        }
        switch message.sort_target {
        case ETCD__RANGE_REQUEST__SORT_TARGET__KEY: target = .key
        case ETCD__RANGE_REQUEST__SORT_TARGET__VERSION: target = .version
        case ETCD__RANGE_REQUEST__SORT_TARGET__CREATE: target = .createRevision
        case ETCD__RANGE_REQUEST__SORT_TARGET__MOD: target = .modRevision
        case ETCD__RANGE_REQUEST__SORT_TARGET__VALUE: target = .value
        default: throw EtcdError.invalidSortOption
        }
        isSerializable = message.serializable != 0
        wantsKeysOnly = message.keys_only != 0
        wantsCountOnly = message.count_only != 0
        minimumModRevision = message.min_mod_revision
        maximumModRevision = message.max_mod_revision
        minimumCreateRevision = message.min_create_revision
        maximumCreateRevision = message.max_create_revision
    }
}

extension EtcdPutRequest {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        if let plain = bytes.withUnsafeBytes(Self.init(plain:)) {
            self = plain
            return
        }
        self = try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__put_request__unpack) {
            message throws(RPCStatus) in try EtcdPutRequest(message.pointee)
        }
    }

    /// Reads a valid request that has only a key and a value.
    private init?(plain bytes: UnsafeRawBufferPointer) {
        var fields = PlainReader(bytes)
        let (key, value) = (fields.bytes(1), fields.bytes(2))
        guard fields.isComplete, !key.isEmpty else { return nil }
        self.init(key: Array(key), value: Array(value))
    }

    init(_ message: Etcd__PutRequest) throws(RPCStatus) {
        self.init(key: ProtobufCodec.bytes(message.key), value: ProtobufCodec.bytes(message.value))
        lease = message.lease
        wantsPrevious = message.prev_kv != 0
        keepsValue = message.ignore_value != 0
        keepsLease = message.ignore_lease != 0
        guard !key.isEmpty else { throw EtcdError.emptyKey }
        guard !keepsValue || value.isEmpty else { throw EtcdError.valueProvided }
        guard !keepsLease || lease == 0 else { throw EtcdError.leaseProvided }
    }
}

extension EtcdDeleteRequest {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__delete_range_request__unpack) {
            message throws(RPCStatus) in try EtcdDeleteRequest(message.pointee)
        }
    }

    init(_ message: Etcd__DeleteRangeRequest) throws(RPCStatus) {
        self.init(EtcdKeys(message.key, message.range_end))
        wantsPrevious = message.prev_kv != 0
        guard !keys.first.isEmpty else { throw EtcdError.emptyKey }
    }
}

extension EtcdCompaction {
    init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: etcd__compaction_request__unpack) {
            EtcdCompaction(revision: $0.pointee.revision, isPhysical: $0.pointee.physical != 0)
        }
    }
}
