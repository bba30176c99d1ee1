import TestSupport
import Testing

@testable import Raft

extension ForwardedWrites {
    /// Checks a write of a voter, and returns its proposal.
    fileprivate func checkedProposal(
        _ request: ForwardRequest, _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void
    ) throws(RaftError) -> Proposal {
        try check(request, at: 0, from: .voter)
        return try proposal(request) { done($0.result) }
    }
}

@Suite("Proposals from forwarded writes")
struct ForwardedWritesTests {
    private typealias Results = Locked<[Result<[UInt8], RaftError>]>

    private func writes<Machine: StateMachine>(of _: Machine.Type) -> ForwardedWrites<Machine> {
        ForwardedWrites(Configuration(id: 1), traps: nil, gate: ServingGate(of: 1))
    }

    private func request(_ kind: ForwardRequest.Kind, _ payload: [UInt8]) -> ForwardRequest {
        ForwardRequest(sender: 2, id: 1, kind: kind, payload: payload)
    }

    @Test("A forwarded session command keeps its numbers and returns the command's output")
    func sessionCommand() throws {
        var bytes: [UInt8] = []
        SessionRequest(session: SessionID(4), sequence: 9, lowestUnanswered: 3).encode(into: &bytes)
        Counter.Add(5).encode(into: &bytes)
        let results = Results([])
        let proposal = try writes(of: Counter.self).checkedProposal(request(.sessionCommand, bytes)) { result in
            results.withLock { $0.append(result) }
        }
        #expect(proposal.kind == .sessionCommand && proposal.payload == bytes)
        try #require(proposal.call as? PendingOutput<Int64>).succeed(258)
        #expect(results.withLock { $0 } == [.success([2, 1, 0, 0, 0, 0, 0, 0])])
    }

    @Test("A forwarded session registration gets the leader's limits, whatever the sender asks for")
    func registration() throws {
        let hostile = SessionOperation.register(SessionLimits(sessions: .max, replies: .max, replyBytes: .max))
        let results = Results([])
        let proposal = try writes(of: Counter.self).checkedProposal(request(.session, hostile.encoded)) { result in
            results.withLock { $0.append(result) }
        }
        #expect(try SessionOperation(decoding: proposal.payload[...]) == .register(SessionLimits(Configuration(id: 1))))
        try #require(proposal.call as? PendingSessionCall).succeed(SessionID(7))
        #expect(results.withLock { $0 } == [.success([7, 0, 0, 0, 0, 0, 0, 0])])
    }

    @Test("A command whose output is too large to send is applied, but its caller gets an unknown outcome")
    func largeOutput() throws {
        struct Large: InMemoryStateMachine {
            mutating func apply(_ command: Counter.Add, at id: LogID) -> [UInt8] { [] }
        }
        var bytes: [UInt8] = []
        Counter.Add(5).encode(into: &bytes)
        let results = Results([])
        let proposal = try writes(of: Large.self).checkedProposal(request(.command, bytes)) {
            result in
            results.withLock { $0.append(result) }
        }
        try #require(proposal.call as? PendingOutput<[UInt8]>).succeed(Array(repeating: 1, count: 4 << 20))
        guard case .failure(let error)? = results.withLock({ $0.first }) else {
            Issue.record("it was sent")
            return
        }
        #expect(error.code == .replyDropped && error.outcome == .unknown)
    }

    @Test("A state machine whose outputs have no encoding accepts no forwarded writes")
    func noCodec() {
        struct Plain: InMemoryStateMachine {
            struct Found: Sendable {}
            mutating func apply(_ command: Counter.Add, at id: LogID) -> Found { Found() }
        }
        var bytes: [UInt8] = []
        Counter.Add(5).encode(into: &bytes)
        let error = #expect(throws: RaftError.self) {
            try writes(of: Plain.self).checkedProposal(request(.command, bytes)) { _ in }
        }
        #expect(error?.message.contains("cannot be encoded") == true)
    }
}
