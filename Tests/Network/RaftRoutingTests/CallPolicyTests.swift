import Raft
import RaftTransport
import Testing

@testable import RaftRouting

@Suite("Deciding what to do after a failed call")
struct CallPolicyTests {
    private func judge(_ status: RPCStatus, isRead: Bool = false) -> CallPolicy.Decision {
        CallPolicy.judge(status, isRead: isRead, endpoint: "a")
    }

    private func code(_ decision: CallPolicy.Decision) -> RaftClientError.Code? {
        if case .give(up: let error) = decision { error.code } else { nil }
    }

    private static let codes = (UInt8(1)...16).map(RPCStatus.Code.init(rawValue:))

    @Test(
        "A write that may have been sent is repeated only if the answer says that nothing happened",
        arguments: codes)
    func sentWrites(_ status: RPCStatus.Code) {
        let refusedBeforeTheNode: Set<RPCStatus.Code> = [
            .permissionDenied, .unauthenticated, .unimplemented, .invalidArgument, .resourceExhausted,
        ]
        let decision = judge(RPCStatus(status, "x"))
        if refusedBeforeTheNode.contains(status) {
            #expect(code(decision) != .outcomeUnknown)
        } else {
            #expect(code(decision) == .outcomeUnknown)
        }
    }

    @Test("A call that was never sent, and a read, never have an unknown outcome", arguments: codes)
    func neverSent(_ status: RPCStatus.Code) {
        #expect(code(judge(RPCStatus(status, "x", wasSent: false))) != .outcomeUnknown)
        #expect(code(judge(RPCStatus(status, "x"), isRead: true)) != .outcomeUnknown)
    }

    @Test(
        "If a node's error detail says that the outcome is unknown, that holds for every status code", arguments: codes)
    func unknownDetail(_ status: RPCStatus.Code) {
        let detail = ErrorDetail(code: "stopped", outcome: .unknown, leader: nil)
        let decision = judge(RPCStatus(status, "x", details: detail.encoded()))
        #expect(code(decision) == (status == .permissionDenied ? .notAuthorized : .outcomeUnknown))
    }

    @Test("If a node stops before it accepts a write, the client tries another node")
    func stopped() {
        #expect(judge(RPCStatus(RaftError(.stopped, "stopping"))) == .elsewhere)
        #expect(code(judge(RPCStatus(RaftError(.stopped, "stopping", outcome: .unknown)))) == .outcomeUnknown)
    }

    @Test("The message for an unknown outcome says once that the write may be applied")
    func outcomeText() {
        func message(_ text: String, _ code: RaftError.Code = .stopped) -> String? {
            let decision = judge(RPCStatus(RaftError(code, text, outcome: .unknown)))
            return if case .give(up: let error) = decision { error.message } else { nil }
        }
        #expect(
            message("the link closed")
                == "a: the link closed; the write may have been applied, or may still be: check before repeating it")
        #expect(
            message("it may be applied later, or never", .outcomeUnknown)
                == "a: it may be applied later, or never; check before repeating it")
    }

    @Test("A membership change waits for one in progress, but a refusal by the leader is final")
    func membership() {
        for busy in [RaftError.Code.changeInProgress, .notCommittedInTerm] {
            #expect(judge(RPCStatus(RaftError(busy, "x"))) == .later)
        }
        for final in [
            RaftError.Code.alreadyLeader, .mayNotLead, .targetLags, .targetSilent, .noSuccessor, .transferTimedOut,
            .transferFailed, .unknownNode, .notALearner, .notAVoter, .emptyMembership, .learnerLags, .membershipChanged,
            .notInProgress, .invalidConfiguration,
        ] {
            #expect(code(judge(RPCStatus(RaftError(final, "x")))) == .refused, "\(final)")
        }
        #expect(code(judge(RPCStatus(RaftError(.changeRedirected, "x", outcome: .unknown)))) == .outcomeUnknown)
    }

    @Test("An unreadable error detail leaves the outcome unknown")
    func unreadableDetail() {
        #expect(code(judge(RPCStatus(.failedPrecondition, "x", details: [0xFF]))) == .outcomeUnknown)
    }

    @Test("A leader hint is followed, except back to the node that gave it")
    func hints() {
        #expect(judge(.notLeader(2, at: "b")) == .follow("b"))
        #expect(judge(.notLeader(1, at: "a")) == .elsewhere)
        #expect(judge(.notLeader(2)) == .elsewhere)
        #expect(judge(.notLeader()) == .elsewhere)
    }

    @Test("An error message names its node once")
    func names() {
        #expect(RPCStatus(.unavailable, "a:1: refused").message(from: "a:1") == "a:1: refused")
        #expect(RPCStatus(.unavailable, "refused").message(from: "a:1") == "a:1: refused")
    }

    @Test("A read that timed out at one node is tried at another")
    func lateRead() {
        #expect(judge(RPCStatus(.deadlineExceeded, "x"), isRead: true) == .elsewhere)
    }

    @Test("A write waits for one full disk, and fails at once if all are full")
    func fullDisks() {
        let one = RPCStatus(RaftError(.outOfSpace, "full"))
        #expect(CallPolicy.judge(one, isRead: false, endpoint: "a") == .later)
        let all = RPCStatus(RaftError.quorumFull("full"))
        #expect(
            CallPolicy.judge(all, isRead: false, endpoint: "a")
                == .give(up: RaftClientError(.unavailable, all, from: "a")))
    }
}
