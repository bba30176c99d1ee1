import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication
@testable import RaftSimulation

private struct Payroll: ReplicatedActor {
    typealias Effect = String

    static let kind = "payroll"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self]

    struct Pay: ActorMessage {
        static let name = "pay"
        var people: [String]

        func apply(to payroll: inout Payroll, in context: inout Payroll.Context) {
            for person in people { context.request(person) }
        }
    }
}

private enum Firm: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Payroll.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

private struct Order: ReplicatedCommand, Codable {}

private struct OldShop: ReplicatedApplication, Codable {
    enum Effect: Codable { case ship }

    func apply(_ order: Order, in context: inout Context) { context.request(.ship) }
}

/// It adds an effect, and forgets `if context.version`.
private struct NewShop: ReplicatedApplication, Codable {
    enum Effect: Codable { case ship, receipt }

    func apply(_ order: Order, in context: inout Context) {
        context.request(.receipt)
        context.request(.ship)
    }
}

private struct Printer: ReplicatedApplication, Codable {
    struct Effect: Codable {
        enum CodingKeys: CodingKey { case pages }
        var pages: Int
        var tray = 0
    }

    func apply(_ order: Order, in context: inout Context) { context.request(Effect(pages: 1, tray: 2)) }
}

extension LoneReplica {
    fileprivate func nextRecord(limit: Int = 1 << 16) -> EffectRecord {
        machine.context.effects.nextRecord(through: machine.context.entry.index, limit: limit)
    }

    /// By way of the bytes of their entries.
    fileprivate mutating func apply(parts: some Sequence<EffectRecord.Part>) throws {
        for part in parts {
            var bytes: [UInt8] = []
            HostedCommand<Machine.Command>(.effects(time, part), requiredVersion: 0).encode(into: &bytes)
            _ = try apply(content: HostedCommand<Machine.Command>(decoding: bytes[...]).content)
        }
    }

    fileprivate mutating func apply(record: EffectRecord) throws { try apply(parts: record.parts(ofAtMost: 1 << 16)) }

    /// What a new leader would start.
    fileprivate var started: [(id: EffectID, effect: Machine.Effect?)] {
        var rules = SchedulerRules(maximumReportCount: 10)
        let step = rules.step(machine.context, time: time, now: .zero, slotCount: 100)
        return step.start.map { ($0.id, machine.context.effects[$0.id]) }
    }
}

extension LoneReplica where Machine == ActorGroup<Firm> {
    fileprivate init(paying people: [String], version: ClusterVersion = .newest) throws {
        self.init(ActorGroup(), version: version)
        try pay(people)
    }

    fileprivate mutating func pay(_ people: [String]) throws { try apply(.init(Payroll.Pay(people: people), to: "a")) }

    fileprivate var payments: [String] { started.map { "\($0.id) \($0.effect?.value as? String ?? "?")" } }
}

@Suite("Effects that are logged before they run", .heavy)
struct EffectRecordTests {
    private typealias Replica = LoneReplica<ActorGroup<Firm>>

    @Test(
        "No effect runs before its record, and then every replica has the leader's",
        arguments: [["c", "b", "a"], ["x", "y", "z"], ["receipt", "a", "b", "c"], []])
    func leadersValues(own: [String]) throws {
        var leader = try Replica(paying: ["a", "b", "c"])
        var follower = try Replica(paying: own)
        #expect(leader.payments == [] && follower.payments == [])
        let record = leader.nextRecord()
        try leader.apply(record: record)
        try follower.apply(record: record)
        #expect(leader.payments == ["2.0 a", "2.1 b", "2.2 c"] && follower.payments == leader.payments)
        #expect(try follower.digest() == leader.digest() && follower.machine.pendingEffectCount == 3)
    }

    @Test("A second record of the same entries changes nothing, and brings no effect back")
    func secondRecord() throws {
        var replica = try Replica(paying: ["a", "b"])
        let late = try Replica(paying: ["b", "a"]).nextRecord()
        try replica.apply(record: replica.nextRecord())
        _ = try replica.apply(content: .upkeep(replica.time, done: [EffectID(index: 2, number: 0)]))
        try replica.apply(record: late)
        #expect(replica.payments == ["2.1 b"])
    }

    @Test("A record ends between entries")
    func wholeEntries() throws {
        var replica = try Replica(paying: ["a", "b"])
        try replica.pay(["c", "d"])
        try replica.apply(record: replica.nextRecord(limit: 1))
        #expect(replica.payments == ["2.0 a", "2.1 b"])
        try replica.apply(record: replica.nextRecord(limit: 1))
        #expect(replica.payments == ["2.0 a", "2.1 b", "3.0 c", "3.1 d"])
    }

    @Test("The parts of a record count together, also across a snapshot, or not at all", arguments: [false, true])
    func parts(isInterrupted: Bool) throws {
        var replica = try Replica(paying: ["x"])
        let first = try Replica(paying: ["a", "b", "c"]).nextRecord().parts(ofAtMost: 20)
        let second = try Replica(paying: ["c", "b", "a"]).nextRecord().parts(ofAtMost: 20)
        try replica.apply(parts: first.dropLast())
        try replica.restore(replica.snapshot())
        #expect(replica.payments == [])
        try replica.apply(parts: isInterrupted ? second[...] : first.suffix(1))
        #expect(replica.payments == (isInterrupted ? ["2.0 c", "2.1 b", "2.2 a"] : ["2.0 a", "2.1 b", "2.2 c"]))
    }

