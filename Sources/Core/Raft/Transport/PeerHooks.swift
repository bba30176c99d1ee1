/// What this library's transports need from a node beyond the public methods of ``PeerReceiver``. Each hook may be called on
/// any thread.
@_documentation(visibility: internal)
public struct PeerHooks: Sendable {
    /// Looks up a peer's standing in the node's configuration.
    package let standing: @Sendable (NodeID) -> PeerStanding
    /// Whether the node leads, has committed an entry since it first got this token, and can take the member's vote away.
    ///
    /// A member with damaged data asks this before it sets the data aside. It runs no node, so it asks each time that its
    /// leader calls.
    package let takesBack: @Sendable (_ peer: NodeID, _ token: UInt64) -> Bool
    /// The generation of the node's cluster, with those that it has superseded.
    package let generation: @Sendable () -> ClusterGeneration
    /// Tells the node the generation of a peer whose certificate names this cluster and that peer.
    package let meet: @Sendable (_ peer: NodeID, ClusterGeneration) -> Void
    /// What the node tells a member that is about to recover the cluster.
    package let report: (@Sendable () -> OldMember)?

    package init(
        standing: @escaping @Sendable (NodeID) -> PeerStanding,
        takesBack: @escaping @Sendable (_ peer: NodeID, _ token: UInt64) -> Bool,
        generation: @escaping @Sendable () -> ClusterGeneration,
        meet: @escaping @Sendable (_ peer: NodeID, ClusterGeneration) -> Void,
        report: (@Sendable () -> OldMember)? = nil
    ) {
        self.standing = standing
        self.takesBack = takesBack
        self.generation = generation
        self.meet = meet
        self.report = report
    }
}
