import RaftSimulation
import Testing

@testable import Raft
@testable import RaftApplication

@Suite("Timers and effects during a hold")
struct HeldWorkTests {
    private var replica = LoneReplica(Reminders(), secret: 1)
    private var rules = SchedulerRules(maximumReportCount: 10)

    private mutating func step(_ holds: TimerQuarantine = TimerQuarantine()) -> SchedulerRules.Step {
        rules.step(replica.machine.context, time: replica.time, now: .zero, slotCount: 1, timerQuarantine: holds)
    }

    /// Applies the entries that a leader with these holds asks for.
    private mutating func lead(with holds: TimerQuarantine) throws {
        for _ in 0..<3 {
            let step = step(holds)
            guard let done = step.upkeep else { return }
            var bytes: [UInt8] = []
            AgendaRepair.guardedUpkeep(done: done, holds: holds, resumes: step.resumesTimers).encode(into: &bytes)
            _ = try replica.apply(content: .repair(replica.time, AgendaRepair(decoding: bytes[...])))
            rules.proposed(done, isApplied: true, now: .zero)
        }
        Issue.record("the leader does not come to rest")
    }

    @Test("A held timer fires when its hold ends, unless the program has moved it")
    mutating func timers() throws {
        for text in ["bad", "good", "moved"] { try replica.apply(.set(text, after: .zero)) }
        try lead(with: TimerQuarantine(names: ["timer"]))
        #expect(replica.machine.application.fired == [])
        try replica.apply(.set("moved", after: .seconds(5)))
        try lead(with: TimerQuarantine(keys: [TrapSubject(timer: "bad", of: Reminders.self).key]))
        #expect(replica.machine.application.fired == ["good"])
        try lead(with: TimerQuarantine())
        #expect(replica.machine.application.fired == ["good", "bad"])
    }

    @Test("The program sees a held timer as due now")
    mutating func dueTime() throws {
        try replica.apply(.set("held", after: .zero))
        try lead(with: TimerQuarantine(names: ["timer"]))
        #expect(replica.machine.context.dueTime(of: "held") == replica.time)
        replica.machine.context.clusterVersion = .four
        #expect(replica.machine.context.dueTime(of: "held") == .trapped)
    }

    @Test("A held effect takes no slot and uses up no attempt")
    mutating func effects() {
        let ids = (0..<3).map { EffectID(index: 1, number: $0) }
        for id in ids { replica.machine.context.effects.append("", id) }
        replica.machine.context.effects.log(through: 1)
        rules.suspend(ids[0], because: "held")
        #expect(step().start.map(\.id) == [ids[1]])
        rules.suspend(ids[1], because: "held")
        for id in [ids[2], ids[0], ids[1]] {
            let attempt = SchedulerRules.Attempt(id: id, number: 1)
            #expect(step().start == [attempt])
            _ = rules.ended(attempt, failure: nil, now: .zero)
            rules.resumeSuspended()
        }
        #expect(step().start == [] && rules.failures.isEmpty)
    }

    @Test(
        "An effect whose gaveUp has trapped stays pending from version 5 on",
        arguments: [ClusterVersion.four, .five])
    func gaveUp(version: ClusterVersion) throws {
        var context = LoneReplica(Reminders(), version: version).machine.context
        let id = EffectID(index: 1, number: 0)
        context.effects.append("", id)
        try context.apply(.passedGiveUp(id))
        #expect((context.effects[id] != nil) == (version == .five))
    }

    @Test("The name of an application's command is its case")
    func commandName() {
        var bytes: [UInt8] = []
        HostedCommand(.command(Reminders.Command.cancel("a"), .unstamped, caller: nil), requiredVersion: 0).encode(
            into: &bytes)
        #expect(TrapSubject(bytes[...], of: HostedCommand<Reminders.Command>.self).family == "cancel")
    }
}
