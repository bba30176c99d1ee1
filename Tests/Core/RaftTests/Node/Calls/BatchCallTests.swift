import TestSupport
import Testing

@testable import Raft

@Suite("A client's batch inside a node")
struct BatchCallTests {
    /// The replies of all completions, as the counter's total or the error's code.
    private final class Answers: Sendable {
        private let texts = Locked<[String]>([])
        var all: [String] { texts.withLock { $0 } }

        func note(_ replies: [EncodedReply]) { texts.withLock { $0 += replies.map(Self.text) } }

        func call(count: Int, firstIndex: LogIndex) -> BatchCall<Int64> {
            let call = BatchCall<Int64>(
                count: count, takesStored: true, encode: { _ in .success([]) }, completion: note)
            call.noteAppended(at: firstIndex)
            return call
        }

        private static func text(_ reply: EncodedReply) -> String {
            switch reply {
            case .stored(let bytes): "\((try? Int64(decoding: bytes)) ?? -1)"
            case .unencoded(let output): "\(output.value(as: Int64.self) ?? -1)"
            case .failure(let error): "\(error.code)"
            }
        }
    }

    private func leader(_ configure: (inout Configuration) -> Void = { _ in }) throws -> Bench {
        let bench = try Bench(configure: configure)
        bench.start()
        bench.elect()
        commit(bench)
        return bench
    }

    private func commit(_ bench: Bench) { for _ in 0..<5 { bench.answer() } }

    private func add(_ amount: UInt8, _ session: SessionRequest? = nil) -> EncodedCommand {
        EncodedCommand([amount, 0, 0, 0, 0, 0, 0, 0], requiredVersion: 0, session: session)
    }

    private func propose(_ commands: [EncodedCommand], at bench: Bench, timeout: Duration? = nil) -> Answers {
        let answers = Answers()
        bench.node?.propose(
            commands, options: ProposalOptions(timeout: timeout), encode: { _ in .success([]) },
            completion: answers.note)
        return answers
    }

    @Test("A batch is one proposal with one deadline")
    func oneProposal() throws {
        let bench = try leader()
        _ = propose([add(1), add(2), add(3)], at: bench, timeout: .seconds(1))
        var messages: [Message] = []
        bench.node?.mailbox.takeAll(into: &messages)
        #expect(messages.map(\.callCount) == [3] && bench.node?.deadlines.count == 1)
    }

