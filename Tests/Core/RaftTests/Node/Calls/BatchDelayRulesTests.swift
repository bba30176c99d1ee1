import Testing

@testable import Raft

@Suite("How long a new batch waits for answered tasks")
struct BatchDelayRulesTests {
    @Test("Without answered tasks, nothing waits")
    func alone() {
        var rules = BatchDelayRules()
        rules.noteAnswered(1)
        let (ends, decision) = (rules.noteContinued(), rules.delay())
        #expect(!ends && decision == (false, false))
    }

    @Test(
        "A batch waits until half of the tasks have run, but for at least 512 of them",
        arguments: [(10, 10), (600, 512), (1024, 512), (2000, 1000)])
    func half(taskCount: Int, heldCount: Int) {
        var rules = BatchDelayRules()
        rules.noteAnswered(taskCount)
        let decisions = (rules.delay(), rules.delay())
        #expect(decisions.0 == (true, true) && decisions.1 == (true, false))
        #expect((1...taskCount).first { _ in rules.noteContinued() } == heldCount)
    }

    @Test("A task that does not get to run delays one batch, and no later one")
    func stuckTask() {
        var rules = BatchDelayRules()
        rules.noteAnswered(1)
        _ = rules.delay()
        let (check, decision) = (rules.check(), rules.delay())
        #expect(check == (true, false) && decision == (false, false))
    }

    @Test("A delay that is younger than the check ends at the next one")
    func youngHold() {
        var rules = BatchDelayRules()
        rules.noteAnswered(1)
        _ = rules.delay()
        _ = rules.noteContinued()
        rules.noteAnswered(1)
        let (decision, first, second) = (rules.delay(), rules.check(), rules.check())
        #expect(decision == (true, false) && first == (false, true) && second == (true, false))
    }
}
