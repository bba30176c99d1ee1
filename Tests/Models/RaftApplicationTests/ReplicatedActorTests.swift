import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

private struct Shelf: ReplicatedActor {
    static let kind = "shelf"
    static let messages: [any ActorMessage<Self>.Type] = [
        Fill.self, Take.self, Order.self, Clear.self, Gamble.self, Weigh.self,
    ]
    static let queries: [any ActorQuery<Self>.Type] = [Stock.self]
    typealias Effect = String
    var stock = 0

    mutating func fire(_ count: Int, in context: inout Context) {
        stock += count
        context.request("\(count) for \(context.id)")
    }
}

private struct Fill: ActorMessage {
    static let name = "fill"
    var count: Int
    func apply(to shelf: inout Shelf) { shelf.stock += count }
}

private struct Take: ActorMessage {
    enum Reply: Codable, Equatable {
        case taken
        case only(Int)
    }
    static let name = "take"
    var count: Int

    func apply(to shelf: inout Shelf) -> Reply {
        guard shelf.stock >= count else { return .only(shelf.stock) }
        shelf.stock -= count
        return .taken
    }
}

/// Replies with the earlier due time. Without seconds it cancels.
private struct Order: ActorMessage {
    static let name = "order"
    var count: Int
    var seconds: Int?

    func apply(to shelf: inout Shelf, in context: inout Shelf.Context) -> LeaderTime? {
        let earlier = context.dueTime(of: count)
        if let seconds { context.setTimer(count, after: .seconds(seconds)) } else { context.cancelTimer(count) }
        return earlier
    }
}

private struct Clear: ActorMessage {
    static let name = "clear"
    func apply(to shelf: inout Shelf, in context: inout Shelf.Context) { context.remove() }
}

private struct Gamble: ActorMessage {
    static let name = "gamble"
    func apply(to shelf: inout Shelf) { shelf.stock = .random(in: 0 ... .max) }
}

private struct Weigh: ActorMessage {
    static let name = "weigh"
    var grams = 0.0
    var note = ""
    func apply(to shelf: inout Shelf) {}
}

private struct Unlisted: ActorMessage {
    static let name = "fill"
    var count = 1
    func apply(to shelf: inout Shelf) {}
}

private struct Stock: ActorQuery {
    static let name = "stock"
    func answer(from shelf: Shelf) -> Int { shelf.stock }
}

private enum Store: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Shelf.self]
    static func allows(_ call: ActorCall) -> Bool {
        call.id == call.callerName && (call.message as? Fill)?.count ?? 0 < 10
    }
}

/// A later `Shelf`. With a `Factor` of more than one byte, it treats old messages differently.
private struct Rack<Factor: Sendable>: ReplicatedActor {
    static var kind: String { "shelf" }
    static var messages: [any ActorMessage<Self>.Type] { [Load.self] }
    var stock = 0
    var label: String?

    struct Load: ActorMessage {
        static var name: String { "fill" }
        var count: Int
        var label: String?
        var requiredVersion: UInt32 { label == nil ? 0 : 1 }

        func apply(to rack: inout Rack) {
            rack.stock += count * MemoryLayout<Factor>.size
            rack.label = label
        }
    }
}

private struct Basket<Content: Codable & Sendable>: ReplicatedActor {
    static var kind: String { "basket" }
    static var messages: [any ActorMessage<Self>.Type] { [] }
    var content: [Content] = []
}

private struct Echo: ReplicatedActor {
    static let kind = "echo"
    static let messages: [any ActorMessage<Self>.Type] = [Pair.self]

    struct Pair: ActorMessage {
        static let name = "pair"
        func apply(to echo: inout Echo) -> (Int, Int) { (1, 2) }
    }
}

private final class Object: Codable, Sendable {}

private enum Later<First: ReplicatedActor>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [First.self, Basket<Int>.self] }
    static var version: UInt32 { 1 }
    static func allows(_ call: ActorCall) -> Bool { true }
}

private enum Only<Kind: ReplicatedActor>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [Kind.self] }
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Replicated actors")
struct ReplicatedActorTests {
    private typealias Group = ActorGroup<Store>

    private func expectError(_ text: String, _ body: () throws -> Void) {
        let error = #expect(throws: (any Error).self, performing: body)
        #expect(error.map { "\($0)" }?.contains(text) == true, "\(text) is not in \(error as Any)")
    }

