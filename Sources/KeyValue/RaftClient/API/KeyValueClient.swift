public import NIOCore
package import Raft
public import RaftKeyValueModel
public import RaftTransport

/// A client of a key-value cluster. Any number of concurrent calls can share its connections.
///
/// A call that any node can serve goes to the nearest one that answers. The client measures the round trips on its open
/// connections. Writes and linearizable reads go to the leader. While the client is not connected to it, they go to the
/// nearest node, which forwards a write and asks the leader about a read. Reads also go there if the leader is far away.
///
/// The client repeats a call if that is safe. Reads are always safe to repeat. A write is made in a session, so the
/// cluster applies it only once; without `RaftClientOptions.usesSessions` it is repeated only if it certainly had no effect. A write
/// whose result stays lost throws `RaftClientError.Code.outcomeUnknown`.
///
/// Concurrent puts, deletions and swaps may travel in batches. Each has its own result, and their order is not defined.
/// Writes of up to about 4 KB are batched while four or more are in flight. A batch takes the calls that are ready, and
/// waits for no others. A batched write may time out up to 10 ms late. With `RaftClientOptions.tracer` or
/// `RaftClientOptions.forwardsWrites`, each write is sent alone.
///
/// `withKeyValueClient` closes its client. If you use the initializer, call `close()` yourself.
///
/// If a node leaves a ping unanswered for 0.3 s and three round trips, new calls go to other endpoints, if there are
/// any, and so do pending calls that are safe to repeat. Other pending writes wait until the connection is given up,
/// after six seconds. The client connects again in the background.
public final class KeyValueClient: ClusterAdministration {
    /// The addresses of the nodes to ask first, each `host:port`. While none answers, the client calls the members that it has learned.
    public var endpoints: [String] { router.endpoints }
    /// The administrative calls, on the connections of this client.
    public let admin: AdminClient
    var router: CallRouter { admin.router }
    var options: RaftClientOptions { router.options }

    /// - Parameters:
    ///   - endpoints: the addresses of the nodes to ask first. Without any, calls are refused.
    ///   - tls: a certificate of role `client` for key-value calls, or of role `admin` for administrative calls such as
    ///     `status` and `changeMembership`.
    ///   - group: runs the connections. The client does not shut it down.
    ///   - options: timeouts, sessions and the choice of nodes.
    public convenience init(
        endpoints: [String], tls: TLSContext, group: any EventLoopGroup, options: RaftClientOptions = .init()
    ) {
        self.init(CallRouter.learning(endpoints: endpoints, tls: tls, group: group, options: options)())
    }

    package init(_ router: CallRouter) { admin = AdminClient(router) }

    /// Keeps the client's sessions alive while it has nothing to write.
    ///
    /// Does nothing without `RaftClientOptions.usesSessions`, or before the first write. If a session has expired, the next
    /// write registers a new one.
    package func keepSessionsAlive(timeout: Duration? = nil) async throws(RaftClientError) {
        try await router.keepSessionsAlive(timeout: timeout)
    }

    // MARK: Calls

