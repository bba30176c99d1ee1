internal import Raft

/// Which generations a client accepts on a connection. It is in the client's first frame, and the server's generation is in
/// the server's. So both sides reach the same verdict, before any call is served.
///
/// The generation field of the frame `settings` has these bytes, with little-endian numbers:
///
///     server  the ASCII text `supersedes` · any number of u64 records · u64 0 ·
///             the bitwise complement of its u64 id (id 0: not known)
///     client  u8 kind (0 any, 1 production, 2 drill) · optionally the server's bytes for the latest generation that
///             the client has met
///
/// If the upper half of a record is 0xffffa77e, its lower half is the attempt; without such a record, that is 1. If the
/// upper 21 bits are 0x1ffff3, the next bit says that the generation is pending, and the low 42 bits are its time in
/// milliseconds since 1970, or 0 for none. The other records are the ids of superseded generations. A drill has 0xd111d11
/// in the low 28 bits of its id.
///
/// Generation A supersedes generation B if it lists the id of B. Otherwise it does not if B lists A, or if one is pending.
/// If both have a time, A must have the greater pair of time and id, the ids must differ, and neither may be a drill. If
/// not, A must have the higher attempt, and both must list a common id.
struct GenerationDemand: Hashable {
    enum Kind: UInt8 { case any, production, drill }

    var kind: Kind
    /// The generations that this one supersedes are refused.
    var latest: ClusterGeneration?

    func refusal(of generation: ClusterGeneration) -> String? {
        let id = String(generation.id, radix: 16)
        if let latest, latest.supersedes(generation) {
            return
                "the node is of generation \(id), which \(String(latest.id, radix: 16)) has superseded; stop that node. To return to it, restart the client"
        }
        guard generation.id != 0, kind != .any, generation.isDrill != (kind == .drill) else { return nil }
        return generation.isDrill
            ? "the node is of a drill (generation \(id)), which a client uses only if none of its endpoints has been anything else"
            : "the node is of generation \(id), but this client uses a drill; give the members of the drill their own addresses"
    }

    var encoded: [UInt8] { [kind.rawValue] + (latest?.encoded ?? []) }
}

extension GenerationDemand {
    init?(decoding bytes: [UInt8]) {
        guard let kind = bytes.first.flatMap(Kind.init) else { return nil }
        self.init(kind: kind, latest: ClusterGeneration(decoding: bytes.dropFirst()))
    }
}

/// One side's part in that exchange.
struct GenerationExchange {
    let own: [UInt8]
    /// Takes the other side's bytes, which are empty if it names no generation.
    let refusal: ([UInt8]) -> String?

    static func serving(_ generation: ClusterGeneration) -> GenerationExchange {
        GenerationExchange(own: generation.encoded) { GenerationDemand(decoding: $0)?.refusal(of: generation) }
    }
}
