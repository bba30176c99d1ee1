import Testing

@testable import Benchmarking

@Suite("The reasons of elections")
struct ElectionReasonsTests {
    @Test("The lines of the old and the new leader are found in order, without the first election")
    func lines() {
        let old = "T2 warning term 1: steps down because a log write has been pending for 1.2 seconds node=1"
        let new = "T3 info term 2: leader (votes of 2, 3), because node 1 was silent for 431 ms node=2"
        let logs = [
            "T1 info term 1: node 1 leads node=2\n\(new)\n",
            "T0 info term 1: leader (votes of 1, 2), because no leader was known node=1\n\(old)\nT4 info term",
        ]
        #expect(ElectionReasons.lines(in: logs, afterTerm: 1) == [old, new])
        #expect(ElectionReasons.lines(in: logs, afterTerm: 2).isEmpty)
    }
}
