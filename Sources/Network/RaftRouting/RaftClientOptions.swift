public import Raft

/// The settings of a `ClusterClient`, an `ActorClient`, a `KeyValueClient` or an ``AdminClient``.
public struct RaftClientOptions: Sendable {
    /// The default timeout of a whole call, including repetitions.
    public var timeout: Duration = .seconds(10)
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
    /// The first write takes one more round trip. A state machine whose `sessions` is `.none` is called without them.
    public var usesSessions = true
    /// Whether to send reads to all endpoints in turn instead of to the nearest node or the leader. For a
    /// linearizable read, the node asks the leader for the read index. That reduces the leader's work, and costs
    /// one more round trip with more than three voters.
    public var spreadsReads = false
    /// Whether all writes go to the nearest node, which forwards them to the leader. Otherwise only those do that
    /// are made without a connection to the leader. The leader checks the client's own identity. Costs one more
    /// message each way between members.
    public var forwardsWrites = false
    /// Begins a span for each command and query, and each call with a key or a lease; nil for none. The nodes continue the trace, and record
    /// what they do for the call. `DistributedTracer` in the module RaftTracing creates the spans with
    /// swift-distributed-tracing.
    public var tracer: (any CallTracer)?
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

    /// The options of the router behind a `ClusterClient`, which begins its spans itself.
    package func forCalls<Machine: StateMachine>(to _: Machine.Type) -> RaftClientOptions {
        var options = self
        options.usesSessions = usesSessions && Machine.sessions != .none
        options.keepsAttemptsOpen = true
        options.tracer = nil
        return options
    }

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
