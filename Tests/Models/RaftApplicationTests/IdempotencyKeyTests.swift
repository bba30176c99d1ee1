import TestSupport
import Testing

@testable import Raft
@testable import RaftApplication

private protocol Counting: ReplicatedActor {
    var total: Int { get set }
}

/// Returns the new total, or nil while the test says that actors are busy.
private func add<Target: Counting>(_ amount: Int, to actor: inout Target, in context: inout ActorContext<Target>)
    -> Int?
{
    guard !Tills.isBusy else {
        context.refuse()
        return nil
    }
    actor.total += amount
    return actor.total
}

private struct Pay<Target: Counting>: ActorMessage {
    static var name: String { "pay" }
    var amount: Int
    func apply(to actor: inout Target, in context: inout ActorContext<Target>) -> Int? {
        add(amount, to: &actor, in: &context)
    }
}

/// Has the same bytes as ``Pay``.
private struct Tip<Target: Counting>: ActorMessage {
    static var name: String { "tip" }
    var amount: Int
    func apply(to actor: inout Target, in context: inout ActorContext<Target>) -> Int? {
        add(amount, to: &actor, in: &context)
    }
}

/// Passes its coding on to a set, so its bytes may have the order of a hash table.
private struct Label: ActorMessage {
    static let name = "label"
    var words: Set<Int>

    init(capacity: Int) { words = Set(minimumCapacity: capacity).union(1...20) }
    init(from decoder: any Decoder) throws { words = try Set(from: decoder) }
    func encode(to encoder: any Encoder) throws { try words.encode(to: encoder) }
    func apply(to till: inout Till, in context: inout Till.Context) -> Int? { add(1, to: &till, in: &context) }
}

// With the ids and keys of the model, these kinds give names that differ only in where their parts end.
private struct Till: Counting {
    static let kind = "a"
    static let messages: [any ActorMessage<Self>.Type] = [Pay<Self>.self, Tip<Self>.self, Label.self]
    var total = 0
}

private struct Jar: Counting {
    static let kind = "aa"
    static let messages: [any ActorMessage<Self>.Type] = [Pay<Self>.self, Tip<Self>.self]
    var total = 0
}

private enum Tills: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Till.self, Jar.self]
    @TaskLocal static var keyLifetime = Duration.seconds(60)
    @TaskLocal static var isBusy = false
    static func allows(_ call: ActorCall) -> Bool { true }
}

private typealias Group = ActorGroup<Tills>

/// One message of the model test.
private struct Call {
    let caller: String?
    let kind: String
    let id: String
    let key: String
    let isTip: Bool
    let amount: Int
    let lifetime: Duration
    let isBusy: Bool

    init(using random: inout RandomSource) {
        func any<Value>(_ values: Value...) -> Value { values[Int.random(in: values.indices, using: &random)] }
        caller = any(nil, "a", "aa")
        kind = any(Till.kind, Jar.kind)
        id = any("a", "aa")
        key = any("a", "aa")
        isTip = any(false, false, false, true)
        amount = any(1, 1, 1, 2)
        lifetime = .seconds(any(5, 60, 60, 200))
        isBusy = any(false, false, true)
    }

    private func command<Target: Counting>(for _: Target.Type) throws -> Group.Command {
        if isTip { return try Group.Command(Tip<Target>(amount: amount), to: id, key: key) }
        return try Group.Command(Pay<Target>(amount: amount), to: id, key: key)
    }

    func outcome(at replica: inout LoneReplica<Group>) throws -> Model.Outcome {
        let command = try Tills.$keyLifetime.withValue(lifetime) {
            try kind == Till.kind ? self.command(for: Till.self) : self.command(for: Jar.self)
        }
        let output = try Tills.$isBusy.withValue(isBusy) { try replica.apply(command, as: caller) }
        return output.refusal == nil ? .reply(try output.reply(to: Pay<Till>.self)) : .otherMessage
    }
}

/// What the manual says about keys.
private struct Model {
    enum Outcome: Equatable {
        case reply(Int?)
        case otherMessage
    }

    struct Key {
        let call: Call
        let reply: Int?
        let expiry: LeaderTime
    }

    var storesRefusals = true
    private(set) var keys: [[String?]: Key] = [:]
    private(set) var totals: [[String]: Int] = [:]

