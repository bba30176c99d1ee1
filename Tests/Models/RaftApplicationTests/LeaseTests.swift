import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication
@testable import RaftSimulation

private struct Workers: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case lease(String, seconds: Int)
        case timer(String, seconds: Int)
        case left(String)
    }
    var expired: [String] = []

    mutating func apply(_ command: Command, in context: inout Context) -> Duration? {
        switch command {
        case .lease(let name, let seconds): context.setLease(name, for: .seconds(seconds))
        case .timer(let name, let seconds): context.setTimer(name, after: .seconds(seconds))
        case .left(let name): return context.dueTime(of: name).map { $0 - context.now }
        }
        return nil
    }

    mutating func fire(_ name: String, in context: inout Context) { expired.append(name) }
}

private struct Lock: ReplicatedActor {
    static let kind = "lock"
    static let messages: [any ActorMessage<Self>.Type] = [Take.self]
    var isTaken = false

    mutating func fire(_ timer: Int, in context: inout Context) { isTaken = false }

    struct Take: ActorMessage {
        static let name = "take"

        func apply(to lock: inout Lock, in context: inout Lock.Context) {
            lock.isTaken = true
            context.setLease(0, for: .seconds(10))
        }
    }
}

private enum Locks: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Lock.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

extension LoneReplica {
    /// With an entry each half second, as an idle leader writes them for its shortest leases.
    fileprivate mutating func run(seconds: Int) throws {
        for _ in 0..<2 * seconds {
            time += .milliseconds(500)
            try upkeep()
        }
    }
}

extension TestCluster {
    fileprivate func loseQuorum(for duration: Duration) throws {
        for node in members.dropFirst() { try crash(node) }
        try advance(by: duration)
        heal()
        _ = try leader()
    }
}

@Suite("Leases", .heavy)
struct LeaseTests {
    @Test("In an idle cluster a lease fires on time, and a renewal moves it")
    func idle() throws {
        let cluster = try TestCluster { Workers() }
        try cluster.write(.lease("a", seconds: 10))
        try cluster.advance(by: .seconds(8))
        try cluster.write(.lease("a", seconds: 10))
        try cluster.advance(by: .milliseconds(9800))
        #expect(try cluster.query { $0.expired } == [])
        try cluster.advance(by: .milliseconds(400))
        #expect(try cluster.queryEverywhere { $0.expired } == [["a"], ["a"], ["a"]])
    }

    @Test("After an outage a timer fires at once, and a lease gets its whole time again, also from a snapshot")
    func newLeader() throws {
        let cluster = try TestCluster { Workers() }
        try cluster.write(.lease("lease", seconds: 10))
        try cluster.write(.lease("timer", seconds: 10))
        try cluster.write(.timer("timer", seconds: 10))
        for _ in 1...30 { try cluster.write(.left("lease")) }
        try cluster.loseQuorum(for: .seconds(12))
        try cluster.advance(by: .seconds(9))
        #expect(try cluster.query { $0.expired } == ["timer"])
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.queryEverywhere { $0.expired }.allSatisfy { $0 == ["timer", "lease"] })
    }

    @Test("A quick change of the leader restarts a long lease")
    func failover() throws {
        let cluster = try TestCluster { Workers() }
        try cluster.write(.lease("a", seconds: 600))
        try cluster.advance(by: .seconds(5))
        try cluster.restart(cluster.leader())
        #expect(try cluster.write(.left("a")) == .seconds(600))
    }

    @Test("A lease starts again after its only node was suspended, although the term is the same")
    func sameLeader() throws {
        let cluster = try TestCluster(nodeCount: 1) { Workers() }
        let term = try cluster.writeWithID(.lease("a", seconds: 10)).id.term
        cluster.simulation.happen(.pause(1, nanoseconds: 12_000_000_000))
        try cluster.advance(by: .seconds(21))
        #expect(try cluster.query { $0.expired } == [])
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.query { $0.expired } == ["a"])
        #expect(try cluster.writeWithID(.left("a")).id.term == term)
    }

    @Test("An actor's lease follows the same rule")
    func actors() throws {
        let cluster = try TestCluster(Locks.self)
        try cluster.send(Lock.Take(), to: "a")
        try cluster.loseQuorum(for: .seconds(12))
        try cluster.advance(by: .seconds(9))
        #expect(try cluster.query { $0[Lock.self, "a"]?.isTaken } == true)
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.query { $0[Lock.self, "a"]?.isTaken } == false)
    }

    @Test("A short pause restarts only short leases, and a snapshot has that", arguments: [true, false])
    func ranks(isOfThisProgram: Bool) throws {
        var replica = LoneReplica(Workers(), secret: 1)
        try replica.apply(.lease("short", seconds: 3))
        try replica.apply(.lease("long", seconds: 20))
        try replica.apply(.timer("timer", seconds: 4))
        replica.time += .seconds(2)
        #expect(try replica.apply(.left("short")) == .seconds(3))
        #expect(try replica.apply(.left("long")) == .seconds(18))

        let digest = try replica.digest()
        try replica.restore(replica.snapshot(), isOfThisProgram: isOfThisProgram)
        #expect(try replica.digest() == digest)
        try replica.run(seconds: 18)
        #expect(replica.machine.application.expired == ["timer", "short", "long"])
        try replica.upkeep()
        #expect(replica.machine.context.timers.leaseClock == nil)
    }

    @Test("A reset of the time moves a lease that has started again, and it stays a lease")
    func resetTime() throws {
        var replica = LoneReplica(Workers())
        let right = replica.time
        replica.time += .seconds(86_400)
        try replica.apply(.lease("a", seconds: 10))
        replica.time += .seconds(60)
        let wrong = exchange(&replica.time, with: right)
        _ = try replica.apply(
            content: .repair(wrong, .resetTime(from: wrong.nanoseconds, to: right.nanoseconds, movesTimers: true)))
        #expect(try replica.apply(.left("a")) == .seconds(10))
        replica.time += .seconds(60)
        #expect(try replica.apply(.left("a")) == .seconds(10))
    }

    @Test("It outlasts an outage in every cluster version")
    func earlierVersion() throws {
        var replica = LoneReplica(Workers(), version: .lowest)
        try replica.apply(.lease("a", seconds: 10))
        try replica.restore(replica.snapshot())
        replica.time += .seconds(60)
        #expect(try replica.apply(.left("a")) == .seconds(10))
    }

    @Test("A lease without time fires at once, and the longest one overflows nothing")
    func extremes() throws {
        var replica = LoneReplica(Workers())
        try replica.apply(.lease("none", seconds: -1))
        try replica.apply(.lease("endless", seconds: .max))
        replica.time += .seconds(200 * 365 * 86_400)
        try replica.upkeep()
        try replica.restore(replica.snapshot())
        #expect(replica.machine.application.expired == ["none"])
    }
}
