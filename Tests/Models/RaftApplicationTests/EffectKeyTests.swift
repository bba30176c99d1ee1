import Testing

@testable import Raft
@testable import RaftApplication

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

@Suite("The keys of one call's effects at cluster version 6")
struct EffectKeyTests {
    private let people = (0..<20).map { "person \($0 % 18)" }

    private func context(paying people: [String], version: ClusterVersion = .six) throws
        -> ApplicationContext<
            ActorGroup<Firm>
        >
    {
        var replica = LoneReplica<ActorGroup<Firm>>(ActorGroup(), version: version)
        try replica.apply(.init(Payroll.Pay(people: people), to: "a"))
        return replica.machine.context
    }

    private func byKey(_ context: ApplicationContext<ActorGroup<Firm>>) -> [String?] {
        context.effects.records.map { $0.effect.value as? String }
    }

    @Test("They do not depend on the order of the requests")
    func unordered() throws {
        #expect(try byKey(context(paying: people)) == byKey(context(paying: people.reversed())))
    }

    @Test("A release that renames, widens or adds fields, or changes a common text, keeps their order")
    func releases() throws {
        struct Old: Encodable { let amount: Int32, items: [String], note: String? }
        struct New: Encodable {
            let note: String?, lines: [String], amount: Double, zone: [String: String]
            enum CodingKeys: String, CodingKey {
                case note
                case lines = "items"
                case amount, zone
            }
        }
        func order(_ values: [some Encodable]) throws -> [Int] {
            let keys = try values.map { try CodedValue.sortKey(of: $0) }
            #expect(Set(keys).count == values.count)
            return keys.indices.sorted { keys[$0].lexicographicallyPrecedes(keys[$1]) }
        }
        let old = (Int32(0)..<20).map {
            Old(amount: $0 / 2 - 5, items: ["wage", "bonus"], note: $0 % 2 == 0 ? nil : "x")
        }
        let new = old.map { New(note: $0.note, lines: ["wage", "Bonus"], amount: Double($0.amount), zone: [:]) }
        #expect(try order(old) == order(new))
        #expect(try order([[2, 1], [1, 2]]) == [1, 0])
    }

    @Test(
        "At other cluster versions they follow the requests",
        arguments: [ClusterVersion.five, .lowest])
    func otherVersions(version: ClusterVersion) throws {
        #expect(try byKey(context(paying: people, version: version)) == people)
    }

    @Test("After a snapshot and the rise, the effects begin in the order of their requests")
    func order() throws {
        var replica = LoneReplica<ActorGroup<Firm>>(ActorGroup(), version: .six)
        try replica.apply(.init(Payroll.Pay(people: people), to: "a"))
        try replica.restore(replica.snapshot())
        replica.machine.context.clusterVersion = .lowest
        let record = replica.machine.context.effects.nextRecord(
            through: replica.machine.context.entry.index, limit: 1 << 16)
        for part in record.parts(ofAtMost: 1 << 16) { _ = try replica.apply(content: .effects(replica.time, part)) }
        let context = replica.machine.context
        var rules = SchedulerRules(maximumReportCount: 10)
        let step = rules.step(context, time: context.now, now: .zero, slotCount: 100)
        #expect(step.start.map { context.effects[$0.id]?.value as? String } == people)
    }
}
