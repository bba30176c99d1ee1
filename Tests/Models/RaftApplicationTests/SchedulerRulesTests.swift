import Testing

@testable import RaftApplication

private struct Courier: ReplicatedApplication, Codable {
    typealias Effect = String

    static func limits(of queue: String) -> EffectLimits {
        EffectLimits(
            queue: queue, maximumConcurrent: queue == "single" ? 1 : nil, maximumAttempts: queue == "brief" ? 3 : nil)
    }

    func apply(_ command: Reminders.Command, in context: inout Context) {}
}

extension PendingEffects {
    fileprivate mutating func appendLogged(_ effect: Effect, _ id: EffectID) {
        append(effect, id)
        log(through: id.index)
    }
}

@Suite("The slots of effects")
struct SchedulerRulesTests {
    private var context = ApplicationContext<Reminders>()
    private var rules = SchedulerRules(maximumReportCount: 10)

    private mutating func step(at seconds: Int, slotCount: Int) -> SchedulerRules.Step {
        rules.step(context, time: .unstamped, now: .seconds(seconds), slotCount: slotCount, timeout: .seconds(10))
    }

    @Test(
        "Below version 5, a timer that has trapped is not due again until an operator resumes it, even if the application sets it"
    )
    mutating func trappedTimer() throws {
        context.setTimer("bad", at: context.now)
        try context.apply(.passedUpkeep(done: [], timers: [ShownValue("bad").id]))
        context.setTimer("bad", at: context.now)
        #expect(context.timers.heldCount == 1 && context.dueTime(of: "bad") != context.now)
        try context.apply(.resumeTimer(encoded: nil))
        #expect(context.timers.heldCount == 0 && context.dueTime(of: "bad") == context.now)
    }

    private mutating func request(_ index: LogIndex) -> EffectID {
        let id = EffectID(index: index, number: 0)
        context.effects.appendLogged("", id)
        return id
    }

    @Test("Between two steps, only free slots are refilled: with retries by turns, and never with a dropped effect")
    mutating func refill() {
        let ids = (1...6).map { request(LogIndex($0)) }
        let first = step(at: 0, slotCount: 2).start
        func refill(at seconds: Int) -> [SchedulerRules.Attempt] {
            rules.refill("", slotCount: 2, now: .seconds(seconds)) { _ in true }.start
        }
        #expect(refill(at: 0) == [])
        rules.dropped(ids[2])
        _ = rules.ended(first[0], failure: "down", now: .zero)
        let second = refill(at: 0)
        #expect(second.map(\.id) == [ids[3]])
        for attempt in [first[1]] + second { _ = rules.ended(attempt, failure: nil, now: .seconds(1)) }
        #expect(Set(refill(at: 1).map(\.id)) == [ids[0], ids[4]])
    }

    @Test("An attempt that ignores its cancellation loses its slot, and its late end does not count")
    mutating func stuck() {
        let (stuck, healthy) = (request(1), request(2))
        let first = step(at: 0, slotCount: 1)
        #expect(first.start.map(\.id) == [stuck] && first.wake != nil)
        #expect(step(at: 14, slotCount: 1).start == [])
        let later = step(at: 15, slotCount: 1)
        #expect(later.stuck == [stuck] && later.start.map(\.id) == [healthy] && rules.failures[stuck]?.count == 1)
        _ = rules.ended(first.start[0], failure: nil, now: .seconds(16))
        _ = rules.ended(later.start[0], failure: nil, now: .seconds(16))
        let last = step(at: 16, slotCount: 1)
        #expect(last.upkeep == [healthy] && last.start == [.init(id: stuck, number: 2)])
    }

    @Test("Attempts that never return do not pile up")
    mutating func bounded() {
        _ = request(1)
        let attempts = (0..<20).flatMap { step(at: $0 * 100, slotCount: 4).start }
        #expect(attempts.map(\.number) == [1, 2, 3])
        _ = rules.ended(attempts[0], failure: "cancelled", now: .seconds(2000))
        #expect(step(at: 2000, slotCount: 4).start.map(\.number) == [4])
    }

    @Test("Repetitions leave half of the slots to new effects")
    mutating func slow() {
        for index in 1...4 as ClosedRange<UInt64> { _ = request(LogIndex(index)) }
        for attempt in step(at: 0, slotCount: 4).start { _ = rules.ended(attempt, failure: "slow", now: .seconds(10)) }
        #expect(step(at: 11, slotCount: 4).start.count == 2)
        let new = request(5)
        #expect(step(at: 12, slotCount: 4).start.map(\.id) == [new])
    }

    @Test("Effects that hang take no slot of another queue, and a queue keeps its own limit")
    mutating func queues() {
        var context = ApplicationContext<Courier>()
        let ids = (1...9 as ClosedRange<UInt64>).map { EffectID(index: LogIndex($0), number: 0) }
        for (at, id) in ids.enumerated() {
            context.effects.appendLogged(at < 4 ? "usual" : at < 8 ? "single" : "other", id)
        }
        #expect(rules.step(context, time: .unstamped, now: .zero, slotCount: 0).start == [])
        let started = rules.step(context, time: .unstamped, now: .zero, slotCount: 2).start
        #expect(started.map(\.id).sorted() == [ids[0], ids[1], ids[4], ids[8]])
        _ = rules.ended(.init(id: ids[4], number: 1), failure: nil, now: .zero)
        #expect(rules.step(context, time: .unstamped, now: .zero, slotCount: 2).start.map(\.id) == [ids[5]])
    }

    @Test("After its last attempt an effect is only given up, with its own reason, also if all attempts hang")
    mutating func givingUp() throws {
        var context = ApplicationContext<Courier>()
        context.effects.appendLogged("brief", EffectID(index: 1, number: 0))
        func step(_ rules: inout SchedulerRules, at seconds: Int) -> SchedulerRules.Step {
            rules.step(context, time: .unstamped, now: .seconds(seconds), slotCount: 4, timeout: .seconds(10))
        }
        let steps = (0...5).map { step(&rules, at: $0 * 100) }
        #expect(steps.flatMap(\.start).map(\.number) == [1, 2, 3])
        let first = try #require(steps.last?.giveUp.first)
        _ = rules.ended(first.attempt, failure: "the version is held", now: .seconds(500))
        _ = rules.ended(steps[0].start[0], failure: "cancelled", now: .seconds(500))
        let again = step(&rules, at: 600)
        #expect(
            again.start == [] && again.giveUp.map(\.failure.reason) == [first.failure.reason]
                && first.failure.reason.contains("timed out"))
    }

    @Test("An effect behind many that hang gets its turn")
    mutating func queued() {
        let ids = (1...21 as ClosedRange<UInt64>).map { request(LogIndex($0)) }
        let attempts = (0..<10).flatMap { step(at: $0 * 15, slotCount: 4).start }
        #expect(attempts.filter { $0.number == 1 }.map(\.id) == ids)
    }
}
