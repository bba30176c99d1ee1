import RaftApplication
import RaftSimulation
import Testing

private enum FirstStore: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Cart.self]
    static let version: UInt32 = 1
    static func allows(_ call: ActorCall) -> Bool { true }

    struct Cart: ReplicatedActor {
        static let kind = "cart"
        static let messages: [any ActorMessage<Self>.Type] = [Add.self]
        var prices: [Int] = []
        var dollars = 5
    }

    struct Add: ActorMessage {
        enum CodingKeys: String, CodingKey { case unitPrice = "unit_price" }
        struct Receipt: Codable { var count: Int }
        static let name = "add"
        var unitPrice: Int

        func apply(to cart: inout Cart) -> Receipt {
            cart.prices.append(unitPrice)
            return Receipt(count: cart.prices.count)
        }
    }
}

/// Makes each change of the table in docs/reference/safeguards.md.
private enum SecondStore: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Basket.self, Shelf.self]
    static let version: UInt32 = 2
    static func allows(_ call: ActorCall) -> Bool { call.name != Put.name }

    struct Basket: ReplicatedActor {
        enum CodingKeys: String, CodingKey {
            case amounts = "prices"
            case dollars, cents, note
        }
        static let kind = "cart"
        static let messages: [any ActorMessage<Self>.Type] = [Put.self]
        static let migrations = [StateMigration<Self>(to: 2) { $0.cents = $0.dollars.take().map { 100 * $0 } }]
        var amounts: [Int] = []
        var dollars: Int? = 5
        var cents: Int?
        var note: String?
    }

    struct Put: ActorMessage {
        enum CodingKeys: String, CodingKey {
            case amount = "unit_price"
            case giftNote = "gift_note"
        }
        struct Receipt: Codable, Equatable {
            var count: Int
            var cents: Int?
        }
        static let name = "add"
        var amount: Int
        var giftNote: String?
        var requiredVersion: UInt32 { giftNote == nil ? 0 : 2 }

        func apply(to basket: inout Basket, in context: inout Basket.Context) -> Receipt {
            basket.amounts.append(amount)
            basket.note = giftNote
            if context.version >= 2 { context.send(Take(), to: "tea") }
            return Receipt(count: basket.amounts.count, cents: basket.cents)
        }
    }

    struct Shelf: ReplicatedActor {
        static let kind = "shelf"
        static let messages: [any ActorMessage<Self>.Type] = [Take.self]
        var takenCount = 0
    }

    struct Take: ActorMessage {
        static let name = "take"
        var requiredVersion: UInt32 { 2 }

        func apply(to shelf: inout Shelf) -> Int {
            shelf.takenCount += 1
            return shelf.takenCount
        }
    }
}

@Suite("The changes that the manual allows")
struct AllowedChangesTests {
    @Test("They start between messages, can be rolled back, and take effect with the version")
    func forwardsAndBack() throws {
        let cluster = try TestCluster(from: TestRelease(FirstStore.self), to: TestRelease(SecondStore.self))
        var count = 0
        for restart in [cluster.upgrade, cluster.downgrade, cluster.upgrade] {
            for node: NodeID in [1, 2, 3] {
                count += 1
                #expect(try cluster.send(SecondStore.Put(amount: count), to: "ann").count == count)
                try restart(node)
            }
        }
        try cluster.raiseVersion()
        #expect(try cluster.send(SecondStore.Put(amount: 1, giftNote: "a"), to: "ann") == .init(count: 10, cents: 500))
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.send(SecondStore.Take(), to: "tea") == 2)
    }
}
