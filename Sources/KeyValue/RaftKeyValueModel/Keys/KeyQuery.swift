/// A read of the keys of a range, as they are now or as they were at a past revision.
public struct KeyQuery: Hashable, Sendable {
    /// The keys to read.
    public var range: KeyRange
    /// The revision whose state is read: all changes up to and including it, and no later ones. Nil for the current
    /// state. A revision can be read until it is compacted.
    public var revision: UInt64?
    /// The maximum number of entries in the result; nil for as many as one result may have. With 0 the result has no
    /// entries, only their number.
    public var limit: UInt32?
    /// The order of the entries. Any order but the default one has to look at the whole range.
    public var order: Order
    /// Whether the entries have their values. Without them, ``KeyValue/value`` is empty.
    public var includesValues: Bool
    /// Whether the result has the number of keys in the whole range.
    public var includesCount: Bool
    /// Returns only keys that were last set at one of these revisions; nil for all.
    public var revisions: ClosedRange<UInt64>?
    /// Returns only keys that were created at one of these revisions; nil for all.
    public var created: ClosedRange<UInt64>?

    public init(
        _ range: KeyRange, revision: UInt64? = nil, limit: UInt32? = nil, order: Order = Order(),
        includesValues: Bool = true, includesCount: Bool = false
    ) {
        self.range = range
        self.revision = revision
        self.limit = limit
        self.order = order
        self.includesValues = includesValues
        self.includesCount = includesCount
    }

    /// The order of a result. Entries that are equal in it are ordered by key.
    public struct Order: Hashable, Sendable {
        /// What the entries are ordered by.
        public enum Property: UInt8, Hashable, Sendable, CaseIterable {
            case key = 1
            case value = 2
            case revision = 3
            case created = 4
            case version = 5
        }
        /// What the entries are ordered by, and whether the highest comes first.
        public var property: Property
        public var isDescending: Bool
        /// The default is the order of the keys.
        public init(by property: Property = .key, isDescending: Bool = false) {
            self.property = property
            self.isDescending = isDescending
        }
    }

    /// Whether the result is simply the first entries of the range. Then it can be continued after its last key.
    package var isInKeyOrder: Bool { order == Order() && revisions == nil && created == nil }
}

/// The result of a ``KeyQuery``.
public struct KeyQueryResult: Hashable, Sendable {
    /// The entries, in the requested order.
    public var entries: [KeyValue]
    /// Whether more keys match, because a limit was reached. If the query has the default order and no filters, it can
    /// be continued: start from the last key with a zero byte appended, at ``revision``.
    public var hasMore: Bool
    /// The number of keys in the range, whether or not they match the filters; nil if it was not requested.
    public var count: UInt64?
    /// The revision that was read.
    public var revision: UInt64
    /// The last revision that the answering node had applied. It differs from ``revision`` if a past one was requested.
    public var current: UInt64

    /// `current` defaults to `revision`.
    package init(entries: [KeyValue], hasMore: Bool, count: UInt64? = nil, revision: UInt64, current: UInt64? = nil) {
        self.entries = entries
        self.hasMore = hasMore
        self.count = count
        self.revision = revision
        self.current = current ?? revision
    }
}
