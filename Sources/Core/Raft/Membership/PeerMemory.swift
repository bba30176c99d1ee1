/// Remembers which incarnation of each other member this node has accepted.
///
/// If a member loses its disk and returns empty under its old id, it must not be taken for the node that made promises
/// under that id (Vanlightly, "How to lose messages on a Kafka cluster": the same holds for Raft).
///
/// The node stores more values here, and may replace them. Under its own id, it remembers that its log began with entries
/// from a leader. Under ids that no node has, it stores the id of the cluster's history, its zone, whether it is a
/// witness, and that a leader has contradicted its committed entries.
public protocol PeerMemory: AnyObject, Sendable {
    /// Returns the first incarnation of `node` that this node accepted, or nil if there is none. Can be called on any
    /// thread.
    func incarnation(of node: NodeID) -> Incarnation?

    /// Stores an incarnation permanently. Returns once it is as durable as the log. Can be called on any thread, and
    /// may block for one write.
    ///
    /// - Throws: If the incarnation cannot be stored. The peer is then refused.
    func remember(_ incarnation: Incarnation, of node: NodeID) throws
}

// The keys of a ``PeerMemory`` that are no members. The last three end with "comm", "zone" and "witn" in ASCII.
extension NodeID {
    /// The commit index at which a leader has contradicted the node.
    package static let contradictionKey = NodeID(.max)
    /// A recent commit index of a replica on a host. A single node starts with what its state machine has applied instead.
    package static let commitKey = NodeID(0xFFFF_FFFF_636F_6D6D as UInt64)
    /// The fingerprint of the node's ``ZoneSetting``.
    package static let zoneKey = NodeID(0xFFFF_FFFF_7A6F_6E65 as UInt64)
    /// The node's own incarnation, once that has stored entries as a witness.
    package static let witnessKey = NodeID(0xFFFF_FFFF_7769_746E as UInt64)
}

/// A peer memory for nodes that keep their log in memory, too.
public final class MemoryPeerMemory: PeerMemory {
    private let known = Locked<[NodeID: Incarnation]>([:])
    public init() {}
    public func incarnation(of node: NodeID) -> Incarnation? { known.withLock { $0[node] } }
    public func remember(_ incarnation: Incarnation, of node: NodeID) throws {
        known.withLock { $0[node] = incarnation }
    }
}
