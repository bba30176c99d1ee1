internal import Raft

/// The ``ClusterGeneration`` of a node whose cluster has superseded others. A caller sends it in its hello, and a server as
/// the details of a refusal, so an old member gets it whichever side dials.
enum SupersededList {
    /// Nil if there are none.
    static func of(_ receiver: any PeerReceiver) -> ClusterGeneration? {
        guard let own = receiver.peerHooks?.generation(), !own.records.isEmpty else { return nil }
        return own
    }

    static func deliver(_ other: ClusterGeneration, from principal: Principal, to receiver: any PeerReceiver) {
        guard let peer = principal.node, principal.cluster == receiver.hello.cluster else { return }
        receiver.peerHooks?.meet(peer, other)
    }
}
