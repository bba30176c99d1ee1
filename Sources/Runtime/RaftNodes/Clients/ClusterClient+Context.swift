internal import RaftCommandLine
internal import RaftRouting

extension ClusterClient {
    /// Takes the addresses and the `client` certificate from a context file, as the program `raft` does.
    ///
    /// - Parameters:
    ///   - context: the file, or its folder. Nil means `$RAFT_CONTEXT`, else `./raft-dev/context.json`, which `dev` writes,
    ///     else `/etc/raft/context.json`.
    ///   - options: timeouts, sessions and the choice of nodes.
    /// - Throws: `RaftError.Code.invalidConfiguration` if the file or its certificate is missing or wrong.
    public convenience init(context: String? = nil, options: RaftClientOptions = .init()) throws(RaftError) {
        let cluster = try ClusterContext.ofClient(context)
        self.init(checked: cluster.endpoints, tls: try cluster.clientTLS(.client), options: options)
    }
}

/// Calls the cluster of a context file for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of `ClusterClient.init(context:options:)`.
public func withClusterClient<Machine: StateMachine, Value>(
    _: Machine.Type, context: String? = nil, options: RaftClientOptions = .init(),
    _ body: (ClusterClient<Machine>) async throws -> Value
) async throws -> Value {
    let client = try ClusterClient<Machine>(context: context, options: options)
    return try await withClosing(client, body) { await client.close() }
}
