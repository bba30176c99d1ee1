public import NIOCore
public import Raft
public import RaftKeyValueModel
public import RaftTransport

/// A client of a key-value cluster. Any number of concurrent calls can share its connections.
///
/// A call that any node can serve goes to the nearest one that answers. The client measures the round trips on its open
/// connections. Writes and linearizable reads go to the leader. While the client is not connected to it, they go to the
/// nearest node, which forwards a write and asks the leader about a read.
///
/// The client repeats a call if that is safe. Reads are always safe to repeat. A write is repeated only if it certainly
/// had no effect, or with ``Options/usesSessions``, which lets the cluster apply it only once. A write whose result is
/// lost throws ``RaftClientError/Code/outcomeUnknown``.
///
/// If a node leaves a ping unanswered for 0.3 s and three round trips, new calls go to other endpoints, if there are
/// any, and so do pending calls that are safe to repeat. Other pending writes wait until the connection is given up,
/// after six seconds. The client connects again in the background.
public final class KeyValueClient: Sendable {
    /// The settings of a client.
    public struct Options: Sendable {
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
        /// one more round trip.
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
        package var watchReportBytes = Options.usualReportBytes
        static let usualReportBytes: UInt64 = 64 << 10
        /// Limits all calls together.
        package var budget: TimeBudget?
        public init() {}
    }

    /// The addresses of the nodes to ask first, each `host:port`. One of them is enough.
    public let endpoints: [String]
    let options: Options
    /// The client's sessions; nil without ``Options/usesSessions``.
    let sessions: ClientSessions?
    let pool: ConnectionPool
    let directory: Locked<EndpointDirectory>
    let leaderSearch: LeaderSearch
    package let clock: any ClientClock
    let random: @Sendable () -> Double
    /// Runs the client's own tasks; nil for the default executor.
    let executor: (any TaskExecutor)?
    /// The position of the endpoint that was used for the last read, with ``Options/spreadsReads``.
    private let turn = Locked(0)
    private let hasClosed = Locked(false)

    /// - Parameters:
    ///   - endpoints: the addresses of the nodes to ask first; at least one.
    ///   - tls: a certificate of role `client` for key-value calls, or of role `admin` for administrative calls such as
    ///     ``status(of:timeout:)`` and ``changeMembership(_:waiting:forced:ifUnchangedSince:timeout:)``.
    ///   - group: runs the connections. The client does not shut it down.
    public convenience init(
        endpoints: [String], tls: TLSContext, group: any EventLoopGroup, options: Options = Options()
    ) {
        self.init(
            endpoints: endpoints, connector: TLSConnector(tls: tls, group: group, reloads: options.reloadsCertificates),
            options: options,
            clock: SystemClock(), random: { .random(in: 0..<1) })
    }

    /// - Parameter executor: runs the client's own tasks; nil for the default executor.
    package init(
        endpoints: [String], connector: any Connector, options: Options, clock: any ClientClock,
        random: @escaping @Sendable () -> Double, executor: (any TaskExecutor)? = nil
    ) {
        precondition(!endpoints.isEmpty, "a client needs at least one endpoint")
        self.endpoints = endpoints
        self.options = options
        self.clock = clock
        self.random = random
        self.executor = executor
        let directory = Locked(EndpointDirectory(endpoints: endpoints, usesAll: options.spreadsReads))
        self.directory = directory
        leaderSearch = LeaderSearch(on: executor)
        pool = ConnectionPool(connector, clock: clock, timeout: options.connectTimeout, on: executor) {
            endpoint, time in
            let (now, jitter) = (clock.now, time == nil ? random() : 0)
            directory.withLock { directory in
                if let time {
                    directory.connected(to: endpoint, in: time)
                } else {
                    directory.failedToConnect(to: endpoint, now: now, jitter: jitter)
                }
            }
        }
        sessions = options.usesSessions ? ClientSessions(maximumOpen: 64) : nil
    }

    /// Closes the client's sessions and connections. Pending calls fail.
    ///
    /// If the cluster does not end the sessions within half a second, they expire later.
    public func close() async {
        await closeSessions()
        hasClosed.withLock { $0 = true }
        await pool.close()
    }

