internal import Raft
public import RaftKeyValueModel
internal import RaftTransport

// Reads with options, among them reads of past revisions. Nodes of older versions refuse them.

extension KeyValueClient {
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
