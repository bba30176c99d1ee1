/// The result of a put.
public struct PutResult: Hashable, Sendable {
    /// The revision of this write.
    public let revision: UInt64
    /// The previous revision of the key; nil if it was absent.
    public let previousRevision: UInt64?
    package init(revision: UInt64, previousRevision: UInt64?) {
        self.revision = revision
        self.previousRevision = previousRevision
    }
}

/// The result of a delete.
public struct DeleteResult: Hashable, Sendable {
    /// The revision of the deletion; nil if the key was absent.
    public let revision: UInt64?
    /// The previous revision of the key; nil if it was absent.
    public let previousRevision: UInt64?
    package init(revision: UInt64?, previousRevision: UInt64?) {
        self.revision = revision
        self.previousRevision = previousRevision
    }
}

/// The result of a compare-and-swap.
public struct SwapResult: Hashable, Sendable {
    /// The revision of the write; nil if the key was not as expected and nothing changed.
    public let revision: UInt64?
    /// The previous revision of the key; nil if it was absent.
    public let previousRevision: UInt64?
    public var isSwapped: Bool { revision != nil }
    package init(revision: UInt64?, previousRevision: UInt64?) {
        self.revision = revision
        self.previousRevision = previousRevision
    }
}

/// The condition of a compare-and-swap.
public enum KeyExpectation: Hashable, Sendable {
    /// The key exists and has exactly this value.
    case value([UInt8])
    /// The key exists and was last changed at this revision.
    case revision(UInt64)
    /// The key does not exist.
    case absent
}

/// The result of deleting a range.
public struct RangeDeletion: Hashable, Sendable {
    /// The revision of the deletion; nil if the range had no keys.
    public let revision: UInt64?
    /// The number of deleted keys.
    public let count: UInt64
    /// The deleted keys and their values, if requested; otherwise empty.
    public let previous: [KeyValue]
    package init(revision: UInt64?, count: UInt64, previous: [KeyValue]) {
        self.revision = revision
        self.count = count
        self.previous = previous
    }
}
