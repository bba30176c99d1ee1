import TestSupport
import Testing

@testable import Raft

private func anyFeature(_: CommandFeature) throws(RaftError) {}

@Suite("The applier with forwarded writes")
struct ApplierForwardingTests {
    private typealias Results = Locked<[Result<[UInt8], RaftError>]>

    private func applier<Machine: StateMachine>(_ machine: sending Machine) -> Applier<Machine> {
        let loop = ManualLoop()
        return Applier(
            machine: machine, loop: loop, node: MessageQueue(loop: loop),
            reader: LogReader(store: MemoryLogStore(), loop: loop),
            maximumBytes: 1 << 20)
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
        let proposal = try applier(Counter()).proposal(
            request(.sessionCommand, bytes), from: .voter, admitting: anyFeature
        ) { result in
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
        let proposal = try applier(Counter()).proposal(
            request(.session, hostile.encoded), from: .voter, admitting: anyFeature
        ) { result in
            results.withLock { $0.append(result) }
        }
        #expect(try SessionOperation(decoding: proposal.payload[...]) == .register(SessionLimits(Configuration(id: 1))))
        try #require(proposal.call as? PendingSessionCall).succeed(SessionID(7))
        #expect(results.withLock { $0 } == [.success([7, 0, 0, 0, 0, 0, 0, 0])])
    }

    @Test("A command whose output is too large to send is applied, but its caller gets an unknown outcome")
    func largeOutput() throws {
        struct Large: StateMachine {
            mutating func apply(_ command: Counter.Add, at id: LogID) -> [UInt8] { [] }
        }
        var bytes: [UInt8] = []
        Counter.Add(5).encode(into: &bytes)
        let results = Results([])
        let proposal = try applier(Large()).proposal(request(.command, bytes), from: .voter, admitting: anyFeature) {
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
        struct Plain: StateMachine {
            struct Found: Sendable {}
            mutating func apply(_ command: Counter.Add, at id: LogID) -> Found { Found() }
        }
        var bytes: [UInt8] = []
        Counter.Add(5).encode(into: &bytes)
        let error = #expect(throws: RaftError.self) {
            try applier(Plain()).proposal(request(.command, bytes), from: .voter, admitting: anyFeature) { _ in }
        }
        #expect(error?.message.contains("ReplicatedOutput") == true)
    }
}
