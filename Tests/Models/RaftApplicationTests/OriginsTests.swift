import Foundation
import RaftSimulation
import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication

private struct Payer: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case pay([String])
        case schedule(String, atSecond: Int)
        case setAmount(Int)
        case draw
    }
    typealias Timer = String
    typealias Effect = String
    var amount = 1
    var ids: [EffectID] = []
    var months = 0

    mutating func apply(_ command: Command, in context: inout Context) -> UInt64 {
        switch command {
        case .pay(let people): ids += people.map { context.request($0) }
        case .schedule(let timer, let second): context.setTimer(timer, at: LeaderTime(sinceEpoch: .seconds(second)))
        case .setAmount(let amount): self.amount = amount
        case .draw: return context.random.next()
        }
        return 0
    }

    func gaveUp(on effect: String, id: EffectID, reason: String, in context: inout Context) {
        context.request("refund")
    }

    mutating func fire(_ timer: String, in context: inout Context) {
        context.request("pay \(amount)")
        if timer == "monthly" {
            months += 1
            context.setTimer(timer, at: LeaderTime(sinceEpoch: .seconds(2000 + 100 * months)))
        }
        if timer == "poll" { context.setTimer(timer, after: .seconds(1)) }
        if timer == "loop" { context.setTimer(timer, at: LeaderTime(sinceEpoch: .zero)) }
    }
}

private struct Clerk: ReplicatedActor {
    static let kind = "clerk"
    static let messages: [any ActorMessage<Self>.Type] = [Plan.self, Remind.self]
    typealias Timer = Int
    typealias Effect = UInt64

    struct Plan: ActorMessage {
        static let name = "plan"
        func apply(to clerk: inout Clerk, in context: inout Clerk.Context) { context.setTimer(0, after: .seconds(5)) }
    }

    struct Remind: ActorMessage {
        static let name = "remind"
        func apply(to clerk: inout Clerk, in context: inout Clerk.Context) { context.request(8) }
    }

    mutating func fire(_ timer: Int, in context: inout Context) {
        for _ in 1...2 { context.send(Remind(), to: "bob") }
        context.request(7)
        context.request(context.random.next())
    }
}

private enum Office: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Clerk.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

extension LoneReplica {
    fileprivate var keys: [String] { machine.unfinishedEffects.map(\.id.description) }

    /// The same state and indexes under other leaders.
    fileprivate mutating func restored(secret: UInt64, isOfThisProgram: Bool = true) throws -> Self {
        var copy = self
        try copy.restore(snapshot(), isOfThisProgram: isOfThisProgram)
        copy.seeds = RandomSource(seed: secret)
        return copy
    }

    fileprivate mutating func fire(atSecond second: Int, entryCount: Int = 1) throws {
        time = LeaderTime(sinceEpoch: .seconds(second))
        for _ in 0..<entryCount { try upkeep() }
    }
}

@Suite("The keys of effects, and random numbers")
struct OriginsTests {
    @Test("Equal commands at equal places get other keys in another group, and after each restore of one backup")
    func newCommands() throws {
        var first = LoneReplica(Payer(), secret: 1)
        try first.apply(.setAmount(2))
        var other = LoneReplica(Payer(), secret: 2)
        try other.apply(.setAmount(2))
        var keys: Set<String> = []
        for var replica in [first, other, try first.restored(secret: 3), try first.restored(secret: 4)] {
            try replica.apply(.pay(["ann", "ann"]))
            try replica.apply(.schedule("once", atSecond: 2000))
            try replica.fire(atSecond: 2000)
            keys.formUnion(replica.keys)
        }
        #expect(keys.count == 12 && keys.allSatisfy { $0.count == 36 && UUID(uuidString: $0) != nil })
    }

    @Test("A key follows its value, whatever the order of the requests, and the record brings it to other replicas")
    func order() throws {
        var replicas = [LoneReplica(Payer(), secret: 1), LoneReplica(Payer(), secret: 1)]
        try replicas[0].apply(.pay(["ann", "bob", "cy"]))
        try replicas[1].apply(.pay(["cy", "ann", "bob"]))
        let pairs = replicas.map { Set($0.machine.unfinishedEffects.map { "\($0.effect) \($0.id)" }) }
        #expect(pairs[0] == pairs[1])

        let context = replicas[0].machine.context
        for part in context.effects.nextRecord(through: context.entry.index, limit: 1000).parts(ofAtMost: 1000) {
            _ = try replicas[1].apply(content: .effects(context.now, part))
        }
        #expect(try replicas[1].restored(secret: 2).keys == replicas[0].keys)
    }

