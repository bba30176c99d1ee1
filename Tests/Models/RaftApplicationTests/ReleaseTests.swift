import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

private struct Buy: ReplicatedCommand, Codable {
    var order: Int
    var isGift: Bool?
    var requiredVersion: UInt32 { isGift == nil ? 0 : 2 }
}

private struct PlainShop: StateMachine, Codable {
    var total = 0
    mutating func apply(_ buy: Buy, at id: LogID) -> Int {
        total += 1
        return total
    }
}

private enum Work: Codable, Equatable {
    case mail(Int)
    case charge(Int)
    case ship(Int)
}

private struct Shop: ReplicatedApplication, Codable {
    typealias Effect = Work
    enum CodingKeys: CodingKey { case total }
    var total = 0
    /// Returns what the order adds to the total.
    var rule: (@Sendable (Int, inout ApplicationContext<Shop>) -> Int)?

    static func release(
        _ version: UInt32, _ rule: @escaping @Sendable (Int, inout ApplicationContext<Shop>) -> Int
    ) -> TestRelease<Shop> {
        TestRelease(version: version) { Shop(rule: rule) }
    }

    static func release(_ version: UInt32, requests: [@Sendable (Int) -> Work]) -> TestRelease<Shop> {
        release(version) { order, context in
            for work in requests { context.request(work(order)) }
            return 1
        }
    }

    mutating func apply(_ buy: Buy, in context: inout ApplicationContext<Shop>) -> Int {
        total += rule?(buy.order, &context) ?? -1
        return total
    }
    mutating func fire(_ order: Int, in context: inout ApplicationContext<Shop>) {}
}

@Suite("Two releases of a program", .heavy)
struct ReleaseTests {
    private let nodes: [NodeID] = [1, 2, 3]
    private func keepLog(_ configuration: inout Configuration) { configuration.snapshotPolicy = .manual }

    @Test("Old entries get no effects from a release that requests more of them")
    func finishedEffects() throws {
        let cluster = try TestCluster(
            configure: keepLog, from: Shop.release(1, requests: [Work.charge]),
            to: Shop.release(2, requests: [Work.mail, Work.charge]))
        for order in 1...5 { try cluster.write(Buy(order: order)) }
        for node in nodes { try cluster.upgrade(node) }
        try cluster.write(Buy(order: 6))
        try cluster.advance(by: .seconds(1))
        #expect(cluster.effects.map(\.effect) == (1...5).map(Work.charge) + [.mail(6), .charge(6)])
    }