    /// Sets a key.
    ///
    /// `timeout` is the timeout of the whole call; nil for `RaftClientOptions.timeout`.
    public func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil
    ) async throws(RaftClientError) -> PutResult {
        try await router.writeKey(ClientMethods.put, byteCount: key.count + value.count, timeout) {
            PutRequest(key: key, value: value, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try PutResult(decoding: bytes)
        }
    }

    /// Deletes a key, if it exists.
    public func delete(_ key: [UInt8], timeout: Duration? = nil) async throws(RaftClientError) -> DeleteResult {
        try await router.writeKey(ClientMethods.delete, byteCount: key.count, timeout) {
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
        try await router.writeKey(ClientMethods.compareAndSwap, byteCount: key.count + value.count, timeout) {
            CompareAndSwapRequest(
                key: key, expectation: expectation, value: value, session: $0, forwards: options.forwardsWrites
            ).encoded()
        } decode: {
            bytes throws(RPCStatus) in
            try SwapResult(decoding: bytes)
        }
    }

    /// Returns once everything that was committed before this call is on disk in the given number of zones: for a single write that must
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

    /// Returns the permissions of clients. Needs a certificate of role `admin`.
    package func accessRules(timeout: Duration? = nil) async throws(RaftClientError) -> AccessRules {
        try await router.call(ClientMethods.readAccess, [], isRead: true, timeout) { bytes throws(RPCStatus) in
            try ReadAccessResponse(decoding: bytes).rules
        }
    }

    /// Whether permissions are enabled for all clients. Every client may ask.
    package func enforcesPermissions(timeout: Duration? = nil) async throws(RaftClientError) -> Bool {
        try await router.call(ClientMethods.accessStatus, [], isRead: true, timeout) { bytes throws(RPCStatus) in
            try AccessStatusResponse(decoding: bytes).isEnforced
        }
    }

    /// Changes the permissions of clients. Needs a certificate of role `admin`.
    package func changeAccess(_ change: AccessChange, timeout: Duration? = nil) async throws(RaftClientError) {
        let request = ChangeAccessRequest(change).encoded()
        try await router.call(ClientMethods.changeAccess, request, isRead: false, timeout) { _ in }
    }

    /// Raises the cluster's revision to `revision` if it is lower, and deletes the history before it.
    package func raiseRevision(to revision: UInt64, timeout: Duration? = nil) async throws(RaftClientError) {
        // `isRead` is true because the call is safe to repeat.
        let request = CompactRequest(revision: revision, forwards: false)
        try await router.call(ClientMethods.raiseRevision, request.encoded(), isRead: true, timeout) { _ in }
    }

    // Calls without a task, for programs that make so many concurrent calls that the cost of a task for each would limit
    // them.
    //
    // `completion` is called exactly once, and never before the method returns. Usually it runs on the event loop of the
    // connection, where it must not block or compute for long. If the call had to be repeated, it runs on any thread.

    /// Does the same as ``put(_:_:timeout:)-([UInt8],_,_)``, without a task.
    package func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<PutResult, RaftClientError>) -> Void
    ) {
        guard !options.usesSessions else {
            return router.inTask(completion) { () throws(RaftClientError) in
                try await self.put(key, value, timeout: timeout)
            }
        }
        let request = PutRequest(key: key, value: value, forwards: options.forwardsWrites)
        router.beginWritingKey(ClientMethods.put, request.encoded(), timeout, completion) {
            bytes throws(RPCStatus) in try PutResult(decoding: bytes)
        }
    }

    /// Does the same as ``compareAndSwap(_:expecting:_:timeout:)-([UInt8],_,_,_)``, without a task.
    package func compareAndSwap(
        _ key: [UInt8], expecting expectation: KeyExpectation, _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<SwapResult, RaftClientError>) -> Void
    ) {
        guard !options.usesSessions else {
            return router.inTask(completion) { () throws(RaftClientError) in
                try await self.compareAndSwap(key, expecting: expectation, value, timeout: timeout)
            }
        }
        let request = CompareAndSwapRequest(
            key: key, expectation: expectation, value: value, forwards: options.forwardsWrites)
        router.beginWritingKey(ClientMethods.compareAndSwap, request.encoded(), timeout, completion) {
            bytes throws(RPCStatus) in try SwapResult(decoding: bytes)
        }
    }

    /// Does the same as ``get(_:_:timeout:)-([UInt8],_,_)``, without a task.
    package func get(
        _ key: [UInt8], _ consistency: Consistency = .linearizable, timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<KeyValue?, RaftClientError>) -> Void
    ) {
        let request = GetRequest(key: key, consistency: consistency)
        router.begin(
            ClientMethods.get, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: router.nextReadEndpoint, timeout, completion
        ) {
            bytes throws(RPCStatus) in try GetResponse(decoding: bytes, key: key).found
        }
    }

    // Reads with options, among them reads of past revisions. Nodes of older versions refuse them.

    /// Reads the keys of a range, as they are now or as they were at a past revision.
    ///
    /// A result has at most 10,000 entries and about 1 MiB. To continue it, read from the last key with a zero byte
    /// appended, at `RaftKeyValueModel.KeyQueryResult.revision`: then all parts show the same state.
    ///
    /// - Throws: `RaftClientError.Code.compacted` if the revision is not kept any more, and
    ///   `RaftClientError.Code.refused` if it does not exist yet.
    public func query(
        _ query: KeyQuery, _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyQueryResult {
        let request = QueryRequest(query, consistency: consistency)
        return try await router.call(
            ClientMethods.query, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: router.nextReadEndpoint, timeout
        ) { bytes throws(RPCStatus) in try KeyQueryResult(decoding: bytes) }
    }

    /// Asks one node once, and no other if that fails.
    package func query(_ query: KeyQuery, _ consistency: Consistency, onlyAt endpoint: String)
        async throws(RaftClientError) -> KeyQueryResult
    {
        try await router.ask(
            endpoint, ClientMethods.query, QueryRequest(query, consistency: consistency).encoded(), nil
        ) {
            bytes throws(RPCStatus) in try KeyQueryResult(decoding: bytes)
        }
    }

    /// Reads a key as it was at a past revision. Returns nil if it was absent.
    ///
    /// - Throws: the errors of ``query(_:_:timeout:)``.
    public func get(
        _ key: [UInt8], at revision: UInt64, _ consistency: Consistency = .linearizable, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValue? {
        try await query(KeyQuery(KeyRange(key: key), revision: revision), consistency, timeout: timeout).entries.first
    }
}

extension SnapshotDownload {
    /// Reads a snapshot on the connections of a key-value client.
    package init(_ client: KeyValueClient, of endpoint: String, _ id: SnapshotID, timeout: Duration? = nil) {
        self.init(client.admin, of: endpoint, id, timeout: timeout)
    }
}
