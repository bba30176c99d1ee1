internal import CProtobufC
internal import CRaftProtos
internal import Raft

extension ReleasedWire {
    /// The generation was a field of bytes, and the question about a recovery was an empty hello.
    static let hello = Translation(
        toReleased: { bytes in
            rewrite(bytes, raft__peer__v1__hello__unpack) { hello, arena in
                guard hello.asks_about_recovery == 0 else { return [] }
                hello.superseded = arena.bytes(ClusterGeneration(hello.generation)?.encoded ?? [])
                hello.generation = nil
                return ProtobufCodec.encode(hello)
            }
        },
        fromReleased: { bytes in
            guard !bytes.isEmpty else { return PeerCodec.recoveryQuestion }
            return rewrite(bytes, raft__peer__v1__hello__unpack) { hello, arena in
                hello.generation = ClusterGeneration(decoding: ProtobufCodec.bytes(hello.superseded))?.fields(in: arena)
                hello.superseded = ProtobufCBinaryData()
                return ProtobufCodec.encode(hello)
            }
        })

    private static let removed = Array("removed".utf8)
    private static let recovered = Array("recovered".utf8)
    /// The token follows as a `u64`.
    private static let rejoin = Array("rejoin?".utf8)

    /// The details began with a word.
    static let helloRefusal = Translation(
        toReleased: { bytes in
            switch HelloRefusal(decoding: bytes) {
            case .removed: removed
            case .recovered: recovered
            case .successor(let generation): generation.encoded
            case .asksToRejoin(let token): rejoin + Wire.bytes(token)
            case nil: []
            }
        },
        fromReleased: { refusal(from: $0)?.encoded ?? [] })

    private static func refusal(from bytes: [UInt8]) -> HelloRefusal? {
        if bytes == removed { return .removed }
        if bytes == recovered { return .recovered }
        guard bytes.starts(with: rejoin) else { return ClusterGeneration(decoding: bytes).map { .successor($0) } }
        var reader = ByteReader(bytes.dropFirst(rejoin.count), of: "a question")
        return (try? reader.take(UInt64.self)).map { .asksToRejoin(token: $0) }
    }
}

/// The settings frame has this form in every version, because it is sent before a version is agreed.
extension ClusterGeneration {
    private static let title = Array("supersedes".utf8)

    /// `supersedes`, then as `u64`: the ``records``, 0, and the complement of the id.
    ///
    /// Release 0.4.0 takes every number for a superseded id, so the id itself must not appear.
    var encoded: [UInt8] {
        (records.prefix(Succession.maximumNamedCount) + [0, ~id]).reduce(into: Self.title) { $0.put($1) }
    }

    /// Nil for other bytes. Release 0.4.0 sends only the records.
    init?(decoding bytes: some Collection<UInt8>) {
        guard bytes.starts(with: Self.title) else { return nil }
        var reader = ByteReader(Array(bytes).dropFirst(Self.title.count), of: "generation")
        var records: [UInt64] = []
        while let record = try? reader.take(UInt64.self), record != 0 { records.append(record) }
        self.init(id: ~((try? reader.take(UInt64.self)) ?? .max), records: records)
    }
}
