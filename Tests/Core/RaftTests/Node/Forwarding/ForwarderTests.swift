import TestSupport
import Testing

@testable import Raft

/// A forwarder with leaders that the test plays.
final class ForwardStage {
    let loop = ManualLoop()
    let transport = StageTransport()
    let forwarder: Forwarder

    init(_ change: (inout Configuration) -> Void = { _ in }) {
        var settings = Configuration(id: 1, cluster: "test")
        change(&settings)
        forwarder = Forwarder(loop: loop, transport: transport, settings: settings)
    }

    @discardableResult
    func forward(
        _ bytes: Int = 3, kind: EntryKind = .command, to leader: NodeID = 2, deadline: Duration? = nil,
        caller: ForwardedCaller? = nil
    ) -> Write {
        let write = Write()
        let call = ForwardCall(caller, deadline: deadline.map { loop.now + $0 }) { [call = write.call] bytes, _ in
            call.succeed(try UInt64(decoding: bytes))
        }
        let proposal = Proposal(
            kind: kind, payload: Array(repeating: 7, count: bytes), term: 4, call: write.call, forward: call)
        forwarder.assumeIsolated {
            $0.forward(proposal, to: LeaderHint(id: leader, address: leader == 9 ? nil : "node-\(leader)"))
        }
        return write
    }

    func sent(to peer: NodeID = 2) -> [ForwardRequest] {
        transport.takeSent(to: peer).compactMap { if case .forward(let request) = $0 { request } else { nil } }
    }

    func answer(_ id: UInt64, _ result: Result<[UInt8], RaftError>, from peer: NodeID = 2) {
        transport.reply(.forward(ForwardReply(id: id, result: result)), from: peer)
    }

    static func output(_ number: UInt8) -> Result<[UInt8], RaftError> { .success([number, 0, 0, 0, 0, 0, 0, 0]) }

    /// One caller's write and the answers it got.
    final class Write: Sendable {
        private let told: Locked<[Result<UInt64, RaftError>]>
        let call: PendingOutput<UInt64>
        init() {
            let told = Locked<[Result<UInt64, RaftError>]>([])
            self.told = told
            call = PendingOutput { result in told.withLock { $0.append(result) } }
        }
        var results: [Result<UInt64, RaftError>] { told.withLock { $0 } }
        var error: RaftError? { if case .failure(let error)? = results.first { error } else { nil } }
    }
}

@Suite("The forwarder")
struct ForwarderTests {
    @Test("Writes go to the leader on one link, and each caller gets its own answer")
    func answers() {
        let stage = ForwardStage()
        let writes = (1...3).map { stage.forward($0, caller: ForwardedCaller(identity: "me", method: "put \($0)")) }
        let sent = stage.sent()
        #expect(stage.transport.links.map(\.peer) == [2])
        #expect(sent.map(\.payload.count) == [1, 2, 3] && Set(sent.map(\.id)).count == 3)
        #expect(sent.allSatisfy { $0.sender == 1 && $0.kind == .command && $0.onlyInTerm == 4 && $0.timeout == nil })
        #expect(sent.map(\.caller?.method) == ["put 1", "put 2", "put 3"])
        stage.answer(sent[1].id, ForwardStage.output(20))
        stage.answer(sent[0].id, .failure(RaftError(.notLeader, "ask", leader: LeaderHint(id: 3, address: "c"))))
        // A second answer to one write, and an answer to no write.
        stage.answer(sent[1].id, ForwardStage.output(21))
        stage.answer(99, ForwardStage.output(22))
        #expect(writes[1].results == [.success(20)])
        #expect(writes[0].error?.code == .notLeader && writes[0].error?.leader?.id == 3)
        #expect(writes[2].results.isEmpty)
    }

    @Test("A new leader gets its own link; the old link closes once all its writes are answered")
    func anotherLeader() {
        let stage = ForwardStage()
        let first = stage.forward()
        let id = stage.sent()[0].id
        let second = stage.forward(to: 3)
        #expect(stage.transport.links.map(\.peer) == [2, 3] && !stage.transport.links[0].isClosed)
        stage.answer(id, ForwardStage.output(1))
        #expect(first.results == [.success(1)] && stage.transport.links[0].isClosed)
        #expect(second.results.isEmpty)
        // A link without unanswered writes is closed at once.
        stage.answer(stage.sent(to: 3)[0].id, ForwardStage.output(2), from: 3)
        stage.forward(to: 2)
        #expect(stage.transport.links[1].isClosed)
    }

