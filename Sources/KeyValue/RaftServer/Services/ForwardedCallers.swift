package import Raft
internal import RaftClient
package import RaftKeyValue
internal import RaftKeyValueModel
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
        return method.admits(principal) ? nil : method.refusal(of: principal)
    }

    /// Returns why a command cannot be that of the caller whom its member names; nil if it can.
    package static func refusal(of command: KeyValueCommand, _ request: ForwardRequest, from standing: PeerStanding)
        -> String?
    {
        var (inner, author) = (StoreCommand(command), Caller.unnamed)
        if case .request(let named, let enclosed) = inner { (inner, author) = (enclosed, named) }
        switch inner {
        case .setQuota(let quota):
            return request.caller == StateKeeper.caller && quota.member == request.sender.rawValue ? nil : mismatch
        case .changeAccess:
            guard request.caller?.method == ClientMethods.changeAccess.name else { return mismatch }
            return standing.refusal(of: request.sender, forAdministrator: true)
        case .checkpointLeases, .raiseRevision, .request: return mismatch
        case .put, .delete, .compareAndSwap, .transaction, .compact, .grant, .revoke, .refuse: break
        }
        guard isOfClient(request), author != .member else { return mismatch }
        guard case .user(let name) = author else { return nil }
        let own = request.caller?.identity.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }
        return own?.elementsEqual(name.utf8.reversed()) == true ? nil : mismatch
    }

    private static let mismatch = "the command needs other rights than those of its caller; check the node that sent it"

    private static func isOfClient(_ request: ForwardRequest) -> Bool {
        request.caller?.method.hasPrefix("raft.client.") == true
    }
}
