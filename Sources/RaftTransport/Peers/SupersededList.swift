internal import Raft

/// The generations that a node's cluster has superseded: `supersedes`, then a `u64` for each. A caller sends the list in
/// its hello, and a server as the details of a refusal, so an old member gets it whichever side dials.
enum SupersededList {
    private static let title = Array("supersedes".utf8)

    /// Empty if there are none.
    static func of(_ receiver: any PeerReceiver) -> [UInt8] {
        let generations = (receiver as? any SuccessionReceiver)?.supersededGenerations ?? []
        guard !generations.isEmpty else { return [] }
        return generations.prefix(Succession.maximumNamedCount).reduce(into: title) { $0.put($1) }
    }

    /// Ignores bytes that are no such list.
    static func deliver(_ bytes: [UInt8], from principal: Principal, to receiver: any PeerReceiver) {
        guard bytes.starts(with: title), let peer = principal.node, principal.cluster == receiver.hello.cluster
        else { return }
        var reader = ByteReader(bytes.dropFirst(title.count), of: "generations")
        var generations: [UInt64] = []
        while let generation = try? reader.take(UInt64.self) { generations.append(generation) }
        (receiver as? any SuccessionReceiver)?.meet(peer, superseding: generations)
    }
}
