/// A key with its value.
package struct EtcdKeyValue: Hashable, Sendable {
    package var key: [UInt8]
    package var value: [UInt8]
    /// The revision at which the key was created, and that of its last change.
    package var createRevision: Int64
    package var modRevision: Int64
    /// How often the key was set since it was created; 0 for a key that was deleted.
    package var version: Int64
    /// The lease that the key belongs to; 0 for none.
    package var lease: Int64

    package init(
        key: [UInt8], value: [UInt8] = [], createRevision: Int64 = 0, modRevision: Int64 = 0, version: Int64 = 0,
        lease: Int64 = 0
    ) {
        self.key = key
        self.value = value
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.version = version
        self.lease = lease
    }
}

/// The keys that a request is about.
package enum EtcdKeys: Hashable, Sendable {
    case single([UInt8])
    /// All keys from the first bound on, and before the second one.
    case range([UInt8], upTo: [UInt8])
    case from([UInt8])

    /// - Parameter end: empty for the single key, one zero byte for all keys from it on.
    package init(key: [UInt8], end: [UInt8]) {
        self = end.isEmpty ? .single(key) : end == [0] ? .from(key) : .range(key, upTo: end)
    }

    package func contains(_ key: [UInt8]) -> Bool {
        switch self {
        case .single(let only): key == only
        case .range(let first, let end):
            !key.lexicographicallyPrecedes(first) && key.lexicographicallyPrecedes(end)
        case .from(let first): !key.lexicographicallyPrecedes(first)
        }
    }
}

package struct EtcdRangeRequest: Hashable, Sendable {
    package enum Order: Hashable, Sendable {
        case none, ascending, descending
    }
    package enum Target: Hashable, Sendable {
        case key, version, createRevision, modRevision, value
    }
    package var keys: EtcdKeys
    /// The maximum number of keys in the response; 0 or less for no maximum.
    package var limit: Int64 = 0
    /// The revision at which to read; 0 or less for the newest one.
    package var revision: Int64 = 0
    package var order = Order.none
    package var target = Target.key
    /// Whether the node may answer from its own state, which can be outdated.
    package var isSerializable = false
    package var wantsKeysOnly = false
    package var wantsCountOnly = false
    /// Bounds for the revisions of the returned keys; 0 for none.
    package var minimumModRevision: Int64 = 0
    package var maximumModRevision: Int64 = 0
    package var minimumCreateRevision: Int64 = 0
    package var maximumCreateRevision: Int64 = 0
    package init(_ keys: EtcdKeys) { self.keys = keys }

}

package struct EtcdRangeResponse: Hashable, Sendable {
    /// The newest revision at the time of the read, also if an earlier one was read.
    package var revision: Int64
    package var entries: [EtcdKeyValue]
    /// Whether the limit has cut off some keys.
    package var hasMore: Bool
    /// The number of keys in the range, whatever the limit and the bounds for revisions are.
    package var count: Int64
    /// The cluster that has answered. Set only by our client.
    package var clusterID: UInt64 = 0
    package init(revision: Int64, entries: [EtcdKeyValue], hasMore: Bool = false, count: Int64) {
        self.revision = revision
        self.entries = entries
        self.hasMore = hasMore
        self.count = count
    }
}

package struct EtcdPutRequest: Hashable, Sendable {
    package var key: [UInt8]
    package var value: [UInt8]
    /// The lease that the key will belong to; 0 for none.
    package var lease: Int64 = 0
    package var wantsPrevious = false
    /// Keep the key's current value or lease. The key must exist.
    package var keepsValue = false
    package var keepsLease = false
    package init(key: [UInt8], value: [UInt8]) {
        self.key = key
        self.value = value
    }
}

package struct EtcdPutResponse: Hashable, Sendable {
    /// The revision of the put.
    package var revision: Int64
    /// The previous contents, if they were requested and the key existed.
    package var previous: EtcdKeyValue?
    package init(revision: Int64, previous: EtcdKeyValue? = nil) {
        self.revision = revision
        self.previous = previous
    }
}

package struct EtcdDeleteRequest: Hashable, Sendable {
    package var keys: EtcdKeys
    package var wantsPrevious = false
    package init(_ keys: EtcdKeys) { self.keys = keys }
}

package struct EtcdDeleteResponse: Hashable, Sendable {
    /// The revision of the deletion, or the newest one if there was nothing to delete.
    package var revision: Int64
    package var count: Int64
    package var previous: [EtcdKeyValue]
    package init(revision: Int64, count: Int64, previous: [EtcdKeyValue] = []) {
        self.revision = revision
        self.count = count
        self.previous = previous
    }
}

package struct EtcdCompaction: Hashable, Sendable {
    /// Reads at this revision and later ones remain possible.
    package var revision: Int64
    /// Whether the answer waits until the space is free again.
    package var isPhysical: Bool
    package init(revision: Int64, isPhysical: Bool) {
        self.revision = revision
        self.isPhysical = isPhysical
    }
}
