/// A generation of a cluster of nodes or of hosts, and its place among the others. Members and clients judge by it alike.
package struct ClusterGeneration: Hashable, Sendable {
    /// 0 if it is not known.
    package var id: UInt64
    package var superseded: [UInt64]
    /// The highest `--attempt` of this generation and of those that it was made from.
    package var attempt: UInt32

    /// An attempt above 1 is stored among the superseded ids, with these upper bits. So every release keeps it, and
    /// passes it on to backups and recoveries.
    private static let attemptMark: UInt64 = 0xFFFF_A77E

    package init(id: UInt64, attempt: UInt32 = 1, superseded: [UInt64] = []) {
        (self.id, self.attempt, self.superseded) = (id, attempt, superseded)
    }

    package init(id: UInt64, records: [UInt64], attempt least: UInt64 = 1) {
        let attempts = records.filter { $0 >> 32 == Self.attemptMark }.map(UInt32.init(truncatingIfNeeded:))
        self.init(
            id: id, attempt: attempts.reduce(UInt32(clamping: max(least, 1)), max),
            superseded: records.filter { $0 >> 32 != Self.attemptMark })
    }

    /// The attempt and the superseded ids, as they are stored. The attempt comes first, because lists are cut at their end.
    package var records: [UInt64] {
        (attempt > 1 && !superseded.isEmpty ? [Self.attemptMark << 32 | UInt64(attempt)] : []) + superseded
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
