import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

private struct Outbox: ReplicatedActor {
    static let kind = "outbox"
    static let messages: [any ActorMessage<Self>.Type] = [Send.self]
    typealias Effect = String
    var failures: [String] = []

    static func limits(of address: String) -> EffectLimits {
        EffectLimits(maximumAttempts: 3, requiredVersion: address == "known" ? 0 : nil)
    }

    mutating func gaveUp(on address: String, reason: String, in context: inout Context) {
        failures.append("\(address): \(reason)")
    }

    struct Send: ActorMessage {
        static let name = "send"
        var address: String
        var removes = false

        func apply(to outbox: inout Outbox, in context: inout Outbox.Context) {
            context.request(address)
            if removes { context.remove() }
        }
    }
}

private struct Bounce: Error, CustomStringConvertible {
    var description: String { "bounced" }
}

private enum Post: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Outbox.self]
    static let version: UInt32 = 1
    static func allows(_ call: ActorCall) -> Bool { true }
}

private enum EarlierPost: ActorService {
    static let actors = Post.actors
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Effects that are given up")
struct GivingUpTests {
    /// All members run version 1, and version 0 is in use.
    private func heldRollout() throws -> TestCluster<ActorGroup<Post>> {
        let cluster = try TestCluster(from: TestRelease(EarlierPost.self), to: TestRelease(Post.self))
        for node in [1, 2, 3] as [NodeID] { try cluster.upgrade(node) }
        return cluster
    }

    private func failures(_ cluster: TestCluster<ActorGroup<Post>>, of id: String) throws -> [[String]?] {
        try cluster.queryEverywhere { $0[Outbox.self, id]?.failures }
    }

    @Test("The actor learns of it once, and no later leader tries again")
    func once() throws {
        let cluster = try TestCluster(Post.self)
        var attemptCount = 0
        cluster.onEffect(of: Outbox.self) { address, _, _ in
            guard address == "bad" else { return }
            attemptCount += 1
            throw Bounce()
        }
        for address in ["bad", "good"] { try cluster.send(Outbox.Send(address: address), to: "ann") }
        try cluster.advance(by: .seconds(3))
        try cluster.restart(cluster.leader())
        try cluster.advance(by: .seconds(5))
        #expect(try failures(cluster, of: "ann") == Array(repeating: ["bad: bounced"], count: 3))
        #expect(attemptCount == 3 && cluster.effects(of: Outbox.self).map(\.effect) == ["good"])
    }

    @Test("A removed actor is not created again, and its successor hears nothing")
    func removed() throws {
        let cluster = try TestCluster(Post.self)
        cluster.onEffect(of: Outbox.self) { address, _, _ in if address == "bad" { throw Bounce() } }
        for id in ["gone", "reborn"] { try cluster.send(Outbox.Send(address: "bad", removes: true), to: id) }
        try cluster.send(Outbox.Send(address: "good"), to: "reborn")
        try cluster.advance(by: .seconds(3))
        #expect(
            try failures(cluster, of: "gone") == [nil, nil, nil] && failures(cluster, of: "reborn") == [[], [], []])
    }

    @Test("A held version does not switch off a limit of an earlier version")
    func heldWithEarlierLimit() throws {
        let cluster = try heldRollout()
        var attemptCount = 0
        cluster.onEffect(of: Outbox.self) { _, _, _ in
            attemptCount += 1
            throw Bounce()
        }
        try cluster.send(Outbox.Send(address: "known"), to: "ann")
        try cluster.advance(by: .seconds(10))
        #expect(try attemptCount == 3 && failures(cluster, of: "ann") == Array(repeating: ["known: bounced"], count: 3))
    }

    @Test("A limit holds in a rollout, and only `gaveUp` waits for the version")
    func heldWithNewLimit() throws {
        let cluster = try heldRollout()
        var attemptCount = 0
        cluster.onEffect(of: Outbox.self) { _, _, _ in
            attemptCount += 1
            throw Bounce()
        }
        try cluster.send(Outbox.Send(address: "bad"), to: "ann")
        try cluster.advance(by: .seconds(3))
        #expect(try attemptCount == 3 && failures(cluster, of: "ann") == [[], [], []])
        try cluster.raiseVersion()
        try cluster.advance(by: .seconds(10))
        #expect(try failures(cluster, of: "ann") == Array(repeating: ["bad: bounced"], count: 3))
    }

    @Test(
        "A call of the handler that has to wait for a rollout or a hold uses up no attempt",
        arguments: [
            RaftError(.unsupportedByMembers, "it is new"), RaftError(.invalidConfiguration, "it is held", isHeld: true),
        ])
    func refusedForNow(refusal: RaftError) throws {
        let cluster = try TestCluster(Post.self)
        var attemptCount = 0
        cluster.onEffect(of: Outbox.self) { _, _, _ in
            attemptCount += 1
            guard attemptCount > 4 else { throw refusal }
            throw Bounce()
        }
        try cluster.send(Outbox.Send(address: "bad"), to: "ann")
        try cluster.advance(by: .seconds(30))
        #expect(try attemptCount == 7 && failures(cluster, of: "ann").first == ["bad: bounced"])
    }

    @Test("A skipped entry ends the effect without telling the application, so it is not proposed again")
    func skipped() throws {
        typealias Entry = HostedCommand<ActorGroup<Post>.Command>
        func entry(_ content: Entry.Content) -> Entry { Entry(content, requiredVersion: 0) }
        var (machine, bytes) = (HostedApplication(ActorGroup<Post>()), [UInt8]())
        let send = try ActorGroup<Post>.Command(Outbox.Send(address: "bad"), to: "ann")
        _ = try machine.apply(entry(.command(send, .unstamped, caller: nil)), at: LogID(term: 1, index: 1))
        entry(.repair(.unstamped, .giveUp(EffectID(index: 1, number: 0), reason: "x"))).encode(into: &bytes)
        let replacement = try #require(Entry.replacement(forSkipped: bytes, timers: []))
        _ = try machine.apply(Entry(decoding: replacement[...]), at: LogID(term: 1, index: 2))
        #expect(machine.pendingEffectCount == 0 && machine.application[Outbox.self, "ann"]?.failures == [])
    }
}
