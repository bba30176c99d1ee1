internal import Raft
internal import RaftClient
internal import RaftTransport

/// Decides whether the leader accepts a write that another member forwards for a client.
///
/// It accepts only writes that the client could have made at the leader directly.
package struct ForwardedCallers: Sendable {
    private let cluster: String
    private let methods: [String: Method]

    /// - Parameter cluster: the name of this cluster. Clients of other clusters are refused.
    package init(cluster: String) {
        self.cluster = cluster
        methods = Dictionary((ClientMethods.forwarded + [ClientMethods.changeAccess]).map { ($0.name, $0) }) {
            first, _ in first
        }
    }

    /// Returns the reason to refuse a write, or nil to accept it. The identity is checked as strictly as in a
    /// certificate.
    package func refusal(identity: String, method name: String) -> String? {
        let principal: Principal
        do throws(RaftError) { principal = try Principal(uri: identity) } catch { return error.message }
        guard principal.cluster == cluster else {
            return "\(principal) does not belong to the cluster \(cluster)"
        }
        guard let method = methods[name] else {
            return "the method \"\(name)\" cannot be forwarded; only \(methods.keys.sorted()) can"
        }
        guard method.roles.contains(principal.role) else {
            return
                "\(name) is for \(method.roles.map(\.rawValue).sorted().joined(separator: ", ")), not for \(principal)"
        }
        return nil
    }
}
