/// A range of keys in byte order.
public struct KeyRange: Hashable, Sendable {
    /// The lower bound, included. Empty means no lower bound.
    public var from: [UInt8]
    /// The upper bound, not included. Nil means no upper bound.
    public var upTo: [UInt8]?

    public init(from: [UInt8] = [], upTo: [UInt8]? = nil) {
        self.from = from
        self.upTo = upTo
    }

    /// Creates the range of all keys that begin with `prefix`. An empty prefix means all keys.
    public init(prefix: [UInt8]) {
        from = prefix
        // The first key after all of them: increment the last byte that is below 255, and drop the bytes after it.
        guard let grows = prefix.lastIndex(where: { $0 < .max }) else { return }
        upTo = Array(prefix[...grows])
        upTo![grows] += 1
    }

    /// Creates a range of a single key.
    public init(key: [UInt8]) { self.init(from: key, upTo: key + [0]) }

    /// The key, if the range can contain only one; otherwise nil.
    package var onlyKey: [UInt8]? {
        guard let upTo, upTo.count == from.count + 1, upTo.last == 0, upTo.starts(with: from) else { return nil }
        return from
    }

    /// Whether the range contains the key.
    public func contains(_ key: some Sequence<UInt8>) -> Bool {
        !key.lexicographicallyPrecedes(from) && (upTo.map { key.lexicographicallyPrecedes($0) } ?? true)
    }
}

/// A key with its value and metadata.
///
/// A *revision* is the log index of the command that made a change: one increasing number for the whole cluster. All
/// changes of one command, such as a transaction, have the same revision.
public struct KeyValue: Hashable, Sendable {
    public var key, value: [UInt8]
    /// The revision at which the value was set.
    public var revision: UInt64
    /// The revision at which the key was created, that is, first set after it was absent.
    public var created: UInt64
    /// How often the key has been set since it was created, including that first time.
    public var version: UInt64
    /// The lease to which the key is attached; nil for none.
    public var lease: UInt64?

    package static let maximumRevision: UInt64 = 1 << 52

    /// `created` defaults to `revision`. `version` counts how often the key has been set since it was created.
    package init(
        key: [UInt8], value: [UInt8], revision: UInt64, created: UInt64? = nil, version: UInt64 = 1,
        lease: UInt64? = nil
    ) {
        self.key = key
        self.value = value
        self.revision = revision
        self.created = created ?? revision
        self.version = version
        self.lease = lease
    }
}

/// The first entries of a range.
public struct KeyValuePage: Hashable, Sendable {
    /// The entries, sorted by key.
    public var entries: [KeyValue]
    /// Whether the range has more entries after the last one, because a limit was reached. To continue, start from the
    /// last key with a zero byte appended.
    public var hasMore: Bool
    package init(entries: [KeyValue], hasMore: Bool) {
        self.entries = entries
        self.hasMore = hasMore
    }
}
