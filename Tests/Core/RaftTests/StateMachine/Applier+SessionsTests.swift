import TestSupport
import Testing

@testable import Raft

@Suite("The applier with client sessions")
struct ApplierSessionsTests {
    typealias Stage = ApplierTests.Stage

    private func batch(_ entries: [(EntryKind, [UInt8])], from first: LogIndex, term: Term = 1) -> EntryBatch {
        SessionRunTests.batch(entries, from: first, term: term)
    }

    private func apply(
        _ stage: Stage, _ entries: [(EntryKind, [UInt8])], from first: LogIndex,
        calls: [(index: LogIndex, call: PendingCall)] = []
    ) {
        let batch = batch(entries, from: first)
        stage.applier.apply(
            CommittedRun(first: first, through: batch.lastIndex, entries: [batch], calls: calls))
        stage.loop.run()
    }

    private final class Answers: Sendable {
        let list = Locked<[String]>([])
        func call() -> PendingOutput<Int> {
            PendingOutput { result in self.list.withLock { $0.append(Self.text(result.map { "\($0)" })) } }
        }
        func session() -> PendingSessionCall {
            PendingSessionCall { result in self.list.withLock { $0.append(Self.text(result.map { "session \($0)" })) } }
        }
        static func text(_ result: Result<String, RaftError>) -> String {
            switch result {
            case .success(let text): text
            case .failure(let error): "\(error.code)"
            }
        }
        var all: [String] { list.withLock { $0 } }
    }

    private func words(_ stage: Stage) -> [String] {
        let (_, seen) = ApplierTests().read(stage.applier, at: 0)
        stage.loop.run()
        return seen.withLock { $0 }
    }

    private var register: (EntryKind, [UInt8]) { (.session, SessionOperation.register(sessionLimits()).encoded) }

    @Test("A command that is repeated later is applied once, and both callers get the first output")
    func twice() {
        let stage = Stage()
        _ = stage.open()
        let answers = Answers()
        let command = SessionRunTests.command(1, 1, "a")
        apply(stage, [register], from: 1, calls: [(1, answers.session())])
        apply(stage, [(.sessionCommand, command)], from: 2, calls: [(2, answers.call())])
        apply(stage, [(.command, Array("b".utf8))], from: 3)
        apply(
            stage, [(.sessionCommand, command), (.command, Array("c".utf8))], from: 4,
            calls: [(4, answers.call()), (5, answers.call())])
        #expect(answers.all == ["session 1", "1", "1", "3"])
        #expect(words(stage) == ["a", "b", "c"])
        let counts = stage.applier.sessionCounts
        #expect(counts.sessions == 1 && counts.replies == 1 && counts.replyBytes == 8 && counts.repeated == 1)
    }

    @Test("A command that is repeated within one run is applied once, and both callers get its output")
    func twiceInOneRun() {
        let stage = Stage()
        _ = stage.open()
        let answers = Answers()
        let command = SessionRunTests.command(1, 1, "a")
        apply(
            stage,
            [register, (.command, Array("x".utf8)), (.sessionCommand, command), (.sessionCommand, command)], from: 1,
            calls: [(1, answers.session()), (2, answers.call()), (3, answers.call()), (4, answers.call())])
        #expect(answers.all == ["session 1", "1", "2", "2"])
        #expect(words(stage) == ["x", "a"])
    }

    @Test("Expired and acknowledged commands, and those without a session, are refused with a reason and not applied")
    func refused() {
        let stage = Stage()
        _ = stage.open()
        let answers = Answers()
        apply(
            stage,
            [
                register, (.sessionCommand, SessionRunTests.command(1, 1, "a")),
                (.session, SessionOperation.keepAlive(SessionID(1), lowestUnanswered: 2).encoded),
                (.sessionCommand, SessionRunTests.command(1, 1, "a")),
                (.session, SessionOperation.expire(SessionID(1), unheardSince: 4).encoded),
                (.sessionCommand, SessionRunTests.command(1, 2, "b")),
                (.session, SessionOperation.keepAlive(SessionID(1), lowestUnanswered: 2).encoded),
                (.session, SessionOperation.close(SessionID(1)).encoded),
            ], from: 1,
            calls: [
                (4, answers.call()), (6, answers.call()), (7, answers.session()), (8, answers.session()),
            ])
        #expect(answers.all == ["replyDropped", "sessionExpired", "sessionExpired", "session 1"])
        #expect(words(stage) == ["a"])
        #expect(stage.applier.sessionCounts.refused == 3 && stage.applier.sessionCounts.expired == 1)
    }

    @Test("An unknown session entry stops the node with that reason")
    func unknown() {
        let stage = Stage()
        _ = stage.open()
        apply(stage, [(.session, [99])], from: 1)
        #expect(stage.told() == ["failed stateMachine"])
    }

    @Test("A state machine that stores its own state but not the sessions is refused, even while it is empty")
    func notKept() throws {
        struct Forgetful: StateMachine {
            var lastApplied: LogID? { nil }
            func apply(_ command: ApplierTests.Recorder.Word, at id: LogID) {}
        }
        let error = try #require(ApplierTests.refusal(of: Forgetful()))
        #expect(error.code == .stateMachine && error.message.contains(".kept"))
    }

    @Test("A check proposes the end of each session that was silent since the previous check, with the index seen then")
    func sweep() {
        let stage = Stage()
        _ = stage.open()
        apply(stage, [register, register], from: 1)
        stage.applier.sweepSessions()
        stage.loop.run()
        #expect(stage.told() == ["applied 2"])
        apply(stage, [(.session, SessionOperation.keepAlive(SessionID(2), lowestUnanswered: 1).encoded)], from: 3)
        stage.loop.advance(.seconds(3600))
        stage.applier.sweepSessions()
        stage.loop.run()
        var messages: [Message] = []
        stage.node.takeAll(into: &messages)
        let proposed = messages.compactMap { message -> SessionOperation? in
            guard case .client(.propose(let proposal)) = message, proposal.kind == .session else { return nil }
            return try? SessionOperation(decoding: proposal.payload[...])
        }
        #expect(proposed == [.expire(SessionID(1), unheardSince: 1)])
    }
}
