internal import RaftClient
internal import RaftKeyValueModel

/// The cluster that an import writes to. Tests provide their own.
protocol ImportTarget: Sendable {
    func read(_ query: KeyQuery) async throws(RaftClientError) -> KeyQueryResult
    func write(_ transaction: NestedTransaction) async throws(RaftClientError)
    func leases() async throws(RaftClientError) -> [LeaseSummary]
    /// Whether permissions are enabled for all clients.
    func enforcesPermissions() async throws(RaftClientError) -> Bool
    /// Returns false if the lease has ended.
    func keepAlive(_ lease: UInt64) async throws(RaftClientError) -> Bool
    /// Raises the cluster's revision to `revision` if it is lower, and deletes the history before it.
    func raiseRevision(to revision: UInt64) async throws(RaftClientError)
}

struct ClusterTarget: ImportTarget {
    let client: KeyValueClient

    func read(_ query: KeyQuery) async throws(RaftClientError) -> KeyQueryResult { try await client.query(query) }
    func write(_ transaction: NestedTransaction) async throws(RaftClientError) { _ = try await client.txn(transaction) }
    func leases() async throws(RaftClientError) -> [LeaseSummary] { try await client.leases() }
    func enforcesPermissions() async throws(RaftClientError) -> Bool { try await client.enforcesPermissions() }
    func keepAlive(_ lease: UInt64) async throws(RaftClientError) -> Bool {
        try await client.keepLeaseAlive(lease) != nil
    }
    func raiseRevision(to revision: UInt64) async throws(RaftClientError) {
        try await client.raiseRevision(to: revision)
    }
}