    package var isClosed: Bool { hasClosed.withLock { $0 } }

    // MARK: Calls

    /// Sets a key.
    ///
    /// - Parameter timeout: the timeout of the whole call; nil for ``Options/timeout``.
    public func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil
    ) async throws(RaftClientError) -> PutResult {
        try await write(ClientMethods.put, timeout) {
            PutRequest(key: key, value: value, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try PutResult(decoding: bytes)
        }
    }

    /// Deletes a key, if it exists.
    public func delete(_ key: [UInt8], timeout: Duration? = nil) async throws(RaftClientError) -> DeleteResult {
        try await write(ClientMethods.delete, timeout) {
            DeleteRequest(key: key, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try DeleteResult(decoding: bytes)
        }
    }

    /// Sets a key only if it is as expected.
    public func compareAndSwap(
        _ key: [UInt8], expecting expectation: KeyExpectation, _ value: [UInt8], timeout: Duration? = nil
    ) async throws(RaftClientError) -> SwapResult {
        try await write(ClientMethods.compareAndSwap, timeout) {
            CompareAndSwapRequest(
                key: key, expectation: expectation, value: value, session: $0, forwards: options.forwardsWrites
            ).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try SwapResult(decoding: bytes)
        }
    }

    /// Reads a key. Returns nil if it is absent.
    public func get(
        _ key: [UInt8], _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValue? {
        let request = GetRequest(key: key, consistency: consistency)
        let response = try await call(
            ClientMethods.get, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: nextReadEndpoint, timeout
        ) {
            bytes throws(RPCStatus) in try GetResponse(decoding: bytes, key: key)
        }
        return response.found
    }

    /// Reads the first entries of a range.
    ///
    /// - Parameters:
    ///   - from: the lower bound, included; empty for no lower bound.
    ///   - upTo: the upper bound, not included; nil for no upper bound.
    ///   - limit: the maximum number of entries; nil for as many as the server sends in one answer.
    public func range(
        from: [UInt8] = [], upTo: [UInt8]? = nil, limit: Int? = nil, _ consistency: Consistency = .linearizable,
        timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValuePage {
        let limit = limit.map { UInt32(clamping: max($0, 1)) } ?? 0
        let request = RangeRequest(from: from, upTo: upTo, limit: limit, consistency: consistency)
        return try await call(
            ClientMethods.range, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: nextReadEndpoint, timeout
        ) {
            bytes throws(RPCStatus) in try KeyValuePage(decoding: bytes)
        }
    }

    /// Returns the status of one node. Needs no leader.
    public func status(of endpoint: String, timeout: Duration? = nil) async throws(RaftClientError) -> MemberStatus {
        try await ask(endpoint, ClientMethods.status, StatusRequest().encoded(), timeout) {
            bytes throws(RPCStatus) in try MemberStatus(decoding: bytes)
        }
    }

    /// Makes one node create a snapshot of its state, whatever its role. Returns once the snapshot is durable.
    ///
    /// Needs a certificate of role `admin`.
    public func triggerSnapshot(
        of endpoint: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotSummary {
        try await ask(endpoint, ClientMethods.triggerSnapshot, TriggerSnapshotRequest().encoded(), timeout) {
            bytes throws(RPCStatus) in try SnapshotSummary(decoding: bytes)
        }
    }

    /// Makes the leader send a snapshot of its current state to `peer`, or to every other member. Returns once each of
    /// them has the snapshot or a newer state.
    ///
    /// Needs a certificate of role `admin`. Safe to repeat.
    public func pushSnapshot(
        to peer: NodeID? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotSummary {
        try await call(ClientMethods.pushSnapshot, PushSnapshotRequest(peer: peer).encoded(), isRead: true, timeout) {
            bytes throws(RPCStatus) in try SnapshotSummary(decoding: bytes)
        }
    }

    /// Reads one piece of a snapshot from one node. To read a whole snapshot, use ``SnapshotDownload``.
    ///
    /// Needs a certificate of role `admin`. A witness refuses, because it holds no data.
    ///
    /// - Parameter offset: the position in the snapshot at which the piece begins.
    public func readSnapshot(
        _ id: SnapshotID, at offset: UInt64, of endpoint: String, timeout: Duration? = nil
    ) async throws(RaftClientError) -> SnapshotPiece {
        let request = ReadSnapshotRequest(id: id, offset: offset)
        return try await ask(endpoint, ClientMethods.readSnapshot, request.encoded(), timeout) {
            bytes throws(RPCStatus) in try SnapshotPiece(decoding: bytes, at: offset)
        }
    }

    /// Makes a single attempt of a call at one node.
    func ask<Response>(
        _ endpoint: String, _ method: Method, _ request: [UInt8], _ timeout: Duration?,
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        let timeout = withinBudget(timeout ?? options.timeout)
        let deadline = clock.now + timeout
        do throws(RPCStatus) {
            let channel = try await pool.channel(to: endpoint, purpose: method.purpose, within: timeout)
            let left = max(deadline - clock.now, .milliseconds(1))
            return try decode(try await channel.call(method, request, timeout: left))
        } catch {
            if case .give(let refusal) = CallPolicy.judge(error, isRead: true, endpoint: endpoint) { throw refusal }
            let code: RaftClientError.Code =
                switch error.code {
                case .unauthenticated: .notAuthorized
                // Damaged data stays damaged, and no other node can help here.
                case .dataLoss: .refused
                default: .unavailable
                }
            throw RaftClientError(code, error.message(from: endpoint))
        }
    }

    /// Changes the members of the cluster. Returns once the change is committed.
    ///
    /// Needs a certificate of role `admin`. If another change is in progress, the call is repeated until `timeout`.
    ///
    /// - Parameters:
    ///   - waiting: for an added learner, whether to wait until it has caught up and can be promoted.
    ///   - forced: whether to make the change even if no majority of the new voters answers, or too few zones for the
    ///     copies of each write. Otherwise it is refused.
    ///   - seen: makes the change only if the members are still those of this entry: see
    ///     ``MemberStatus/configuration``.
    public func changeMembership(
        _ request: MembershipRequest, waiting: Bool = false, forced: Bool = false, ifUnchangedSince seen: LogID? = nil,
        timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await change(
            .membership(request), waiting: waiting, forced: forced, ifUnchangedSince: seen, timeout: timeout)
    }

    @discardableResult
    package func change(
        _ request: ConfigurationRequest, waiting: Bool = false, forced: Bool = false,
        ifUnchangedSince seen: LogID? = nil,
        timeout: Duration? = nil
    ) async throws(RaftClientError) -> ChangeMembershipResponse {
        let request = ChangeMembershipRequest(request, waiting: waiting, forced: forced, ifUnchangedSince: seen)
        return try await call(ClientMethods.changeMembership, request.encoded(), isRead: false, timeout) {
            bytes throws(RPCStatus) in try ChangeMembershipResponse(decoding: bytes)
        }
    }

    /// Transfers leadership to `target`, or to the most suitable voter. Returns once the old leader no longer leads.
    ///
    /// Needs a certificate of role `admin`. The request goes to the current leader, so a repeated call may reach the
    /// new one.
    ///
    /// - Throws: ``RaftClientError/Code/refused`` with the reason if the leader keeps its leadership.
    public func transferLeadership(
        to target: NodeID? = nil, timeout: Duration? = nil
    ) async throws(RaftClientError) {
        try await call(
            ClientMethods.transferLeadership, TransferLeadershipRequest(target: target).encoded(), isRead: false,
            timeout
        ) { bytes throws(RPCStatus) in _ = try TransferLeadershipResponse(decoding: bytes) }
    }

    /// The first endpoint for the next read with ``Options/spreadsReads``; nil without that option.
    var nextReadEndpoint: String? {
        guard options.spreadsReads else { return nil }
        return endpoints[
            turn.withLock { turn in
                turn = (turn + 1) % endpoints.count
                return turn
            }]
    }
}
