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

extension ClusterGeneration {
    private static let title = Array("supersedes".utf8)

    /// `supersedes`, then as `u64`: the ``records``, 0, and the complement of the id.
    ///
    /// Release 0.4.0 takes every number for a superseded id, so the id itself must not appear.
    package var encoded: [UInt8] {
        (records.prefix(Succession.maximumNamedCount) + [0, ~id]).reduce(into: Self.title) { $0.put($1) }
    }

    /// Nil for other bytes. Release 0.4.0 sends only the records.
    package init?(decoding bytes: some Collection<UInt8>) {
        guard bytes.starts(with: Self.title) else { return nil }
        var reader = ByteReader(Array(bytes).dropFirst(Self.title.count), of: "generation")
        var records: [UInt64] = []
        while let record = try? reader.take(UInt64.self), record != 0 { records.append(record) }
        self.init(id: ~((try? reader.take(UInt64.self)) ?? .max), records: records)
    }
}