    mutating func outcome(of call: Call, at now: LeaderTime) -> Outcome {
        keys = keys.filter { $0.value.expiry > now }
        let name = [call.caller, call.kind, call.id, call.key]
        if let known = keys[name] {
            let isSame = known.call.isTip == call.isTip && known.call.amount == call.amount
            return isSame ? .reply(known.reply) : .otherMessage
        }
        if !call.isBusy { totals[[call.kind, call.id], default: 0] += call.amount }
        let reply = call.isBusy ? nil : totals[[call.kind, call.id]]
        if !call.isBusy || storesRefusals { keys[name] = Key(call: call, reply: reply, expiry: now + call.lifetime) }
        return .reply(reply)
    }
}

@Suite("Idempotency keys")
struct IdempotencyKeyTests {
    private let payment = Pay<Till>(amount: 1)

    private func record(low: Int, high: UInt64 = 0, expiry: Int) -> KeyRecord {
        KeyRecord(
            hash: KeyHash(low: UInt64(low), high: high), messageDigest: high,
            expiry: LeaderTime(nanoseconds: Int64(expiry)), name: [], reply: [7])
    }

    @Test("They follow a model across callers, kinds, ids, messages, snapshots and versions", arguments: 1...4)
    func model(seed: Int) throws {
        var random = RandomSource(seed: UInt64(seed))
        var model = Model()
        // Only the second one is ever restored.
        var replicas = [LoneReplica(Group(), version: .four), LoneReplica(Group(), version: .four)]
        for step in 0..<400 {
            if step == 50 * (seed - 1) {
                for at in replicas.indices { replicas[at].machine.context.clusterVersion = .five }
                model.storesRefusals = false
            }
            let call = Call(using: &random)
            let now = replicas[0].time + .seconds(Int.random(in: 0...2, using: &random))
            let expected = model.outcome(of: call, at: now)
            for at in replicas.indices {
                replicas[at].time = now
                try #require(try call.outcome(at: &replicas[at]) == expected, "step \(step): \(call)")
                try #require(replicas[at].machine.context.keys.count == model.keys.count)
                try #require(replicas[at].machine.application.actorCount == model.totals.count)
            }
            guard Int.random(in: 0..<20, using: &random) == 0 else { continue }
            let saved = try replicas[Int.random(in: 0...1, using: &random)].snapshot()
            try replicas[1].restore(saved, isOfThisProgram: .random(using: &random))
            try #require(try replicas[0].digest() == replicas[1].digest())
        }
    }

    @Test("A refused message creates no actor and stores no key, and removes no actor")
    func refusal() throws {
        var replica = LoneReplica(Group())
        let command = try Group.Command(payment, to: "a", key: "k")
        _ = try Tills.$isBusy.withValue(true) { try replica.apply(command) }
        #expect(replica.machine.application.actorCount == 0)
        #expect(!Group.knowsKey(of: command, caller: nil, in: replica.machine.context))
        try replica.apply(command)
        #expect(Group.knowsKey(of: command, caller: nil, in: replica.machine.context))
        _ = try Tills.$isBusy.withValue(true) { try replica.apply(.init(payment, to: "a")) }
        #expect(replica.machine.application[Till.self, "a"]?.total == 1)
    }

    @Test("A host writes its own lifetime into the log, and replicas use that of the entry", arguments: [2, 86_400])
    func lifetime(ofClient seconds: Int) throws {
        var request: [UInt8] = []
        try Tills.$keyLifetime.withValue(.seconds(seconds)) {
            try Group.Command(payment, to: "a", key: "k").encode(into: &request)
        }
        var entry: [UInt8] = []
        try Group.Command(decoding: request[...]).encode(into: &entry)
        var replica = LoneReplica(Group())
        _ = try Tills.$keyLifetime.withValue(.seconds(7)) { try replica.apply(Group.Command(decoding: entry[...])) }
        #expect(replica.machine.context.keys.log.nextExpiry == replica.time + .seconds(60))
    }

    @Test("Equal messages match their key, whatever their bytes")
    func equalMessages() throws {
        var replica = LoneReplica(Group())
        for capacity in [20, 100, 1000] {
            let output = try replica.apply(.init(Label(capacity: capacity), to: "a", key: "k"))
            #expect(try output.reply(to: Label.self) == 1)
        }
    }

