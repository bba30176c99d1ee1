/// A generation of a cluster of nodes or of hosts, and its place among the others. Members and clients judge by it alike.
package struct ClusterGeneration: Hashable, Sendable {
    /// 0 if it is not known.
    package var id: UInt64
    package var superseded: [UInt64]
    /// The highest `--attempt` of this generation and of those that it was made from.
    package var attempt: UInt32

    package init(id: UInt64, attempt: UInt32 = 1, superseded: [UInt64] = []) {
        (self.id, self.attempt, self.superseded) = (id, attempt, superseded)
    }

    package var isDrill: Bool { Succession.isDrill(id) }

    /// Whether this one names `other`, or is a higher attempt to replace the same generation. A name outweighs a number.
    package func supersedes(_ other: ClusterGeneration) -> Bool {
        if superseded.contains(other.id) { return true }
        return attempt > other.attempt && superseded.contains(where: other.superseded.contains)
            && !other.superseded.contains(id)
    }
}
