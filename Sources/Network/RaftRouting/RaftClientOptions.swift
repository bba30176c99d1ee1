public import Raft

/// The settings of an ``AdminClient`` or a `KeyValueClient`.
public struct RaftClientOptions: Sendable {
    /// The default timeout of a whole call, including repetitions.
    public var timeout: Duration = .seconds(5)
    /// The timeout for connecting to one node. Others are tried meanwhile.
    public var connectTimeout: Duration = .seconds(1)
    /// The timeout of one attempt of a read, after which another node is asked. A write waits until its own
    /// timeout.
    public var readAttemptTimeout: Duration = .seconds(2)
    /// The pause after all nodes were asked without success. It doubles each time up to ``maximumPause``, with
    /// jitter. While there is no leader, one call at a time looks for it, at intervals of at most 50 ms.
    public var minimumPause: Duration = .milliseconds(20)
    public var maximumPause: Duration = .milliseconds(300)
    /// Whether to make writes in sessions. If a result is lost, the write is repeated until ``timeout``, also at a
    /// new leader, and the cluster applies it only once. Costs one log entry per client, and 24 bytes per write.
    public var usesSessions = false
    /// Whether to send reads to all endpoints in turn instead of to the nearest node or the leader. For a
    /// linearizable read, the node asks the leader for the read index. That reduces the leader's work, and costs
    /// one more round trip with more than three voters.
    public var spreadsReads = false
    /// Whether all writes go to the nearest node, which forwards them to the leader. Otherwise only those do that
    /// are made without a connection to the leader. The leader checks the client's own identity. Costs one more
    /// message each way between members.
    public var forwardsWrites = false
    /// Begins a span for each call with a key, a lease or a session; nil for none. The nodes continue the trace, and record
    /// what they do for the call. `DistributedTracer` in the module RaftTracing creates the spans with
    /// swift-distributed-tracing.
    public var tracer: (any CallTracer)?
    /// Whether to read the certificate, its key and the authorities again before a connection is opened, if their files have
    /// changed. A client that runs for long then outlives their replacement.
    public var reloadsCertificates = false
    /// A watch acknowledges received data each time this many bytes have been consumed. Must be less than the
    /// amount that the node sends ahead.
    package var watchReportBytes = Self.usualReportBytes
    package static let usualReportBytes: UInt64 = 64 << 10
    /// Whether an attempt stays open after ``readAttemptTimeout``, while other nodes are asked. For calls that run a
    /// program's code, which may take any time.
    package var keepsAttemptsOpen = false
    /// Limits all calls together.
    package var budget: TimeBudget?
    public init() {}

    /// These options, with times that are safe to add to the clock's time and to sleep for.
    var bounded: RaftClientOptions {
        var options = self
        options.timeout = timeout.bounded
        options.connectTimeout = connectTimeout.bounded
        options.readAttemptTimeout = readAttemptTimeout.bounded
        options.minimumPause = minimumPause.bounded
        options.maximumPause = maximumPause.bounded
        return options
    }
}