    @Test("A key of an entry below cluster version 5 keeps its name and its digest through a snapshot")
    func namedKey() throws {
        var replica = LoneReplica(Group(), version: .four)
        try replica.apply(.init(payment, to: "b", key: "k"), as: "c")
        let name = Array("\u{1}\0c\u{1}\0a\u{1}\0b\u{1}\0k".utf8)
        try replica.restore(replica.snapshot())
        #expect(replica.machine.context.keys.log.digest == StableHash.fnv(name))
        replica.machine.context.clusterVersion = .lowest
        try replica.apply(.init(payment, to: "b", key: "k"), as: "c")
        #expect(replica.machine.context.keys.log.digest == StableHash.fnv(name), "the repetition adds no key")
    }

    @Test("A group without messages forgets its keys, but not in an entry below version 5", arguments: [false, true])
    func idleGroup(isRaised: Bool) throws {
        var replica = LoneReplica(Group(), version: isRaised ? .five : .four)
        try replica.apply(.init(payment, to: "a", key: "k"))
        replica.time += .seconds(120)
        var rules = SchedulerRules(maximumReportCount: 10)
        let step = rules.step(
            replica.machine.context, time: replica.time, now: .seconds(1), slotCount: 0, timeout: .zero)
        #expect(step.upkeep != nil)
        try replica.upkeep()
        #expect(replica.machine.context.keys.isEmpty == isRaised)
    }

    @Test("A key takes at most 100 bytes beyond its reply, while the keys grow and shrink")
    func memory() throws {
        var keys = MessageKeys()
        var excess = 0
        for number in 0..<7000 {
            keys.add(record(low: number, expiry: number))
            excess = max(excess, keys.byteCount - 101 * keys.count)
        }
        for number in stride(from: 49, to: 7000, by: 50) {
            #expect(keys[KeyHash(low: UInt64(number), high: 0)]?.expiry.nanoseconds == Int64(number))
            keys.forget(through: LeaderTime(nanoseconds: Int64(number)))
            excess = max(excess, keys.byteCount - 101 * keys.count)
        }
        // A page is freed only with its last key.
        #expect(excess < 35_000 && keys.isEmpty && keys.byteCount < 2000)

        var replica = LoneReplica(Group())
        let long = String(repeating: "x", count: 255)
        try replica.apply(.init(payment, to: long, key: long), as: long)
        #expect(replica.machine.context.keys.log.byteCount == 41)
    }

    @Test("Keys that share half of their hash stay apart")
    func collisions() {
        var keys = MessageKeys()
        func known() -> [UInt64] { (1...4).compactMap { keys[KeyHash(low: 0, high: $0)]?.messageDigest } }
        keys.add(record(low: 0, high: 1, expiry: 2))
        keys.add(record(low: 0, high: 2, expiry: 1))
        keys.add(record(low: 0, high: 3, expiry: 3))
        keys.forget(through: LeaderTime(nanoseconds: 1))
        #expect(known() == [1, 3])
        keys.forget(through: LeaderTime(nanoseconds: 2))
        keys.add(record(low: 0, high: 4, expiry: 4))
        #expect(known() == [3, 4])
    }

    @Test("Saved keys that are cut short or doubled are refused")
    func damage() {
        var bytes: [UInt8] = []
        record(low: 1, expiry: 1).encode(into: &bytes)
        for variant in (1..<bytes.count).map({ bytes[..<$0] }) + [(bytes + bytes)[...]] {
            var keys = MessageKeys()
            #expect(throws: RaftError.self) { try keys.restore(variant) }
        }
    }

    @Test("The hash of a name is that of Python's hashlib.blake2b with 16 bytes")
    func hashes() {
        func hash(_ count: Int) -> KeyHash { KeyHash(of: (0..<count).map { UInt8(truncatingIfNeeded: $0) }) }
        #expect(hash(3) == KeyHash(low: 0x1B0C_3697_0D0B_5CA7, high: 0x5A39_A0B6_6E49_83A7))
        #expect(hash(128) == KeyHash(low: 0xE389_F54E_0087_47A7, high: 0x4A29_D000_3918_4911))
        #expect(hash(129) == KeyHash(low: 0xE44E_6D1F_37B0_F1AA, high: 0xEF49_9CDD_5DFB_E49E))
        #expect(hash(700) == KeyHash(low: 0x8F4A_C391_F39B_035B, high: 0xEE03_97AE_C635_427F))
    }
}
