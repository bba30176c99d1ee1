internal import RaftCommandLine

extension ActorClient {
    /// Takes the addresses and the `client` certificate from a context file, as the program `raft` does. Only `ids(of:)`
    /// reads and uses its `admin` certificate.
    ///
    /// - Parameters:
    ///   - context: the file, or its folder. Nil means `$RAFT_CONTEXT`, else `./raft-dev/context.json`, which `dev` writes,
    ///     else `/etc/raft/context.json`.
    ///   - options: timeouts, sessions and the choice of hosts.
    /// - Throws: `RaftError.Code.invalidConfiguration` if the file or its certificate is missing or wrong.
    public convenience init(context: String? = nil, options: RaftClientOptions = .init()) throws(RaftError) {
        let cluster = try ClusterContext.ofClient(context)
        try self.init(
            endpoints: cluster.endpoints, options: options,
            client: { () throws(RaftError) in try cluster.clientTLS(.client) },
            administrator: { () throws(RaftError) in try cluster.clientTLS(.admin) })
    }
}

/// Calls a service's actors for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of `ActorClient.init(context:options:)`.
public func withActorClient<Service: ActorService, Value>(
    _: Service.Type, context: String? = nil, options: RaftClientOptions = .init(),
    _ body: (ActorClient<Service>) async throws -> Value
) async throws -> Value {
    let client = try ActorClient<Service>(context: context, options: options)
    return try await withClosing(client, body) { await client.close() }
}
