/// The settings that only the key-value server has. They are properties of `ServerConfiguration`.
public struct KeyValueSettings: Hashable, Sendable {
    package static let largestValueBytes = 3 << 20

    /// The largest value accepted from clients, in bytes; at most `ServerConfiguration.largestMaximumValueBytes`.
    public var maximumValueBytes = 1_572_864
    /// The maximum number of comparisons in a client's transaction, and of operations in each of its lists: 1 to
    /// `ServerConfiguration.largestMaximumTransactionCount`.
    public var maximumTransactionCount = 128
    /// The maximum number of watches open on this node. Each also counts as a call of its connection.
    public var maximumWatchCount = 20_000
    /// How much of the history of changes is kept while this node leads. Unless it is set, more is kept while a client of
    /// etcd compacts the history itself.
    public var history = HistoryLimits() { didSet { hasOwnHistory = true } }
    package private(set) var hasOwnHistory = false
    /// The size of the keys and values, in bytes, at which puts and new leases are refused; at least 1 MiB. Nil for an
    /// eighth of the disk. The lowest quota of all voters applies.
    public var quota: Int?
    /// The file to which the spans of traced calls are written, one JSON object in each line; nil for none. One call a second
    /// is then traced even if its client does not ask for it.
    public var traces: String?

    package init() {}
}
