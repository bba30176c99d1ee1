/// A generation of a cluster of nodes or of hosts, and its place among the others. Members and clients judge by it alike.
package struct ClusterGeneration: Hashable, Sendable {
    /// 0 if it is not known.
    package var id: UInt64
    /// The rank of the generation that it was made from, plus the number of the attempt.
    package var rank: UInt64
    package var superseded: [UInt64]

    package init(id: UInt64, rank: UInt64 = 0, superseded: [UInt64] = []) {
        (self.id, self.rank, self.superseded) = (id, rank, superseded)
    }

    package var isDrill: Bool { Succession.isDrill(id) }

    /// Whether this one names `other`, or is a later attempt to replace the same generation. A name outweighs a rank.
    package func supersedes(_ other: ClusterGeneration) -> Bool {
        if superseded.contains(other.id) { return true }
        return rank > other.rank && superseded.contains(where: other.superseded.contains)
            && !other.superseded.contains(id)
    }
}

extension ClusterGeneration {
    private static let title = Array("supersedes".utf8)

    /// `supersedes`, then as `u64`: the superseded ids, 0, the rank, and the complement of the id.
    ///
    /// Release 0.4.0 takes every number for a superseded id, so the id itself must not appear.
    package var encoded: [UInt8] {
        (superseded.prefix(Succession.maximumNamedCount) + [0, rank, ~id]).reduce(into: Self.title) { $0.put($1) }
    }

    /// Nil for other bytes. Release 0.4.0 sends only the superseded ids.
    package init?(decoding bytes: some Collection<UInt8>) {
        guard bytes.starts(with: Self.title) else { return nil }
        var reader = ByteReader(Array(bytes).dropFirst(Self.title.count), of: "generation")
        self.init(id: 0)
        while let id = try? reader.take(UInt64.self), id != 0 { superseded.append(id) }
        guard let rank = try? reader.take(UInt64.self), let complement = try? reader.take(UInt64.self) else { return }
        (self.rank, id) = (rank, ~complement)
    }
}

extension ClusterConfiguration {
    /// A rank is stored as a removed member with this id, unless it is the number of ancestors.
    static let rankMark = NodeID(.max - 4)

    var recordedRank: UInt64? { removed.last { $0.id == Self.rankMark }?.incarnation?.rawValue }
    /// See ``ClusterGeneration/rank``.
    var rank: UInt64 { recordedRank ?? UInt64(ancestors.count) }
}