    @Test("An unfinished entry keeps the effects that were logged, in the replay of a release that requests others")
    func unfinishedEntry() throws {
        let cluster = try TestCluster(
            nodeCount: 1, configure: keepLog, from: Shop.release(1, requests: [Work.charge, Work.ship]),
            to: Shop.release(2, requests: [Work.mail, Work.charge, Work.ship]))
        var ids: Set<EffectID> = []
        cluster.onEffect { work, id in
            guard work == .ship(1) else { return }
            ids.insert(id)
            throw Unexpected("no van")
        }
        try cluster.write(Buy(order: 1))
        try cluster.upgrade(1)
        cluster.onEffect { _, _ in }
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.map(\.effect) == [.charge(1), .ship(1)])
        #expect(ids == Set(cluster.effects.suffix(1).map(\.id)))
    }

    @Test("A release that requests an effect for an old entry that had none does not start")
    func effectForOldEntry() throws {
        let cluster = try TestCluster(
            nodeCount: 1, configure: keepLog, from: Shop.release(1, requests: []),
            to: Shop.release(2, requests: [Work.mail]))
        try cluster.write(Buy(order: 1))
        #expect(refusal { try cluster.upgrade(1) }.contains("(effects)"))
    }

    @Test("For the same program a report removes exactly its effects, also twice, and its notes name no effect")
    func reports() {
        var random = RandomSource(seed: 1)
        for _ in 1...60 {
            var effects = PendingEffects<Work>()
            func ids() -> [EffectID] { effects.ids(ofEntries: 0...9) }
            for index in 1...6 as ClosedRange<UInt64> {
                for number in 0..<UInt32(random.next() % 4) {
                    effects.append(.mail(Int(random.next() % 2)), EffectID(index: LogIndex(index), number: number))
                }
            }
            for _ in 1...3 {
                let done = ids().filter { $0.index <= 5 && random.next() % 2 == 0 }
                let (left, report) = (
                    ids().filter { !done.contains($0) }, effects.report(done, through: 6, of: Shop.self)
                )
                #expect(report.count <= 2 * done.count && report.filter { effects[$0] != nil } == done)
                for _ in 1...2 { effects.finish(report, of: Shop.self) }
                #expect(ids() == left)
            }
        }
    }

    @Test("A finished effect is found although it has moved or changed", arguments: 0..<3)
    func moved(variant: Int) {
        func pending(_ list: [Work]) -> PendingEffects<Work> {
            list.enumerated().reduce(into: PendingEffects()) {
                $0.append($1.element, EffectID(index: 1, number: UInt32($1.offset)))
            }
        }
        let report = pending([.mail(1), .ship(1), .charge(1)]).report(
            [EffectID(index: 1, number: 2)], through: 1, of: Shop.self)
        let lists: [[Work]] = [
            [.charge(1), .ship(1)], [.charge(7), .mail(1), .ship(1)], [.mail(1), .mail(2), .ship(1)],
        ]
        var effects = pending(lists[variant])
        effects.finish(report, of: Shop.self)
        let left = effects.records.map(\.effect)
        #expect(left.count == variant + 1 && !left.contains(.charge(1)) && !left.contains(.charge(7)))
    }

    @Test("An entry keeps its version in every replay, and a held cluster can go back", arguments: [false, true])
    func versions(hasSnapshots: Bool) throws {
        let cluster = try TestCluster(
            configure: { $0.snapshotPolicy = hasSnapshots ? SnapshotPolicy(entryCount: 2) : .manual },
            from: Shop.release(1) { _, _ in 1 }, to: Shop.release(2) { $1.version == 1 ? 1 : 100 })
        for node in nodes {
            try cluster.write(Buy(order: 1))
            try cluster.upgrade(node)
        }
        try cluster.downgrade(2)
        #expect(try cluster.write(Buy(order: 1)) == 4)
        #expect(try cluster.queryEverywhere { $0.total } == [4, 4, 4])
        try cluster.upgrade(2)
        try cluster.raiseVersion()
        try cluster.write(Buy(order: 1, isGift: true))
        try cluster.upgrade(1)
        #expect(try cluster.queryEverywhere { $0.total } == [104, 104, 104])
        #expect(refusal { try cluster.downgrade(1) }.contains("cannot continue with its data"))
    }

    @Test("A changed command is named by its field, in a replay and in a mixed cluster", arguments: [false, true])
    func changedCommand(isReplayed: Bool) throws {
        let cluster = try TestCluster(
            configure: keepLog, from: Shop.release(1) { _, _ in 1 }, to: Shop.release(2) { _, _ in 2 })
        if !isReplayed { try cluster.upgrade(1) }
        try cluster.write(Buy(order: 1))
        let text = refusal { try isReplayed ? cluster.upgrade(1) : cluster.advance(by: .seconds(2)) }
        let parts =
            isReplayed ? ["differs in: total"] : ["the leader's answer to entry", "Buy", "total", "requiredVersion"]
        #expect(parts.allSatisfy(text.contains), "\(text)")
    }

    @Test("Releases may differ if the program turns comparisons off")
    func notCompared() throws {
        let cluster = try TestCluster(
            configure: { ($0.snapshotPolicy, $0.comparesCodableStates) = (.manual, false) },
            from: Shop.release(1) { _, _ in 1 }, to: Shop.release(2) { _, _ in 2 })
        try cluster.upgrade(1)
        try cluster.write(Buy(order: 1))
        try cluster.advance(by: .seconds(2))
        #expect(try cluster.queryEverywhere { $0.total } == [2, 1, 1])
    }

    @Test(
        "An entry without a time cannot use the context",
        arguments: ["reads the time", "sets a timer", "requests an effect", ""])
    func withoutTime(action: String) throws {
        let new = Shop.release(2) { order, context in
            if action == "reads the time" || context.hasTime { _ = context.now }
            if action == "sets a timer" { context.setTimer(order, after: .seconds(9)) }
            if action == "requests an effect" { context.request(.mail(order)) }
            return 1
        }
        let cluster = try TestCluster(
            nodeCount: 1, configure: keepLog, from: TestRelease(version: 1) { PlainShop() }, to: new)
        try cluster.write(Buy(order: 1))
        guard action.isEmpty else { return #expect(refusal { try cluster.upgrade(1) }.contains(action)) }
        try cluster.upgrade(1)
        #expect(try cluster.write(Buy(order: 2)) == 2)
    }

    private func refusal(_ body: () throws -> Void) -> String {
        do { try body() } catch { return "\(error)" }
        return "no error"
    }
}
