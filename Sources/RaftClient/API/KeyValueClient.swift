public import NIOCore
public import Raft
public import RaftKeyValueModel
public import RaftTransport

/// A client of a key-value cluster. Any number of concurrent calls can share its connections.
///
/// A call that any node can serve goes to the nearest one that answers. The client measures the round trips on its open
/// connections. Writes and linearizable reads go to the leader. While the client is not connected to it, they go to the
/// nearest node, which forwards a write and asks the leader about a read. Reads also go there if the leader is far away.
///
/// The client repeats a call if that is safe. Reads are always safe to repeat. A write is repeated only if it certainly
/// had no effect, or with `Options.usesSessions`, which lets the cluster apply it only once. A write whose result is
/// lost throws `RaftClientError.Code.outcomeUnknown`.
///
/// If a node leaves a ping unanswered for 0.3 s and three round trips, new calls go to other endpoints, if there are
/// any, and so do pending calls that are safe to repeat. Other pending writes wait until the connection is given up,
/// after six seconds. The client connects again in the background.
public final class KeyValueClient: ClusterAdministration {
    /// The settings of a client.
    public typealias Options = RaftClientOptions

    /// The addresses of the nodes to ask first, each `host:port`. One of them is enough.
    public var endpoints: [String] { router.endpoints }
    /// The administrative calls, on the connections of this client.
    public let admin: AdminClient
    var router: CallRouter { admin.router }
    var options: Options { router.options }

    /// - Parameters:
    ///   - endpoints: the addresses of the nodes to ask first; at least one.
    ///   - tls: a certificate of role `client` for key-value calls, or of role `admin` for administrative calls such as
    ///     `status` and `changeMembership`.
    ///   - group: runs the connections. The client does not shut it down.
    ///   - options: timeouts, sessions and the choice of nodes.
    public convenience init(
        endpoints: [String], tls: TLSContext, group: any EventLoopGroup, options: Options = Options()
    ) {
        self.init(CallRouter(endpoints: endpoints, tls: tls, group: group, options: options))
    }

    package init(_ router: CallRouter) { admin = AdminClient(router) }

    /// Keeps the client's sessions alive while it has nothing to write.
    ///
    /// Does nothing without `Options.usesSessions`, or before the first write. If a session has expired, the next
    /// write registers a new one.
    public func keepSessionsAlive(timeout: Duration? = nil) async throws(RaftClientError) {
        try await router.keepSessionsAlive(timeout: timeout)
    }

    // MARK: Calls

    /// Sets a key.
    ///
    /// `timeout` is the timeout of the whole call; nil for `Options.timeout`.
    public func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil
    ) async throws(RaftClientError) -> PutResult {
        try await router.write(ClientMethods.put, timeout) {
            PutRequest(key: key, value: value, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try PutResult(decoding: bytes)
        }
    }

    /// Deletes a key, if it exists.
    public func delete(_ key: [UInt8], timeout: Duration? = nil) async throws(RaftClientError) -> DeleteResult {
        try await router.write(ClientMethods.delete, timeout) {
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
        try await router.write(ClientMethods.compareAndSwap, timeout) {
            CompareAndSwapRequest(
                key: key, expectation: expectation, value: value, session: $0, forwards: options.forwardsWrites
            ).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try SwapResult(decoding: bytes)
        }
    }

    /// Returns once everything that was committed before this call is on disk in so many zones: for a single write that must
    /// survive the loss of a zone, in a cluster that does not ask for that with every write (`setDurableZones`).
    ///
    /// An error changes nothing about the write, which stays committed.
    public func untilDurable(inZones count: Int, timeout: Duration? = nil) async throws(RaftClientError) {
        try await router.call(
            ClientMethods.awaitCopies, AwaitCopiesRequest(zones: count).encoded(), isRead: true, timeout
        ) { _ throws(RPCStatus) in }
    }

    /// Reads a key. Returns nil if it is absent.
    public func get(
        _ key: [UInt8], _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValue? {
        let request = GetRequest(key: key, consistency: consistency)
        let response = try await router.call(
            ClientMethods.get, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: router.nextReadEndpoint, timeout
        ) {
            bytes throws(RPCStatus) in try GetResponse(decoding: bytes, key: key)
        }
        return response.found
    }

    /// Reads the first entries of a range.
    ///
    /// The range includes `from` and excludes `upTo`; by default it has no bounds. Without a `limit`, the page has as
    /// many entries as the server sends in one answer.
    public func range(
        from: [UInt8] = [], upTo: [UInt8]? = nil, limit: Int? = nil, _ consistency: Consistency = .linearizable,
        timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValuePage {
        let limit = limit.map { UInt32(clamping: max($0, 1)) } ?? 0
        let request = RangeRequest(from: from, upTo: upTo, limit: limit, consistency: consistency)
        return try await router.call(
            ClientMethods.range, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: router.nextReadEndpoint, timeout
        ) {
            bytes throws(RPCStatus) in try KeyValuePage(decoding: bytes)
        }
    }

}

extension SnapshotDownload {
    /// Reads a snapshot on the connections of a key-value client.
    public init(_ client: KeyValueClient, of endpoint: String, _ id: SnapshotID, timeout: Duration? = nil) {
        self.init(client.admin, of: endpoint, id, timeout: timeout)
    }
}
