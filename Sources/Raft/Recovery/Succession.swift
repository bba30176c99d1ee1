/// How the result of a restore or a recovery relates to earlier generations of its cluster.
package struct Succession: Hashable, Sendable {
    /// The most generations that a node names to a peer.
    package static let maximumNamedCount = 128

    /// Whether the generation of the data stops when it meets the new one, and so do those that it has superseded.
    package var supersedesSource: Bool
    /// Further generations that stop, of which the data knows nothing.
    package var others: [UInt64] = []
    /// The new log begins above this index.
    package var indexFloor: UInt64 = 0
    /// The new revisions of a key-value store are above this one.
    package var revisionFloor: UInt64 = 0

    /// Whether the new generation is only for practice.
    package var isDrill = false

    /// The last digits of a drill's generation id. So the mark reaches every member, status and backup of the drill.
    private static let drillMark: UInt64 = 0xD11_1D11
    private static let markBits: UInt64 = 0xFFF_FFFF

    package init(supersedesSource: Bool) { self.supersedesSource = supersedesSource }

    package static func isDrill(_ generation: UInt64) -> Bool { generation & markBits == drillMark }

    /// Returns the id of the new generation, given a hash or a random number.
    package func generation(from number: UInt64) -> UInt64 {
        isDrill ? number & ~Self.markBits | Self.drillMark : number
    }

    /// The records of the generations that stop, oldest first, and of the new one's attempt.
    func records(
        after old: ClusterConfiguration, of generation: UInt64?, attempt: UInt64 = 1
    ) -> [ClusterConfiguration.Removed] {
        let inherited: [UInt64] = supersedesSource ? old.ancestors.reversed() + [generation ?? 0] : []
        var seen: Set<UInt64> = [0]
        let newest = (inherited + others.sorted()).filter { seen.insert($0).inserted }.reversed()
        let records = ClusterGeneration(id: 0, records: Array(newest), attempt: attempt).records
        return records.prefix(Self.maximumNamedCount).reversed().map {
            .init(id: ClusterConfiguration.ancestorMark, incarnation: Incarnation(rawValue: $0))
        }
    }

    /// Widens a gap after `last`, so that it counts from the floor.
    func widening(_ gap: UInt64, after last: LogID) -> UInt64 {
        let (sum, overflows) = gap.addingReportingOverflow(indexFloor - min(indexFloor, last.index.rawValue))
        return overflows ? .max : sum
    }
}

/// A node that tells peers which generations its cluster has superseded, and learns the same of theirs.
package protocol SuccessionReceiver: PeerReceiver {
    var generation: ClusterGeneration { get }
    /// Called on any thread, for a peer whose certificate names this cluster and `peer`.
    func meet(_ peer: NodeID, of generation: ClusterGeneration)
}
