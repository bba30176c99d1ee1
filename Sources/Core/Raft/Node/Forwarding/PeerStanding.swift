/// What a peer is in this node's configuration. It decides for whom the peer may speak.
package enum PeerStanding: Sendable {
    case stranger, witness, learner, voter

    package init(of node: NodeID, in configuration: ClusterConfiguration?) {
        guard let configuration, let member = configuration.member(node) else {
            self = .stranger
            return
        }
        self = member.isWitness ? .witness : configuration.isVoter(node) ? .voter : .learner
    }

    /// Returns why the peer may not forward a call; nil if it may.
    ///
    /// A witness has no clients. Only a voter speaks for an administrator: as the leader it could do the same.
    package func refusal(of node: NodeID, forAdministrator: Bool) -> String? {
        switch self {
        case .stranger: "node \(node) is not a member and may not forward writes; ask another node"
        case .witness: "node \(node) is a witness and may not forward writes; ask another node"
        case .learner where forAdministrator:
            "node \(node) is a learner and may not speak for an administrator; ask a voter"
        case .learner, .voter: nil
        }
    }
}

/// Lets a leader compare a forwarded command with the member and the caller that it comes from.
package final class ForwardCheck<Command>: Sendable {
    /// Returns why the sender may not propose the command; nil if it may. Throws if the command is held.
    package typealias Refusal = @Sendable (Command, ForwardRequest, PeerStanding) throws -> String?

    let refusal: Refusal
    package init(_ refusal: @escaping Refusal) { self.refusal = refusal }
}
