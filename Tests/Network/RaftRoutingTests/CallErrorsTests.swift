import Raft
import RaftTransport
import Testing

@testable import RaftRouting

@Suite("The reason why a call was not served")
struct CallErrorsTests {
    private let refused = RPCStatus(.unavailable, "cannot connect: connection refused", wasSent: false)
    private let lonely = RPCStatus(
        RaftError(.notLeader, "no leader is known: nodes 2 and 3 cannot be reached; try again soon"))

    @Test("A node that knows why there is no leader says more than connections that fail after it")
    func knows() {
        var errors = CallErrors()
        #expect(errors.text == "no node was asked" && !errors.areFromNode)
        errors.note(refused, at: "b")
        #expect(errors.text.hasPrefix("b: cannot connect") && !errors.areFromNode)
        errors.note(.notLeader(2, at: "b"), at: "c")
        errors.note(lonely, at: "a")
        errors.note(.notLeader(2, at: "b"), at: "c")
        errors.note(refused, at: "b")
        #expect(errors.text.hasPrefix("a: no leader is known: nodes 2 and 3") && errors.areFromNode)
        errors.beginRound()
        errors.note(refused, at: "b")
        #expect(errors.text.hasPrefix("a: no leader is known"), "also if the last round has only begun")
    }

    @Test("What happened at the leader says more than a node that only names it")
    func hint() {
        var errors = CallErrors()
        errors.note(RPCStatus(.deadlineExceeded, "was not answered in time"), at: "b")
        errors.note(.notLeader(2, at: "b"), at: "c")
        errors.note(refused, at: "a")
        #expect(errors.text == "b: was not answered in time" && errors.areFromNode)
        errors.beginRound()
        errors.note(.notLeader(2, at: "b"), at: "c")
        #expect(errors.text == "b: was not answered in time")
    }

    @Test("A refused connection says more than a last attempt that had too little time")
    func cutShort() {
        let late = RPCStatus(.deadlineExceeded, "no connection within 57 ms", wasSent: false)
        var errors = CallErrors()
        errors.note(refused, at: "a")
        errors.note(late, at: "b")
        #expect(errors.text == "a: cannot connect: connection refused")
        errors.beginRound()
        errors.note(late, at: "a")
        #expect(errors.text == "a: cannot connect: connection refused")
        errors.beginRound()
        errors.note(.notLeader(2, at: "b"), at: "c")
        errors.note(late, at: "b")
        #expect(errors.text == "b: no connection within 57 ms")
    }

    @Test("An answer is forgotten when the node no longer gives it")
    func outdated() {
        var errors = CallErrors()
        errors.note(lonely, at: "a")
        for _ in 0..<2 {
            errors.beginRound()
            errors.note(refused, at: "a")
        }
        #expect(errors.text == "a: cannot connect: connection refused")
    }
}
