import TestSupport
import Testing

@testable import Raft

@Suite("Deadlines of pending calls")
struct DeadlinesTests {
    private let loop = ManualLoop()

    @Test("Each call fails at its own deadline, in the order of the deadlines")
    func moments() {
        let deadlines = Deadlines(loop: loop)
        let callers = (0..<4).map { _ in Caller() }
        for (caller, milliseconds) in zip(callers, [30, 10, 20, 10]) {
            deadlines.add(caller.completion, within: .milliseconds(milliseconds), "nothing came", outcome: .unknown)
        }
        func told() -> [Int] { callers.map(\.answerCount) }
        loop.advance(.milliseconds(9))
        #expect(told() == [0, 0, 0, 0])
        loop.advance(.milliseconds(1))
        #expect(told() == [0, 1, 0, 1])
        loop.advance(.milliseconds(10))
        #expect(told() == [0, 1, 1, 1])
        loop.advance(.milliseconds(10))
        #expect(told() == [1, 1, 1, 1] && deadlines.count == 0)
        #expect(callers[0].error?.code == .deadlineExceeded && callers[0].error?.outcome == .unknown)
        #expect(callers[0].error?.message == "nothing came within 0.03 seconds")
    }

    @Test("A call without a timeout never expires; one with a negative timeout expires at once")
    func edges() {
        let deadlines = Deadlines(loop: loop)
        let (endless, late) = (Caller(), Caller())
        deadlines.add(endless.completion, within: nil, "nothing came")
        deadlines.add(late.completion, within: .seconds(-1), "nothing came")
        loop.advance(.seconds(1000))
        #expect(endless.answerCount == 0 && late.error?.outcome == .nothingHappened)
    }

    @Test("A settled call gets no second answer and is soon removed")
    func settled() {
        let deadlines = Deadlines(loop: loop)
        let waiting = Caller()
        deadlines.add(waiting.completion, within: .seconds(60), "nothing came")
        for _ in 0..<10_000 {
            let caller = Caller()
            let call = caller.completion
            deadlines.add(call, within: .seconds(5), "nothing came")
            call.succeed()
        }
        #expect(deadlines.count <= 128, "only one of them waits")
        loop.advance(.seconds(5))
        #expect(deadlines.count <= 1)
        loop.advance(.seconds(55))
        #expect(waiting.answerCount == 1)
    }

    @Test("No call is kept once the loop has ended, because it could keep its node alive")
    func endedLoop() async {
        let loop = ThreadLoop(name: "deadlines")
        let deadlines = Deadlines(loop: loop)
        await withCheckedContinuation { (ended: CheckedContinuation<Void, Never>) in
            loop.after(.seconds(3600), AwaitedBlock({}, ifEnded: { ended.resume() }))
            loop.stop()
        }
        deadlines.add(Caller().completion, within: .seconds(3600), "nothing came")
        #expect(deadlines.count == 0)
    }

    @Test("Many short deadlines beside a long one need at most two timers")
    func timers() {
        let deadlines = Deadlines(loop: loop)
        let patient = Caller()
        deadlines.add(patient.completion, within: .seconds(60 * 60), "nothing came")
        for _ in 0..<10_000 {
            deadlines.add(Caller().completion, within: .milliseconds(1), "nothing came")
            loop.advance(.milliseconds(1))
            #expect(deadlines.timerCount <= 2)
        }
        // Each deadline is earlier than the one before, so that no existing timer fits.
        for step in 0..<10_000 {
            let caller = Caller()
            let call = caller.completion
            deadlines.add(call, within: .milliseconds(100_000 - 2 * step), "nothing came")
            call.succeed()
            loop.advance(.milliseconds(1))
            #expect(deadlines.timerCount <= 2)
        }
        loop.advance(.seconds(60 * 60))
        #expect(patient.answerCount == 1 && deadlines.timerCount == 0)
    }
}