    @Test("A refused command leaves the others to be committed, or to time out", arguments: [false, true])
    func partlyRefused(isCommitted: Bool) throws {
        let bench = try leader { $0.maximumCommandBytes = 16 }
        let large = EncodedCommand([UInt8](repeating: 0, count: 17), requiredVersion: 0, session: nil)
        let answers = propose([add(1), large, add(2), add(3), add(4)], at: bench, timeout: .ms(50))
        bench.loop.run()
        if isCommitted { commit(bench) }
        bench.loop.advance(.ms(50))
        commit(bench)
        let late = "deadlineExceeded"
        #expect(
            answers.all == (isCommitted ? ["1", "tooLarge", "3", "6", "10"] : [late, "tooLarge", late, late, late]))
    }

    @Test("A leader takes exactly the commands that fit into its limit")
    func overloaded() throws {
        let bench = try leader { $0.maximumUncommittedBytes = 33 * (8 + EntryFormat.headerSize) }
        let answers = propose(Array(repeating: add(1), count: 35), at: bench)
        commit(bench)
        #expect(answers.all == (1...33).map { "\($0)" } + ["overloaded", "overloaded"])
    }

    @Test("A leader with a full disk takes the commands that free space")
    func fullDisk() throws {
        let bench = try leader { $0.environment.freesSpace = { $0.first == 2 } }
        bench.node?.mailbox.post(.logRoom(RaftError(.outOfSpace, "the disk is full")))
        let answers = propose([add(1), add(2), add(3)], at: bench)
        commit(bench)
        #expect(answers.all == ["outOfSpace", "2", "outOfSpace"])
    }

    @Test("Sessions apply, repeat and refuse each command by itself", arguments: [false, true])
    func sessions(takesStored: Bool) throws {
        let bench = try leader()
        let node = try #require(bench.node)
        node.sessions.register { _ in }
        commit(bench)
        let session = SessionID(node.status.last.index.rawValue)
        var commands = zip([session, SessionID(99), session, session], [1, 1, 1, 2]).map {
            add(1, SessionRequest(session: $0, sequence: $1, lowestUnanswered: 1))
        }
        for at in commands.indices { commands[at].takesStoredReply = takesStored }
        for total in ["12", "22"] {
            let answers = propose(commands + [add(10)], at: bench)
            commit(bench)
            #expect(answers.all == ["1", "sessionExpired", "1", "2", total])
        }
    }

    @Test(
        "Committed commands keep their outputs when the others time out, or the leadership ends",
        arguments: [false, true])
    func partlyCommitted(hasTimeout: Bool) throws {
        let bench = try leader {
            $0.maximumAppendBytes = 2 * (8 + EntryFormat.headerSize)
            $0.maximumInflightAppends = 1
        }
        let answers = propose([add(1), add(2), add(3), add(4)], at: bench, timeout: hasTimeout ? .ms(50) : nil)
        bench.loop.run()
        bench.answer()
        #expect(answers.all.isEmpty)
        for _ in 0..<100 { bench.loop.advance(.ms(50)) }
        let code = hasTimeout ? "deadlineExceeded" : "outcomeUnknown"
        #expect(answers.all == ["1", "3", code, code])
    }

    @Test("A batch that has lost its last entries waits for the first ones, and takes no outputs of others")
    func lostEntries() {
        let answers = Answers()
        let call = answers.call(count: 3, firstIndex: 5)
        var pending = PendingProposals()
        for index: LogIndex in [5, 6, 7] { pending.add(call, at: index, bytes: 1) }
        for lost in pending.takeAll(after: 6) { lost.fail(.stoppedBeforeApplying) }
        #expect(!call.isSettled)
        #expect(call.succeed(from: [9, 1, 2, 9], at: 1, ofEntry: 5, maximumCount: 3) == 2)
        #expect(call.isSettled && answers.all == ["1", "2", "outcomeUnknown"])
    }

    @Test("An entry that is left out fails only its own command")
    func skipped() throws {
        let answers = Answers()
        let call = answers.call(count: 3, firstIndex: 5)
        var builder = EntryBatch.Builder(first: 5, term: 1)
        for _ in 0..<3 { builder.append(.command, [1]) }
        let entries = builder.finish()
        var run = FilteredRun([try #require(entries)], calls: [(5, call), (6, call), (7, call)], hooks: nil)
        run.skip([LogID(term: 1, index: 6)])
        #expect(call.succeed(from: [1, 2], at: 0, ofEntry: 5, maximumCount: 2) == 1)
        #expect(call.succeed(from: [1, 2], at: 1, ofEntry: 7, maximumCount: 1) == 1)
        #expect(answers.all == ["1", "stateMachine", "2"])
    }

    @Test("A traced command after a batch is traced at its own entry")
    func traced() {
        let desk = LeaderRulesTests.leader(configure: { $0.tracer = StepLog() })
        let call = PendingCall()
        call.trace = TracedCall(.span(5), since: .zero)
        desk.step([.propose(Proposal(payload: [1, 2, 3], call: PendingCall(), ends: [1, 2, 3])), .command("x", call)])
        #expect(desk.state.traces.entries(from: 1, through: 100).map(\.index) == [7])
    }

    @Test("A cancelled batch is answered once, with the outputs that it had")
    func cancelled() {
        let answers = Answers()
        let call = answers.call(count: 3, firstIndex: 5)
        let slot = PendingCallSlot(outcomeIfCancelled: .unknown)
        slot.set(call)
        _ = call.succeed(from: [1], at: 0, ofEntry: 5, maximumCount: 1)
        slot.cancel()
        #expect(call.succeed(from: [2, 3], at: 0, ofEntry: 6, maximumCount: 2) == 1)
        #expect(answers.all == ["1", "cancelled", "cancelled"])
    }
}
