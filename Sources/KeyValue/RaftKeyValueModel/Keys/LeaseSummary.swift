/// A lease.
public struct LeaseSummary: Hashable, Sendable {
    /// The id of the lease: random, unless a client has chosen it.
    public var id: UInt64
    /// The time in milliseconds after which the lease expires unless it is kept alive.
    public var milliseconds: UInt64
    /// The number of keys attached to the lease.
    public var keyCount: UInt64
    package init(id: UInt64, milliseconds: UInt64, keyCount: UInt64) {
        self.id = id
        self.milliseconds = milliseconds
        self.keyCount = keyCount
    }
}

/// How long a lease lasts, and its keys.
public struct LeaseStatus: Hashable, Sendable {
    /// The id of the lease.
    public var id: UInt64
    /// The time in milliseconds after which the lease expires unless it is kept alive.
    public var milliseconds: UInt64
    /// How much of that time is left. The lease may last longer, but not less, unless the leader changes.
    public var leftMilliseconds: UInt64
    /// The keys that are attached to the lease, in order, if they were requested.
    public var keys: [[UInt8]]
    package init(id: UInt64, milliseconds: UInt64, leftMilliseconds: UInt64, keys: [[UInt8]] = []) {
        self.id = id
        self.milliseconds = milliseconds
        self.leftMilliseconds = leftMilliseconds
        self.keys = keys
    }
}
