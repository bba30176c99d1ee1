internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel

/// What an import from etcd does with one key.
enum ImportChange: Hashable, Sendable {
    case put(key: [UInt8], value: [UInt8], lease: UInt64?)
    case delete([UInt8])

    init(putting entry: EtcdKeyValue) {
        self = .put(
            key: entry.key, value: entry.value, lease: entry.lease == 0 ? nil : UInt64(bitPattern: entry.lease))
    }

    var key: [UInt8] {
        switch self {
        case .put(let key, _, _), .delete(let key): key
        }
    }

    var lease: UInt64? {
        if case .put(_, _, let lease) = self { lease } else { nil }
    }

    /// At least the size of the change in a transaction. A range of one key has the key twice.
    var byteCount: Int {
        switch self {
        case .put(let key, let value, _): key.count + value.count + 40
        case .delete(let key): 2 * key.count + 40
        }
    }

    var step: NestedTransaction.Step {
        switch self {
        case .put(let key, let value, let lease): .put(key, value, lease: lease)
        case .delete(let key): .delete(KeyRange(key: key))
        }
    }
}

/// What the cluster accepts.
struct ImportLimits: Hashable, Sendable {
    static let maximumKeyBytes = KeyValueLimits.maximumLongKeyBytes
    /// The setting `--max-value-bytes` of the cluster's nodes.
    var maximumValueBytes = KeyValueLimits.defaultMaximumValueBytes

    /// Why a key of etcd cannot be copied; nil if it can.
    func problem(_ entry: EtcdKeyValue) -> String? {
        if entry.key.count > Self.maximumKeyBytes {
            return "the key has \(entry.key.count) bytes, the limit is \(Self.maximumKeyBytes)"
        }
        if entry.value.count > maximumValueBytes {
            return "the value has \(entry.value.count) bytes, the limit is \(maximumValueBytes)"
        }
        return nil
    }

    /// A key as text. Of one that is too long, the beginning is enough to find it.
    static func shown(_ key: [UInt8]) -> String {
        key.count > maximumKeyBytes ? ByteText.shown(Array(key.prefix(100))) + "…" : ByteText.shown(key)
    }
}
