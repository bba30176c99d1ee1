import Testing

@testable import Raft
@testable import RaftApplication

private struct Purse: ReplicatedActor {
    static let kind = "purse"
    static let messages: [any ActorMessage<Self>.Type] = [Fill.self, Refuse.self]
    typealias Timer = Int
    typealias Effect = Int
    var isOpen = true
    var items: [Int] = []

    func fire(_ timer: Int, in context: inout Context) {}

    /// Returns where the items are in memory.
    struct Fill: ActorMessage {
        static let name = "fill"
        var count = 0

        func apply(to purse: inout Purse) -> Int {
            purse.items += Array(repeating: 0, count: count)
            purse.items[0] += 1
            return purse.items.withUnsafeBufferPointer { Int(bitPattern: $0.baseAddress) }
        }
    }

    struct Refuse: ActorMessage {
        enum Deed: Codable, CaseIterable { case nothing, undoneChange, change, timer, effect, message, removal }
        static let name = "refuse"
        var deed: Deed

        func apply(to purse: inout Purse, in context: inout Purse.Context) {
            switch deed {
            case .nothing: break
            case .undoneChange:
                purse.items.append(1)
                purse.items.removeLast()
            // Only once, so that applying it again would not show the change.
            case .change: if purse.items.isEmpty { purse.items = [1] } else { purse.items[0] = -1 }
            case .timer: context.setTimer(0, after: .seconds(1))
            case .effect: context.request(0)
            case .message: context.send(Fill(count: 1), to: "other")
            case .removal: context.remove()
            }
            context.refuse()
        }
    }
}

private enum Purses: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Purse.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Messages that refuse")
struct RefusedMessageTests {
    private func replica(itemCount: Int, version: ClusterVersion = .newest) throws -> LoneReplica<ActorGroup<Purses>> {
        var replica = LoneReplica(ActorGroup<Purses>(), version: version)
        try replica.apply(.init(Purse.Fill(count: itemCount), to: "a"))
        for number in 0..<4 { try replica.apply(.init(Purse.Fill(), to: "a", key: "\(number)")) }
        try replica.apply(.init(Purse.Fill(), to: "a"))
        return replica
    }

    @Test("The key stays free only if the message has done nothing", arguments: [1, 10_000])
    func keys(itemCount: Int) throws {
        for deed in Purse.Refuse.Deed.allCases {
            var replica = try replica(itemCount: itemCount)
            for _ in 0..<2 { try replica.apply(.init(Purse.Refuse(deed: deed), to: "a", key: "k")) }
            let context = replica.machine.context
            #expect(context.keys.count == (deed == .nothing || deed == .undoneChange ? 4 : 5), "\(deed)")
            #expect(context.effects.count == (deed == .effect ? 1 : 0))
        }
    }

    @Test("It creates the actor only if it has done something")
    func creation() throws {
        for deed in Purse.Refuse.Deed.allCases {
            var replica = LoneReplica(ActorGroup<Purses>())
            try replica.apply(.init(Purse.Refuse(deed: deed), to: "new"))
            let exists = replica.machine.application[Purse.self, "new"] != nil
            #expect(exists == [.change, .timer, .effect, .message].contains(deed), "\(deed)")
        }
    }

    @Test("Entries of version 7 replay as before")
    func earlier() throws {
        var replica = try replica(itemCount: 1, version: .lowest)
        for id in ["a", "a", "new"] { try replica.apply(.init(Purse.Refuse(deed: .effect), to: id, key: "k")) }
        #expect(replica.machine.pendingEffectCount == 3 && replica.machine.application.actorCount == 1)
    }

    @Test("A large state is not copied for each message, even between refusals")
    func noCopies() throws {
        var replica = try replica(itemCount: 10_000)
        var places: Set<Int> = []
        for number in 0..<20 {
            places.insert(try replica.apply(.init(Purse.Fill(), to: "a", key: "k\(number)")).reply(to: Purse.Fill.self))
            try replica.apply(.init(Purse.Refuse(deed: .nothing), to: "a", key: "r"))
        }
        #expect(places.count == 1 && replica.machine.application[Purse.self, "a"]?.items[0] == 26)
    }
}