    @Test(
        "A timer of a backup gives an equal effect the same key, and another effect a new one",
        arguments: [true, false])
    func timers(isOfThisProgram: Bool) throws {
        var original = LoneReplica(Payer(), secret: 1)
        for timer in ["a", "b"] { try original.apply(.schedule(timer, atSecond: 2000)) }
        var same = try original.restored(secret: 2, isOfThisProgram: isOfThisProgram)
        var changed = try original.restored(secret: 3)
        // The restore loses this move.
        try original.apply(.schedule("b", atSecond: 2001))
        try original.fire(atSecond: 2001)
        try same.fire(atSecond: 3000)
        try changed.apply(.setAmount(5))
        try changed.fire(atSecond: 2001)
        #expect(same.keys == original.keys && Set(original.keys + changed.keys).count == 4)
    }

    @Test("A timer that sets itself repeats its keys after a restore only for fixed dates")
    func chains() throws {
        func keys(of timer: String) throws -> (before: [String], after: [String]) {
            var original = LoneReplica(Payer(), secret: 1)
            try original.apply(.schedule(timer, atSecond: 2000))
            var restored = try original.restored(secret: 2)
            for second in [2000, 2100, 2200] { try original.fire(atSecond: second) }
            if timer == "poll" {
                for second in [2250, 2260, 2270] { try restored.fire(atSecond: second) }
            } else {
                try restored.fire(atSecond: 2250, entryCount: 3)
            }
            #expect(Set(original.keys).count == 3 && Set(restored.keys).count == 3)
            return (original.keys, restored.keys)
        }
        for timer in ["monthly", "loop"] {
            let (before, after) = try keys(of: timer)
            #expect(before == after)
        }
        let (before, after) = try keys(of: "poll")
        #expect(Set(before).intersection(after) == [before[0]])
    }

    @Test("An effect of a backup that is given up again leads to the same keys")
    func givingUp() throws {
        var original = LoneReplica(Payer(), secret: 1)
        try original.apply(.pay(["ann", "bob"]))
        var replicas = [original, try original.restored(secret: 2)]
        for at in replicas.indices {
            for id in original.machine.application.ids {
                _ = try replicas[at].apply(content: .repair(original.time, .giveUp(id, reason: "declined")))
            }
        }
        #expect(replicas[0].keys == replicas[1].keys && Set(replicas[0].keys + original.keys).count == 4)
    }

    @Test("The timers of actors keep their keys too, and draw new random numbers")
    func actors() throws {
        var original = LoneReplica(ActorGroup<Office>(), secret: 1)
        for id in ["a", "b"] { try original.apply(.init(Clerk.Plan(), to: id)) }
        var restored = try original.restored(secret: 2)
        try original.fire(atSecond: 2000)
        try restored.fire(atSecond: 2000)
        #expect(Set(original.keys).intersection(restored.keys).count == 2)
        #expect(Set(original.keys).union(restored.keys).count == 6)
    }

    @Test("An actor's timer is the same cause, whichever entry has created the actor")
    func births() {
        let keys = [5, 9].map { (birth: UInt64) in
            var origins = Origins()
            origins.beginEntry(seed: SecretKey(low: 1, high: 2))
            origins.beginFiring(
                ActorGroup<Office>.Timer(kind: "clerk", id: ActorID("a"), birth: birth, value: 0), of: 7)
            return origins.key(of: 1)
        }
        #expect(keys[0] != nil && keys[0] == keys[1])
    }

