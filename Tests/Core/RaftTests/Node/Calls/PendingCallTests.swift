import TestSupport
import Testing

@testable import Raft

@Suite("Pending calls", .timeLimit(.minutes(20)))
struct PendingCallTests {
    @Test("A call is settled once: the first answer wins and later ones are dropped")
    func once() {
        let caller = Caller()
        let call = caller.completion
        #expect(!call.isSettled)
        call.fail(RaftError(.notLeader, "first"))
        call.succeed()
        call.fail(RaftError(.stopped, "third"))
        #expect(call.isSettled && !call.claim())
        #expect(caller.answerCount == 1 && caller.error?.message == "first")
    }

    @Test("When many threads settle one call, exactly one succeeds")
    func manyThreads() async {
        let loops = (0..<4).map { ThreadLoop(name: "ticket-\($0)") }
        let callers = (0..<500).map { _ in Caller() }
        let calls = callers.map(\.completion)
        let latch = Latch(loops.count)
        for (number, loop) in loops.enumerated() {
            loop.post(
                Block {
                    for call in calls {
                        if number.isMultiple(of: 2) { call.succeed() } else { call.fail(RaftError(.stopped, "")) }
                    }
                    latch.countDown()
                })
        }
        await latch.wait()
        #expect(callers.allSatisfy { $0.answerCount == 1 })
        for loop in loops { loop.stop() }
    }

    @Test("A settled call releases its caller's closure, even while the call itself is still referenced")
    func letsGo() {
        final class Held: Sendable {}
        weak var weakly: Held?
        let calls: [PendingValue<Int>] = (0..<2).map { _ in
            let held = Held()
            weakly = held
            return PendingValue { _ in _ = held }
        }
        calls[1].fail(RaftError(.stopped, ""))
        #expect(weakly == nil)
        #expect(calls[1].isSettled && !calls[0].isSettled)
    }
}