    @Test("A snapshot tells logged effects from unlogged ones")
    func snapshot() throws {
        var replica = try Replica(paying: ["a"])
        try replica.apply(record: replica.nextRecord())
        try replica.pay(["b"])
        let digest = try replica.digest()
        try replica.restore(replica.snapshot())
        #expect(try replica.payments == ["2.0 a"] && replica.digest() == digest)
        try replica.apply(record: replica.nextRecord())
        #expect(replica.payments == ["2.0 a", "4.0 b"])
    }

    @Test("Unlogged effects of actors are compared by their values, but not by their order")
    func digest() throws {
        let digest = try Replica(paying: ["a", "b"]).digest()
        #expect(try Replica(paying: ["b", "a"]).digest() == digest)
        #expect(try Replica(paying: ["a", "c"]).digest() != digest)
    }

    @Test(
        "A start compares the values of effects only where they are not logged",
        arguments: [ClusterVersion.six, .lowest])
    func fingerprint(version: ClusterVersion) throws {
        func field(paying person: String) throws -> [UInt8] {
            var bytes: [UInt8] = []
            try Replica(paying: [person], version: version).machine.forEachAddedField { name, value in
                if name == "(effects)" { bytes = ShownValue(value).bytes }
            }
            return bytes
        }
        #expect(try (field(paying: "a") == field(paying: "b")) == (version == .lowest))
    }

    @Test("A build keeps an effect that it cannot read, also in its snapshots")
    func unreadable() throws {
        var old = LoneReplica(OldShop())
        var new = LoneReplica(NewShop())
        try old.apply(Order())
        try new.apply(Order())
        let record = new.nextRecord()
        try old.apply(record: record)
        try new.apply(record: record)
        try old.restore(new.snapshot())
        #expect(old.started.map(\.id.number) == [1] && old.machine.pendingEffectCount == 2)
        #expect(old.machine.context.effects.text(of: EffectID(index: 2, number: 0)).contains("receipt"))
        try new.restore(old.snapshot())
        #expect(new.started.map(\.effect) == [.receipt, .ship])
    }

    @Test("A replica keeps its own value if that is the logged one, or if none is logged", arguments: [false, true])
    func ownValue(encodes: Bool) throws {
        var replica = LoneReplica(Printer())
        try replica.apply(Order())
        try replica.apply(record: replica.machine.context.effects.nextRecord(through: 2, limit: 100, encodes: encodes))
        #expect(replica.started.map(\.effect?.tray) == [2])
    }

    @Test("A record has 38 bytes, and 16 for each effect besides its value")
    func size() throws {
        var replica = LoneReplica(Reminders())
        try replica.apply(.set("tea", after: .zero))
        try replica.upkeep()
        var bytes: [UInt8] = []
        let part = replica.nextRecord().parts(ofAtMost: 100)[0]
        HostedCommand<Reminders.Command>(.effects(replica.time, part), requiredVersion: 0).encode(into: &bytes)
        #expect(bytes.count == 38 + 16 + ShownValue("tea").bytes.count)
    }

    // MARK: The rise of the cluster version

    @Test(
        "Pending effects keep their keys and their order, and one that ends meanwhile stays ended",
        arguments: [ClusterVersion.five, .six])
    func rise(from version: ClusterVersion) throws {
        var replica = try Replica(paying: ["c", "a", "b"], version: version)
        var logged = replica
        logged.machine.context.effects.log(through: replica.machine.context.entry.index)
        let before = logged.payments
        try #require(before == (version == .six ? ["2.2 c", "2.0 a", "2.1 b"] : ["2.0 c", "2.1 a", "2.2 b"]))
        let report = replica.machine.context.effects.report(
            [logged.started[1].id], through: replica.machine.context.entry.index, of: ActorGroup<Firm>.self)
        let saved = try replica.snapshot()
        #expect(!saved.contains("RAFTEFF1".utf8), "0.8.0 has that section only for logged effects")

        replica.machine.context.clusterVersion = .lowest
        try replica.restore(saved)
        let record = replica.nextRecord()
        _ = try replica.apply(content: .upkeep(replica.time, done: report))
        try replica.restore(replica.snapshot())
        try replica.apply(record: record)
        #expect(replica.payments == [before[0], before[2]])
    }

    // MARK: Clusters

    @Test("The effects of a call may be larger than any command")
    func large() throws {
        let cluster = try TestCluster(configure: { $0.maximumCommandBytes = 1024 }, machine: { Reminders() })
        try cluster.write(.setMany(200))
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.map(\.effect) == (0..<200).map { "\($0)" })
    }

    @Test("An earlier build runs what it can read of a later one's effects, and holds the rest for it")
    func mixedBuilds() throws {
        let cluster = try TestCluster(
            configure: { $0.comparesCodableStates = false }, from: TestRelease(version: 1) { OldShop() },
            to: TestRelease(version: 1) { NewShop() })
        func lead(_ node: NodeID) throws {
            try cluster.guest.members[cluster.leader()]?.node.transferLeadership(to: node)
            try cluster.advance(by: .seconds(3))
            #expect(try cluster.leader() == node)
        }
        try cluster.upgrade(1)
        try lead(1)
        var attempts: [EffectID: Set<NewShop.Effect>] = [:]
        var isFailing = true
        cluster.onEffect { effect, id in
            attempts[id, default: []].insert(effect)
            if isFailing { throw Unexpected("no answer") }
        }
        try cluster.write(Order())
        try cluster.advance(by: .seconds(1))
        try lead(2)
        isFailing = false
        try cluster.advance(by: .seconds(10))
        #expect(cluster.effects.map(\.effect) == [.ship])
        try lead(1)
        #expect(cluster.effects.map(\.effect) == [.ship, .receipt])
        #expect(attempts.count == 2 && attempts.values.allSatisfy { $0.count == 1 })
    }
}
