internal import RaftCommandLine
internal import RaftPlatform

extension ActorClient {
    /// Takes the addresses and the `client` certificate from a context file, as the program `raft` does. Only `ids(of:)`
    /// reads and uses its `admin` certificate.
    ///
    /// - Parameters:
    ///   - context: the file, or its folder. Nil means `$RAFT_CONTEXT`, else `./raft-dev/context.json`, which `dev` writes,
    ///     else `/etc/raft/context.json`.
    ///   - options: timeouts, sessions and the choice of hosts.
    /// - Throws: `RaftError.Code.invalidConfiguration` if the file or its certificate is missing or wrong.
    public convenience init(context: String? = nil, options: Options = Options()) throws(RaftError) {
        let cluster: ClusterContext
        do throws(Failure) { cluster = try .ofService(at: ClusterContext.path(context)) } catch {
            throw RaftError(.invalidConfiguration, error.message)
        }
        @Sendable func tls(_ role: Role) throws(RaftError) -> TLSContext {
            do throws(Failure) { return try cluster.tls(role).context } catch {
                throw RaftError(.invalidConfiguration, error.message)
            }
        }
        try self.init(
            endpoints: cluster.endpoints, options: options, client: { () throws(RaftError) in try tls(.client) },
            administrator: { () throws(RaftError) in try tls(.admin) })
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

extension ClusterContext {
    /// Like `load`, with the advice for a service's own program if there is no file.
    static func ofService(at path: String) throws(Failure) -> ClusterContext {
        let candidates: [String] = [path, path + "/context.json"]
        if candidates.contains(where: { access($0, F_OK) != 0 && errno == ENOENT }) {
            throw Failure(
                .usage,
                "no context file at \(path); run the service's `dev` command in this folder, or set RAFT_CONTEXT to the file of your cluster"
            )
        }
        return try load(path)
    }
}
