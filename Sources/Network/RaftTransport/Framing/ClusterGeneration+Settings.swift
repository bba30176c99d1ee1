internal import Raft

/// The form of a generation in a settings frame.
extension ClusterGeneration {
    private static let title = Array("supersedes".utf8)

    /// `supersedes`, then as `u64`: the ``records``, 0, and the complement of the id.
    var encoded: [UInt8] {
        (records.prefix(Succession.maximumNamedCount) + [0, ~id]).reduce(into: Self.title) { $0.put($1) }
    }

    /// Nil for other bytes.
    init?(decoding bytes: some Collection<UInt8>) {
        guard bytes.starts(with: Self.title) else { return nil }
        var reader = ByteReader(Array(bytes).dropFirst(Self.title.count), of: "generation")
        var records: [UInt64] = []
        while let record = try? reader.take(UInt64.self), record != 0 { records.append(record) }
        self.init(id: ~((try? reader.take(UInt64.self)) ?? .max), records: records)
    }
}
