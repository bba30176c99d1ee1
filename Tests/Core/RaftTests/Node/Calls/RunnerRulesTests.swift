import Testing

@testable import Raft

@Suite("How many threads continue answered tasks")
struct RunnerRulesTests {
    /// One runner has begun at time 0, tasks wait, and a check is due.
    private func running() -> RunnerRules {
        var rules = RunnerRules()
        #expect(rules.tasksWait() == .startRunner)
        #expect(rules.tasksWait() == .tellIdleRunner)
        _ = rules.runnerBegan(now: 0)
        #expect(rules.tasksWait() == .checkLater)
        return rules
    }

    @Test("Short tasks stay on one thread, and a runner that ends is replaced")
    func short() {
        var rules = running()
        rules.note(taskCount: 500, since: 0, now: 499_000)
        #expect(rules.tasksWait() == nil)
        #expect(rules.check(hasTasks: true, now: 500_000) == .checkLater)
        rules.runnerEnded(0)
        #expect(rules.tasksWait() == .startRunner)
        #expect(rules.check(hasTasks: false, now: 1_000_000) == nil)
    }

    @Test("Longer tasks always have a further runner, until short ones follow")
    func long() {
        var rules = running()
        rules.note(taskCount: 10, since: 0, now: 1_000_000)
        for _ in 0..<3 {
            #expect(rules.tasksWait() == .startRunner)
            _ = rules.runnerBegan(now: 1_000_000)
        }
        let holds = rules.holdBack()
        #expect(!holds)
        rules.note(taskCount: 1000, since: 1_000_000, now: 2_000_000)
        #expect(rules.tasksWait() == nil)
    }

    @Test("The check starts another runner if a task has stopped the only one")
    func stopped() {
        var rules = running()
        #expect(rules.check(hasTasks: true, now: RunnerRules.checkDelay) == .startRunner)
        let second = rules.runnerBegan(now: 500_000)
        rules.note(taskCount: 1000, since: 500_000, now: 1_500_000)
        rules.runnerEnded(second)
        #expect(rules.tasksWait() == .startRunner, "later tasks do not wait for the stopped runner again")
        _ = rules.runnerBegan(now: 1_600_000)
        rules.runnerEnded(0)
        #expect(rules.tasksWait() == .checkLater)
    }

    @Test(
        "A group is held back until half of the tasks have run, but for at least 32 of them",
        arguments: [(10, 10), (40, 32), (64, 32), (200, 100)])
    func holding(tasks: Int, held: Int) {
        var rules = running()
        let holds = rules.holdBack()
        var run = 1
        while run <= tasks, !rules.takeFlush(waitingCount: tasks - run) {
            rules.taskBegan()
            run += 1
        }
        #expect(holds && run == held)
    }

    @Test("A group is not held back for long, and only while a check is due that would end the wait")
    func holdingEnds() {
        var rules = running()
        _ = rules.holdBack()
        rules.note(taskCount: 1, since: 0, now: RunnerRules.longestHold)
        let flushes = rules.takeFlush(waitingCount: 1000)
        _ = rules.check(hasTasks: false, now: RunnerRules.longestHold)
        let holds = rules.holdBack()
        #expect(flushes && !holds)
    }
}
