import Testing

@testable import Raft
@testable import RaftApplication

private struct Tagged: Quota {
    var left = 100
    var tags: Set<String> = []
    var history = [1, 2]
    mutating func use(_ count: Int) { left -= count }
}

private struct Extended: Quota {
    enum CodingKeys: String, CodingKey {
        case remaining = "left"
        case tags, history, note
    }
    var note: String?
    var remaining: Int? = 100
    var tags: Set<String> = []
    var history = [1, 2]
    mutating func use(_ count: Int) { remaining? -= min(count, 5) }
}

private struct RenamedList: Quota {
    enum CodingKeys: String, CodingKey {
        case left, tags
        case past = "history"
    }
    var left = 100
    var tags: Set<String> = []
    var past = [1, 2]
    mutating func use(_ count: Int) { left -= count }
}

/// Encodes a list in its own place.
private struct Cart<Item: Codable & Sendable>: Codable {
    var items: [Item] = []
    init() {}
    init(from decoder: any Decoder) throws { items = try [Item](from: decoder) }
    func encode(to encoder: any Encoder) throws { try items.encode(to: encoder) }
}

private struct Buyer<Item: Codable & Sendable>: Quota {
    var left = 100
    var cart = Cart<Item>()
    mutating func use(_ count: Int) { left -= count }
}

private struct Card: Quota { static let kind = "card" }

private enum WithCards: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Card.self, Extended.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Different releases of actors compare their states")
struct AcrossReleasesTests {
    private func state<Service: ActorService, Target: Quota>(
        _: Service.Type, _: Target.Type, using count: Int = 1
    ) throws -> CodedState {
        var replica = LoneReplica(ActorGroup<Service>())
        try replica.apply(.init(UseQuota<Target>(count: count), to: "ann", key: "first"))
        try replica.apply(.init(UseQuota<Target>(), to: "bob"))
        return try #require(CodedState.of(replica.machine))
    }

    private func areCompared(_ old: CodedState, _ new: CodedState, accepts: Bool = false) -> Bool {
        old.scope(applicationVersion: 1, differsOnPurpose: false)
            == new.scope(applicationVersion: 2, differsOnPurpose: accepts)
    }

    @Test("A new kind, a new property, a rename and an optional type leave the digest alone")
    func allowed() throws {
        let old = try state(Quotas<Tagged>.self, Tagged.self)
        let new = try state(WithCards.self, Extended.self)
        #expect(areCompared(old, new))
        #expect(try CodedDigest(of: old.value).value == CodedDigest(of: new.value).value)
    }

    @Test("Other behaviour is named by its actor and field")
    func changed() throws {
        let old = try state(Quotas<Tagged>.self, Tagged.self, using: 9)
        let new = try state(WithCards.self, Extended.self, using: 9)
        #expect(old.difference(from: new) == #"in quota "ann" (left)"#)
    }

    @Test("Releases that hash equal states differently, or that differ on purpose, are not compared")
    func apart() throws {
        let old = try state(Quotas<Tagged>.self, Tagged.self)
        #expect(!areCompared(old, try state(Quotas<RenamedList>.self, RenamedList.self)))
        #expect(!areCompared(old, old, accepts: true))
    }

    @Test("A nil set deep inside a wrapper changes how its list is hashed, so those releases are not compared")
    func wrapped() throws {
        struct Item: Codable { var price: Int }
        struct TaggedItem: Codable {
            var price: Int
            var tags: Set<String>?
        }
        let old = try state(Quotas<Buyer<Item>>.self, Buyer<Item>.self)
        #expect(!areCompared(old, try state(Quotas<Buyer<TaggedItem>>.self, Buyer<TaggedItem>.self)))
    }
}
