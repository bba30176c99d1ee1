import Testing

@testable import RaftApplication

@Suite("The slots of effects")
struct DutyRulesTests {
    private var context = ApplicationContext<Reminders>()
    private var rules = DutyRules(maximumReportCount: 10)

    private mutating func step(at seconds: Int, slotCount: Int) -> DutyRules.Step {
        rules.step(context, time: .unstamped, now: .seconds(seconds), slotCount: slotCount, timeout: .seconds(10))
    }

    private mutating func request(_ index: LogIndex) -> EffectID {
        let id = EffectID(index: index, number: 0)
        context.effects.append("", id)
        return id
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

    @Test("An effect behind many that hang gets its turn")
    mutating func queued() {
        let ids = (1...21 as ClosedRange<UInt64>).map { request(LogIndex($0)) }
        let attempts = (0..<10).flatMap { step(at: $0 * 15, slotCount: 4).start }
        #expect(attempts.filter { $0.number == 1 }.map(\.id) == ids)
    }
}