    @Test("Writes at a leader that hangs end as soon as another one is known, also without a new write")
    func hungLeader() {
        let stage = ForwardStage()
        let write = stage.forward()
        stage.loop.advance(.seconds(3))
        stage.forwarder.assumeIsolated { $0.follow(2) }
        #expect(write.results.isEmpty, "the leader may take its time")
        stage.forwarder.assumeIsolated { $0.follow(3) }
        #expect(write.error?.code == .outcomeUnknown && stage.transport.links[0].isClosed)
    }

    @Test("A former leader is waited for as long as it answers")
    func formerLeader() {
        let stage = ForwardStage()
        let writes = (0..<3).map { _ in stage.forward() }
        let sent = stage.sent()
        stage.forwarder.assumeIsolated { $0.follow(3) }
        for place in 0..<2 {
            stage.loop.advance(Forwarder.patience * 0.8)
            stage.answer(sent[place].id, ForwardStage.output(1))
            #expect(writes[place].results == [.success(1)])
        }
        #expect(writes[2].results.isEmpty)
        stage.loop.advance(Forwarder.patience)
        #expect(writes[2].error?.outcome == .unknown)
    }

    @Test("A leader without a known address is not asked, and nothing happened")
    func noAddress() {
        let stage = ForwardStage()
        let write = stage.forward(to: 9)
        #expect(write.error?.code == .notLeader && write.error?.outcome == .nothingHappened)
        #expect(stage.transport.links.isEmpty)
    }

    @Test(
        "Above the limit on calls or bytes a write is refused with that limit's name; abandoned calls do not count")
    func limits() {
        let stage = ForwardStage {
            $0.maximumForwardedCalls = 3
            $0.maximumForwardedBytes = 10
        }
        let large = stage.forward(50)
        #expect(large.results.isEmpty, "a single write may exceed the limit")
        let second = stage.forward(1)
        #expect(second.error?.code == .overloaded && second.error?.message.contains("maximumForwardedBytes") == true)
        stage.answer(stage.sent()[0].id, ForwardStage.output(1))
        let three = (0..<3).map { _ in stage.forward(1) }
        let fourth = stage.forward(1)
        #expect(fourth.error?.code == .overloaded && fourth.error?.outcome == .nothingHappened)
        #expect(fourth.error?.message.contains("3 (maximumForwardedCalls)") == true)
        three[0].call.fail(RaftError(.deadlineExceeded, "its time is over", outcome: .unknown))
        #expect(stage.forward(1).results.isEmpty)
    }

    @Test("A batch of tasks stops counting towards the limits when its last caller is cancelled")
    func cancelledBatch() {
        let stage = ForwardStage { $0.maximumForwardedCalls = 2 }
        let callers = (0..<2).map { _ in CommandCall() }
        let call = BatchCall<UInt64>(count: 2, takesStored: false, encode: { _ in .success([]) }, completion: { _ in })
        call.callers = Locked(callers)
        let proposal = Proposal(
            payload: [1, 1], call: call, forward: ForwardCall(nil, deadline: nil) { _, _ in }, ends: [1, 2])
        stage.forwarder.assumeIsolated { $0.forward(proposal, to: LeaderHint(id: 2, address: "node-2")) }
        for caller in callers {
            #expect(stage.forward(1).error?.code == .overloaded)
            caller.fail(RaftError(.cancelled, "cancelled", outcome: .unknown))
        }
        #expect(stage.forward(1).results.isEmpty)
        #expect(callers.allSatisfy { $0.ownError?.code == .cancelled })
    }

    @Test("When the node stops, the outcome is unknown for writes that were sent; the others did not happen")
    func end() {
        let stage = ForwardStage()
        let sent = stage.forward()
        stage.transport.setOpens(false)
        let unsent = stage.forward(to: 3)
        stage.forwarder.assumeIsolated { $0.closeAll() }
        #expect(sent.error?.code == .outcomeUnknown && sent.error?.outcome == .unknown)
        #expect(unsent.error?.outcome == .nothingHappened)
        #expect(stage.transport.links.allSatisfy { $0.isClosed })
    }
}
