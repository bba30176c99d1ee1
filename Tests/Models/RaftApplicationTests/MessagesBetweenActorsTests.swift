import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

@Suite("Messages between actors")
struct MessagesBetweenActorsTests {
    private typealias Fly = Pigeon.Fly
    private typealias Cluster = TestCluster<ActorGroup<Loft>>
    private let ann = "raft://test/client/ann"

    private func diary(of id: String, _ cluster: Cluster) throws -> [String] {
        try cluster.deliverMessages()
        return try cluster.query(Pigeon.Diary(), of: id)
    }

    @Test(
        "They arrive once and in order, through crashes and partitions",
        arguments: firstUnlessExhaustive(1...4 as ClosedRange<UInt64>))
    func faults(seed: UInt64) throws {
        let cluster = try TestCluster(Loft.self, seed: seed)
        var number = 0
        let acknowledged = try cluster.runWithFaults(for: .seconds(15)) { _ in
            number += 1
            return try? .init(Fly.note("\(number)", to: "b"), to: "a")
        }
        let arrived = try diary(of: "b", cluster).compactMap { Int($0.prefix { $0 != " " }) }
        #expect(try arrived == diary(of: "a", cluster).compactMap { Int($0) })
        #expect(Set(arrived).count == arrived.count)
        #expect(acknowledged.count > 10)
        for case (let command, _) in acknowledged {
            guard case .note(let text, _)? = command.message as? Fly else { continue }
            #expect(arrived.contains { "\($0)" == text })
        }
    }

    @Test("The receiver sees the sender, a reply comes back as a message, and a timer can send")
    func replies() throws {
        let cluster = try TestCluster(Loft.self)
        try cluster.send(Fly.ask("hello", to: "b"), to: "a")
        try cluster.send(Fly.setAlarm(to: "b"), to: "c")
        try cluster.advance(by: .seconds(2))
        #expect(try diary(of: "a", cluster) == ["hello is number 1 at b"])
        #expect(try diary(of: "b", cluster) == ["hello from a", "alarm from c"])
        try cluster.send(Pigeon.Word("hello"), to: "c")
        #expect(try diary(of: "c", cluster) == ["hello from outside"])
    }

    @Test("Clients can send neither a closed message nor a reply")
    func closed() throws {
        let cluster = try TestCluster(Loft.self)
        #expect(throws: RaftError.self) { try cluster.send(Pigeon.Word("hello"), to: "a", as: ann) }
        #expect(throws: RaftError.self) { try cluster.send(Pigeon.Counted(.init(""), reply: 1), to: "a", as: ann) }
    }

    @Test("What cannot be delivered comes back with its reason, and the next message arrives")
    func undelivered() throws {
        let cases: [(Fly, String)] = [
            (.sendUnlisted(to: "b"), "unlisted is back: Pigeon.messages has no message"),
            (.askWithUnlistedReply(to: "b"), "hello is back: its reply unlisted-reply is not listed"),
            (.tell(["hello"], to: ""), "hello is back: the actor's id has 0 bytes"),
            (.tell(["future"], to: "b"), "future is back: it needs version 9"),
            (.shout(byteCount: 5000, to: "b"), "word is back: it has 50"),
        ]
        let cluster = try TestCluster(Loft.self) { $0.maximumCommandBytes = 4096 }
        for (place, (fly, text)) in cases.enumerated() {
            try cluster.send(fly, to: "a")
            try cluster.send(Fly.tell(["next"], to: "b"), to: "a")
            #expect(try diary(of: "a", cluster).dropFirst(place).map { $0.hasPrefix(text) } == [true], "\(text)")
            #expect(try diary(of: "b", cluster).count == place + 1)
        }
    }

    @Test("A test finds that messages of different senders overtake each other")
    func overtaking() throws {
        let cluster = try TestCluster(Loft.self)
        let firsts = try (1...20).map { round in
            try cluster.send(Fly.race(via: "b\(round)", to: "c\(round)"), to: "a")
            return try diary(of: "c\(round)", cluster).first?.prefix(5)
        }
        #expect(Set(firsts) == ["first", "secon"])
    }

    @Test("A sender sees the backlog, and a loop delays no other message", .exhaustive)
    func backlog() throws {
        let cluster = try TestCluster(Loft.self)
        try cluster.send(Fly.circle, to: "b")
        #expect(try cluster.send(Fly.flood(count: 3, to: "b"), to: "a") == 0)
        #expect(try cluster.send(Fly.tell([], to: "b"), to: "a") == 3)
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.send(Fly.tell([], to: "b"), to: "a") == 0)
        #expect(try cluster.query(Pigeon.Diary(), of: "b").count == 3)
        #expect(throws: RaftError.self) { try cluster.deliverMessages() }
    }

    @Test("A refused first message leaves no actor, and a later one removes none")
    func refusal() throws {
        let cluster = try TestCluster(Loft.self)
        try cluster.send(Pigeon.Word("hello"), to: "a")
        for id in ["a", "b"] { try cluster.send(Pigeon.Refused(), to: id) }
        #expect(try cluster.query { $0.actorCount } == 1)
    }

    @Test("A key applies one caller's message once, also after restarts, until its time is over")
    func keys() throws {
        let (cluster, word) = (try TestCluster(Loft.self), Pigeon.Word("hello"))
        #expect(try cluster.send(word, to: "a", key: "k") == 1)
        for _ in 1...20 { try cluster.send(word, to: "b") }
        for node: NodeID in [1, 2, 3] { try cluster.restart(node) }
        #expect(try cluster.send(word, to: "a", key: "k") == 1)
        #expect(throws: RaftError.self) { try cluster.send(Pigeon.Word("other"), to: "a", key: "k") }
        #expect(throws: RaftError.self) { try cluster.send(word, to: "a", key: "") }
        #expect(try cluster.send(word, to: "a", key: "l") == 2)
        try cluster.send(Fly.tell(["anns"], to: "c"), to: "a", key: "k", as: ann)
        #expect(try diary(of: "c", cluster) == ["anns from a"])
        try cluster.skipTime(by: .seconds(60))
        #expect(try cluster.send(word, to: "a", key: "k") == 3)
    }
}
