internal import RaftCommandLine
internal import RaftPlatform

extension ActorClient {
    /// Takes the addresses and the `client` certificate from a context file, as the program `raft` does.
    ///
    /// - Parameters:
    ///   - context: the file, or its folder. Nil means `$RAFT_CONTEXT`, else `./raft-dev/context.json`, which `dev` writes,
    ///     else `/etc/raft/context.json`.
    ///   - options: timeouts, sessions and the choice of hosts.
    /// - Throws: `RaftError.Code.invalidConfiguration` if the file or its certificate is missing or wrong.
    public convenience init(context: String? = nil, options: Options = Options()) throws(RaftError) {
        let (endpoints, tls) = try findCluster(at: ClusterContext.path(context))
        try self.init(endpoints: endpoints, tls: tls, options: options)
    }
}

/// Calls a service's actors for as long as `body` takes, and closes the client.
///
/// The parameters and errors are those of `ActorClient.init(context:options:)`.
public func withActorClient<Service: ActorService, Value>(
    _: Service.Type, context: String? = nil, options: ActorClient<Service>.Options = .init(),
    _ body: (ActorClient<Service>) async throws -> Value
) async throws -> Value {
    let client = try ActorClient<Service>(context: context, options: options)
    return try await withClosing(client, body) { await client.close() }
}

private func findCluster(at path: String) throws(RaftError) -> (endpoints: [String], tls: TLSFiles) {
    let candidates: [String] = [path, path + "/context.json"]
    if candidates.contains(where: { access($0, F_OK) != 0 && errno == ENOENT }) {
        throw RaftError(
            .invalidConfiguration,
            "no context file at \(path); run the service's `dev` command in this folder, or set RAFT_CONTEXT to the file of your cluster"
        )
    }
    do throws(Failure) {
        let context = try ClusterContext.load(path)
        return (context.endpoints, try context.tls(.client).files)
    } catch {
        throw RaftError(.invalidConfiguration, error.message)
    }
}
