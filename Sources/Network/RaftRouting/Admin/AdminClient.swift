public import Raft
public import RaftTransport

/// Administers a cluster of servers or embedded nodes, or one group of many. Any number of tasks can share it.
///
/// Its calls are those of ``ClusterAdministration``.
public struct AdminClient: ClusterAdministration {
    package let router: CallRouter
    public var admin: AdminClient { self }

    /// Connects with the first call. Call ``ClusterAdministration/close()`` in the end.
    ///
    /// - Parameters:
    ///   - endpoints: `host:port` of some members, of which one must answer. It learns no others but the leader.
    ///   - name: for hosts of many groups, the group to administer.
    ///   - tls: a certificate of role `admin`.
    ///   - options: timeouts and retries.
    /// - Throws: `RaftError.Code.transport` for a certificate that cannot be used, `invalidConfiguration` without endpoints.
    public init(
        endpoints: [String], inGroup name: String? = nil, tls: TLSFiles, options: RaftClientOptions = .init()
    ) throws(RaftError) {
        try CallRouter.check(endpoints: endpoints)
        router = CallRouter(endpoints: endpoints, inGroup: name, tls: try TLSContext(tls), options: options)
    }

    package init(_ router: CallRouter) { self.router = router }
}

/// Administers a cluster for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of ``AdminClient/init(endpoints:inGroup:tls:options:)``.
public func withAdminClient<Value>(
    endpoints: [String], inGroup name: String? = nil, tls: TLSFiles, options: RaftClientOptions = .init(),
    _ body: (AdminClient) async throws -> Value
) async throws -> Value {
    let client = try AdminClient(endpoints: endpoints, inGroup: name, tls: tls, options: options)
    return try await withClosing(client, body) { await client.close() }
}

/// Runs `body`, and then `close` even if it has thrown.
package func withClosing<Client, Value>(
    _ client: Client, _ body: (Client) async throws -> Value, close: () async -> Void
) async throws -> Value {
    do {
        let value = try await body(client)
        await close()
        return value
    } catch {
        await close()
        throw error
    }
}
