internal import Raft

/// Which generations a client accepts on a connection. It is in the client's first frame, and the server's generation is in
/// the server's. So both sides reach the same verdict, before any call is served.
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
    /// Takes the other side's bytes, which are empty before release 0.5.0.
    let refusal: ([UInt8]) -> String?

    static func serving(_ generation: ClusterGeneration) -> GenerationExchange {
        GenerationExchange(own: generation.encoded) { GenerationDemand(decoding: $0)?.refusal(of: generation) }
    }
}