    @Test("The messages of a timer that fires again give equal effects the same keys, and each message its own")
    func messages() throws {
        var original = LoneReplica(ActorGroup<Office>(), secret: 1)
        try original.apply(.init(Clerk.Plan(), to: "a"))
        let keys = try [original, original.restored(secret: 2)].map { replica in
            var replica = replica
            try replica.fire(atSecond: 2000)
            let earlier = replica.keys
            var previous = MessagePosition(number: 0)
            for sent in replica.machine.context.messageStore.unlogged.records(limit: 1 << 16).flatMap(\.messages) {
                let delivery = Delivery(
                    route: sent.route, origin: 1, round: 0, previous: previous, entry: sent.entry,
                    isOldest: previous.number == 0, message: sent.bytes[...])
                _ = try replica.apply(content: .messages(replica.time, .delivery(delivery)))
                previous = delivery.position
            }
            return Set(replica.keys).subtracting(earlier)
        }
        #expect(keys[0].count == 2 && keys[0] == keys[1])
    }

    @Test("Pending effects of version 7 keep their ids, and its timers get keys that differ between groups")
    func upgrade() throws {
        var old = LoneReplica(Payer(), version: .lowest)
        try old.apply(.pay(["ann"]))
        try old.apply(.schedule("a", atSecond: 2000))
        old.machine.context.clusterVersion = .newest
        var rules = SchedulerRules(maximumReportCount: 10)
        #expect(rules.step(old.machine.context, time: old.time, now: .zero, slotCount: 1).upkeep == [])

        var groups = [try old.restored(secret: 1), try old.restored(secret: 2)]
        for at in groups.indices { try groups[at].upkeep() }
        groups.append(try groups[0].restored(secret: 3))
        for at in groups.indices { try groups[at].fire(atSecond: 2000) }
        #expect(groups.allSatisfy { $0.keys.first == "2.0" })
        #expect(groups[0].keys == groups[2].keys && groups[0].keys != groups[1].keys)
    }

    @Test("An id keeps its key in a state, a command and JSON, and one without a key keeps its form")
    func coding() throws {
        var replica = LoneReplica(Payer(), secret: 1)
        try replica.apply(.pay(["ann"]))
        let id = try #require(replica.machine.unfinishedEffects.first?.id)
        #expect(try replica.restored(secret: 2).machine.application.ids == [id])
        #expect(try CodedValue.message(EffectID.self, from: CodedValue.message(id), isStrict: true) == id)
        #expect(try JSONDecoder().decode(EffectID.self, from: JSONEncoder().encode(id)) == id)
        #expect(try CodedValue.json(of: CodedValue.message(id.place)[...]) == #"{"index":2,"number":0}"#)
        #expect(throws: DecodingError.self) {
            try JSONDecoder().decode(EffectID.self, from: Data(#"{"index":2,"number":0,"key":"-1"}"#.utf8))
        }
    }

    @Test("Random numbers depend on the leader's secret, and not only on the index and the time")
    func random() throws {
        var replicas = [1, 1, 2].map { LoneReplica(Payer(), secret: $0) }
        let draws = try replicas.indices.map { try replicas[$0].apply(.draw) }
        #expect(draws[0] == draws[1] && draws[0] != draws[2])
    }

    @Test("What follows from a seed never changes")
    func stable() throws {
        // The vector of SipHash's authors for 32 bytes.
        let key = SecretKey(low: 0x0706_0504_0302_0100, high: 0x0F0E_0D0C_0B0A_0908)
        #expect(key.hash(key.low, key.high, 0x1716_1514_1312_1110, 0x1F1E_1D1C_1B1A_1918) == 0x7127_512F_72F2_7CCE)
        var replica = LoneReplica(Payer(), secret: 1)
        #expect(try replica.apply(.draw) == 18_215_980_384_393_785_204)
        try replica.apply(.pay(["ann"]))
        try replica.apply(.schedule("monthly", atSecond: 2000))
        try replica.fire(atSecond: 3000, entryCount: 2)
        #expect(
            replica.keys == [
                "26c3889c-57bf-439a-9efd-4e7edc1baaf9", "59f08b40-26b6-43db-8a7d-aec95fde9d94",
                "ba6ea79a-0012-40b1-960c-87cebc3175fa",
            ])
    }

    @Test("A cluster gives keys from its first command on, and the same ones on all members")
    func cluster() throws {
        let cluster = try TestCluster { Payer() }
        try cluster.write(.pay(["ann", "bob"]))
        try cluster.advance(by: .seconds(1))
        let ids = cluster.effects.map(\.id)
        #expect(ids.map(\.description.count) == [36, 36])
        #expect(try cluster.queryEverywhere { $0.ids } == [ids, ids, ids])
    }
}
