internal import CProtobufC
internal import CRaftProtos
internal import Raft

/// `raft.peer.v1.HelloRefusal`: what a node tells a caller whose hello it refuses.
enum HelloRefusal: Hashable {
    /// The caller was removed from the cluster.
    case removed
    /// See ``RecoveredMembers``.
    case recovered
    /// See ``SupersededList``.
    case successor(ClusterGeneration)
    /// See ``RejoinQuestion``.
    case asksToRejoin(token: UInt64)

    var encoded: [UInt8] {
        let arena = MessageArena(budget: 4096)
        defer { withExtendedLifetime(arena) {} }
        var message = Raft__Peer__V1__HelloRefusal()
        raft__peer__v1__hello_refusal__init(&message)
        switch self {
        case .removed: message.is_removed = 1
        case .recovered: message.is_recovered = 1
        case .successor(let generation): message.generation = generation.fields(in: arena)
        case .asksToRejoin(let token):
            message.asks_to_rejoin = 1
            message.rejoin_token = token
        }
        return ProtobufCodec.encode(message)
    }

    /// Nil for an ordinary refusal.
    init?(decoding details: [UInt8]) {
        let found = try? ProtobufCodec.decode(details, unpack: raft__peer__v1__hello_refusal__unpack) {
            message -> HelloRefusal? in
            if message.pointee.is_removed != 0 { return .removed }
            if message.pointee.is_recovered != 0 { return .recovered }
            if message.pointee.asks_to_rejoin != 0 { return .asksToRejoin(token: message.pointee.rejoin_token) }
            return ClusterGeneration(message.pointee.generation).map { .successor($0) }
        }
        guard let found else { return nil }
        self = found
    }
}

/// `raft.peer.v1.Generation`.
extension ClusterGeneration {
    init?(_ message: UnsafeMutablePointer<Raft__Peer__V1__Generation>?) {
        guard let message = message?.pointee else { return nil }
        let superseded = UnsafeBufferPointer(start: message.superseded, count: message.n_superseded)
        // 0 stands for a generation that is not known, and must not stop an empty node.
        self.init(id: message.id, records: superseded.filter { $0 != 0 }, attempt: UInt64(message.attempt))
    }

    func fields(in arena: borrowing MessageArena) -> UnsafeMutablePointer<Raft__Peer__V1__Generation> {
        let named = Array(recordsAfterAttempt.prefix(Succession.maximumNamedCount))
        var message = Raft__Peer__V1__Generation()
        raft__peer__v1__generation__init(&message)
        message.id = id
        message.attempt = attempt
        message.superseded = arena.list(named)
        message.n_superseded = named.count
        return arena.one(message)
    }
}
