import Raft
import RaftApplication
import RaftSimulation
import TestSupport
import Testing

@Suite("Effects", .heavy)
struct EffectTests {
    @Test("An effect runs once without faults, and then leaves the state")
    func once() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.set("a", after: .zero))
        try cluster.advance(by: .seconds(1))
        try cluster.restart(cluster.leader())
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.map(\.effect) == ["a"])
        #expect(try cluster.write(.cancel("")) == 0)
    }

    @Test("In a drill an effect waits, unless the drill is told to run it", arguments: [false, true])
    func drill(isTold: Bool) throws {
        let configure: @Sendable (inout Configuration) -> Void = {
            $0.environment.isOnHostOfDrill = true
            $0.performsEffectsInDrill = isTold
        }
        let cluster = try TestCluster(configure: configure) { Reminders() }
        try cluster.write(.set("a", after: .zero))
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.count == (isTold ? 1 : 0))
        #expect(try cluster.write(.cancel("")) == (isTold ? 0 : 1))
    }

    @Test("The next leader repeats an effect whose end is not in the log, with the same id")
    func failover() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.set("a", after: .zero))
        while cluster.effects.isEmpty { try cluster.advance(by: .milliseconds(1)) }
        try cluster.crash(cluster.leader())
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.map(\.effect) == ["a", "a"] && cluster.effects[0].id == cluster.effects[1].id)
    }

    @Test("A failing effect is tried with growing pauses, survives a restart of all nodes, and holds up no other")
    func failing() throws {
        let cluster = try TestCluster { Reminders() }
        var attemptCount = 0
        cluster.onEffect { text, _ in
            if text == "bad" {
                attemptCount += 1
                throw Unexpected("no route")
            }
        }
        try cluster.write(.set("bad", after: .zero))
        try cluster.write(.setMany(40))
        try cluster.advance(by: .seconds(20))
        #expect(cluster.effects.count == 40 && attemptCount == 8)
        for _ in 1...40 { #expect(try cluster.write(.cancel("")) == 1) }
        cluster.onEffect { _, _ in }
        for node in 1...3 as ClosedRange<UInt64> { try cluster.restart(NodeID(node)) }
        try cluster.advance(by: .seconds(5))
        #expect(cluster.effects.dropFirst(40).map(\.effect) == ["bad"])
    }

    @Test("A fault that cannot happen is an error")
    func impossibleFault() throws {
        let cluster = try TestCluster { Reminders() }
        for fault in [cluster.crash, cluster.restart, cluster.isolate] {
            #expect(throws: RaftError.self) { try fault(9) }
        }
        try cluster.crash(1)
        #expect(throws: RaftError.self) { try cluster.crash(1) }
        try cluster.restart(1)
    }

    @Test("A leader that is cut off runs no effect that it could not commit")
    func isolated() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.set("a", after: .seconds(1)))
        for node in 1...3 as ClosedRange<UInt64> { try cluster.isolate(NodeID(node)) }
        try cluster.advance(by: .seconds(10))
        #expect(cluster.effects.isEmpty)
        #expect(throws: RaftError.self) { try cluster.write(.cancel("a")) }
        cluster.heal()
        try cluster.advance(by: .seconds(10))
        #expect(cluster.effects.map(\.effect) == ["a"])
    }

    @Test(
        "Under random faults every acknowledged timer has its effect, and a seed repeats its run", .exhaustive,
        arguments: 1...4 as ClosedRange<UInt64>)
    func faults(seed: UInt64) throws {
        func run() throws -> [String] {
            let cluster = try TestCluster(seed: seed) { Reminders() }
            let acknowledged = try cluster.runWithFaults(for: .seconds(20)) { .set("\($0.next())", after: .seconds(1)) }
            let done = Set(cluster.effects.map(\.effect))
            #expect(acknowledged.count > 10)
            for case (.set(let text, _), _) in acknowledged { #expect(done.contains(text)) }
            #expect(Set(try cluster.queryEverywhere { $0.fired }).count == 1)
            return cluster.effects.map { "\($0)" }
        }
        #expect(try run() == run())
    }
}