    @Test("Each message has its own reply, ids are bytes, and queries create nothing")
    func replies() throws {
        let cluster = try TestCluster(Store.self)
        try cluster.send(Fill(count: 3), to: "caf\u{E9}")
        #expect(try cluster.send(Take(count: 2), to: "caf\u{E9}") == .taken)
        #expect(try cluster.send(Take(count: 2), to: "caf\u{E9}") == .only(1))
        #expect(try cluster.query(Stock(), of: "cafe\u{301}") == 0)
        #expect(try cluster.query { $0.actorCount } == 1)
    }

    @Test("Timers belong to their actor, outlive snapshots and restarts, and end with it")
    func timers() throws {
        let cluster = try TestCluster(Store.self)
        for id in ["kept", "cancelled", "removed", "reborn"] {
            #expect(try cluster.send(Order(count: 5, seconds: 600), to: id) == nil)
        }
        for id in ["removed", "reborn"] { try cluster.send(Clear(), to: id) }
        for _ in 1...20 { try cluster.send(Fill(count: 1), to: "reborn") }
        for node in [1, 2, 3] as [NodeID] { try cluster.restart(node) }
        #expect(try cluster.send(Order(count: 5), to: "cancelled") != nil)
        var keys: [String] = []
        cluster.onEffect(of: Shelf.self) { _, _, key in
            keys.append(key)
            if keys.count == 1 { throw Unexpected("the first attempt fails") }
        }
        try cluster.skipTime(by: .seconds(600))
        let stocks = try cluster.query { group in
            let group = copy group
            return ["kept", "cancelled", "removed", "reborn"].map { group[Shelf.self, $0]?.stock }
        }
        #expect(stocks == [5, 0, nil, 20])
        #expect(cluster.effects(of: Shelf.self).map(\.effect) == ["5 for kept"])
        #expect(keys.count == 2 && Set(keys).count == 1)
    }

    @Test("Unlisted, oversized, unencodable and forbidden calls change nothing")
    func refusals() throws {
        let (cluster, ann) = (try TestCluster(Store.self) { $0.maximumCommandBytes = 1000 }, "raft://test/client/ann")
        expectError("Shelf.messages") { try cluster.send(Unlisted(), to: "a") }
        expectError("Store.actors") { try cluster.send(Echo.Pair(), to: "a") }
        expectError("has 0 bytes") { try cluster.send(Clear(), to: "") }
        expectError("has 256 bytes") { try cluster.send(Clear(), to: String(repeating: "x", count: 256)) }
        expectError("maximumCommandBytes") {
            try cluster.send(Weigh(note: String(repeating: "x", count: 999)), to: "a")
        }
        expectError("NaN") { try cluster.send(Weigh(grams: .nan), to: "a") }
        expectError("may not send") { try cluster.send(Fill(count: 1), to: "bob", as: ann) }
        expectError("may not send") { try cluster.send(Fill(count: 10), to: "ann", as: ann) }
        expectError("may not ask") { _ = try cluster.query(Stock(), of: "bob", as: ann) }
        try cluster.send(Fill(count: 9), to: "ann", as: ann)
        #expect(try cluster.query(Stock(), of: "ann", as: ann) == 9)
        #expect(try cluster.query { $0.actorCount } == 1)
    }

    @Test("Wrong declarations are refused at the start")
    func declarations() {
        expectError("\"basket\" twice") { _ = try TestCluster(Later<Basket<String>>.self) }
        expectError("make it Codable") { _ = try TestCluster(Only<Echo>.self) }
        expectError("holds an object") { _ = try TestCluster(Only<Basket<Object>>.self) }
    }

    @Test("A message that uses chance is named with its actor and field")
    func chance() {
        expectError("shelf[\"tea\"].stock") {
            let cluster = try TestCluster(Store.self)
            try cluster.send(Gamble(), to: "tea")
            _ = try cluster.query(Stock(), of: "tea")
        }
    }

