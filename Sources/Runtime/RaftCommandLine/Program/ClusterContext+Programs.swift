package import Raft
internal import RaftPlatform
package import RaftTransport

extension ClusterContext {
    /// Like `load`, with the advice for a service's own program if there is no file.
    package static func ofService(at path: String) throws(Failure) -> ClusterContext {
        let candidates: [String] = [path, path + "/context.json"]
        if candidates.contains(where: { access($0, F_OK) != 0 && errno == ENOENT }) {
            throw Failure(
                .usage,
                "no context file at \(path); run the service's `dev` command in this folder, or set RAFT_CONTEXT to the file of your cluster"
            )
        }
        return try load(path)
    }

    /// Finds the context of a program's client, as `raft` does.
    package static func ofClient(_ given: String?) throws(RaftError) -> ClusterContext {
        do { return try ofService(at: path(given)) } catch { throw RaftError(.invalidConfiguration, error.message) }
    }

    /// Reads the certificate for a program's client.
    package func clientTLS(_ role: Role) throws(RaftError) -> TLSContext {
        do { return try tls(role).context } catch { throw RaftError(.invalidConfiguration, error.message) }
    }
}
