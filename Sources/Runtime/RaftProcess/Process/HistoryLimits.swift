/// How much of the history of changes is kept. When one of the limits is exceeded, the oldest changes are soon deleted.
///
/// The server's default limits are suspended for two hours after a client of etcd has compacted the history, or has
/// written Kubernetes' `compact_rev_key`.
///
/// A deletion or lease expiry of any size is one revision, and other commands wait for it. If the deleted values exceed
/// ``maximumBytes``, that revision is compacted within seconds, and watches that have not read it fail.
public struct HistoryLimits: Hashable, Sendable {
    /// The approximate maximum number of revisions, which are log entries.
    public var maximumRevisions: UInt64
    /// The approximate maximum size on disk, in bytes.
    public var maximumBytes: Int
    /// The maximum age; nil for no limit.
    public var maximumAge: Duration?
    public init(maximumRevisions: UInt64 = 100_000, maximumBytes: Int = 256 << 20, maximumAge: Duration? = nil) {
        self.maximumRevisions = maximumRevisions
        self.maximumBytes = maximumBytes
        self.maximumAge = maximumAge
    }
}