    @Test("A release with renamed types, a new field and a new kind replaces the old one, and can go back")
    func upgrade() throws {
        let cluster = try TestCluster(from: TestRelease(Store.self), to: TestRelease(Later<Rack<Int8>>.self))
        try cluster.upgrade(1)
        for _ in 1...12 { try cluster.send(Rack<Int8>.Load(count: 1), to: "tea") }
        try cluster.downgrade(1)
        for node in [1, 2, 3] as [NodeID] { try cluster.upgrade(node) }
        try cluster.raiseVersion()
        try cluster.send(Rack<Int8>.Load(count: 1, label: "green"), to: "tea")
        #expect(try cluster.queryEverywhere { $0[Rack<Int8>.self, "tea"]?.stock } == [13, 13, 13])
        #expect(
            try ActorGroup<Later<Rack<Int8>>>.Command(Rack<Int8>.Load(count: 1, label: ""), to: "a").requiredVersion
                == 1)
    }

    @Test("A release that treats old messages differently does not start")
    func changedReplay() throws {
        let cluster = try TestCluster(from: TestRelease(Store.self), to: TestRelease(Later<Rack<Int16>>.self))
        try cluster.send(Rack<Int16>.Load(count: 1), to: "tea")
        expectError("shelf[].stock") { try cluster.upgrade(1) }
    }

    @Test("A command is a CBOR list, and no part of it decodes", arguments: [1, 23, 24, 255])
    func commandFormat(idBytes: Int) throws {
        let id = String(repeating: "x", count: idBytes)
        var bytes: [UInt8] = []
        try Group.Command(Take(count: 2), to: id).encode(into: &bytes)
        let json = #"["shelf","\#(id)","take",{"count":2}]"#
        #expect(CodedValue.json(of: bytes[...]) == json)
        #expect(try Group.Command(decoding: bytes[...]).id == id)
        #expect(bytes.indices.allSatisfy { (try? Group.Command(decoding: bytes[..<$0])) == nil })
        expectError("no message \"take\"") { _ = try ActorGroup<Only<Rack<Int8>>>.Command(decoding: bytes[...]) }
        expectError("no kind \"shelf\"") { _ = try ActorGroup<Only<Basket<Int>>>.Command(decoding: bytes[...]) }
    }

    @Test("The group of an actor never changes, and groups get about as many each")
    func hashing() {
        #expect(["tea", "1", "caf\u{E9}"].map { Store.groupIndex(of: "shelf", $0) } == [14, 11, 26])
        let groups = Dictionary(grouping: 0..<6400) { Store.groupIndex(of: "shelf", "\($0)") }
        #expect(groups.count == 32 && groups.values.allSatisfy { (150...250).contains($0.count) })
    }

    @Test("A copy of a table keeps its states while messages go on, and is written in pages")
    func pages() throws {
        var (table, context) = (ActorTable(of: Shelf.self), Group.Context())
        func apply<Message: ActorMessage>(_ message: Message, to id: Int) throws {
            _ = try table.apply(message, by: ActorHandler(Message.self), to: ActorID("\(id)"), in: &context)
        }
        for id in 0..<600 { try apply(Fill(count: id), to: id) }
        let earlier = table
        try apply(Fill(count: 1), to: 0)
        for id in 1..<600 { try apply(Clear(), to: id) }
        var restored = ActorTable(of: Shelf.self)
        try earlier.writePages { try restored.add(page: $0) }
        let shelves: [Shelf] = try (0..<600).compactMap { try restored.state(of: ActorID("\($0)")) }
        #expect(shelves.map(\.stock) == Array(0..<600))
        #expect(try table.count == 1 && (table.state(of: ActorID("0")) as Shelf?)?.stock == 1)
    }

    @Test("A snapshot has the actors in the order of the bytes of their ids")
    func order() throws {
        struct Page: Decodable { var ids: [String] }
        let long = String(repeating: "x", count: 16)
        let ids = ["a", "a\0", "a\0b", "b", "e\u{301}", long, long + "\0", long + "a", long + "b", "z", "\u{E9}"]
        var (table, context) = (ActorTable(of: Shelf.self), Group.Context())
        for id in ids {
            _ = try table.apply(Fill(count: 1), by: ActorHandler(Fill.self), to: ActorID(id), in: &context)
        }
        var found: [String] = []
        try table.writePages { found += try CodedValue.message(Page.self, from: $0, isStrict: false).ids }
        #expect(found.map { Array($0.utf8) } == ids.map { Array($0.utf8) })
    }

    @Test("A reply is the same whether or not it has travelled, and one of another form is an error")
    func replyForms() throws {
        var (group, context) = (Group(), Group.Context())
        let output = try group.apply(Group.Command(Take(count: 1), to: "tea"), in: &context)
        var bytes: [UInt8] = []
        output.encode(into: &bytes)
        for output in [output, Group.Output(decoding: bytes[...])] {
            #expect(try output.reply(to: Take.self) == .only(0))
            try output.reply(to: Fill.self)
            expectError("its reply cannot be read") { _ = try output.reply(to: Order.self) }
        }
    }
}
