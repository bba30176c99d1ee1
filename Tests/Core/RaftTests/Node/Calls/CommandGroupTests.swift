import TestSupport
import Testing

@testable import Raft

@Suite("Groups of commands")
struct CommandGroupTests {
    /// A group with a call for each text, and a command for each of its letters.
    private struct Stage {
        let group = TypedGroup<Int>(ProposalOptions())
        let pending: TypedGroup<Int>.Call
        var calls: [GroupedCall] = []

        init(_ texts: [String]) {
            pending = .init(group)
            for text in texts {
                calls.append(GroupedCall(count: text.count))
                group.add(Array(text.utf8), splits: Array(1..<text.count), for: calls[calls.count - 1], timeout: nil)
            }
        }

        var message: Message { .propose(Proposal(payload: [], call: pending, group: group)) }
        var ended: [Bool] { calls.map(\.hasEnded) }
        var outputs: [Int] { (0..<group.answeredCount).map(group.output) }

        func places(_ indexes: ClosedRange<UInt64>) -> [(index: LogIndex, call: PendingCall)] {
            indexes.map { (LogIndex($0), pending) }
        }
    }

    @Test("A leader appends an entry for each command, in order with other proposals")
    func appended() throws {
        let (desk, stage) = (LeaderRulesTests.leader(), Stage(["a", "bc", "d"]))
        desk.step([.command("x"), stage.message, .command("y")])
        let batch = try #require(desk.state.log.entries(from: 4, through: 100, maximumBytes: .max)?.first)
        #expect(
            (0..<batch.count).map { String(decoding: batch[$0].payload, as: UTF8.self) }.joined(separator: " ")
                == "x a b c d y")
        #expect(desk.rules.proposals.byteCount == batch.byteCount)
    }

    @Test("A leader counts all bytes of a group, and refuses it as a whole")
    func refused() {
        let desk = LeaderRulesTests.leader(configure: { $0.maximumUncommittedBytes = 100 })
        let stage = Stage(["ab", "c"])
        desk.step([.command("x"), stage.message])
        #expect(desk.summary.last.index == 4)
        #expect(stage.ended == [true, true] && stage.calls.allSatisfy { $0.error.code == .overloaded })
    }

    @Test("A traced command after a group is traced at its own entry")
    func traced() {
        let desk = LeaderRulesTests.leader(configure: { $0.tracer = StepLog() })
        let call = PendingCall()
        call.trace = TracedCall(.span(5), since: .zero)
        desk.step([Stage(["abc"]).message, .command("x", call)])
        #expect(desk.state.traces.entries(from: 1, through: 100).map(\.index) == [7])
    }

    @Test("A call ends with the run that applies its last command, wherever runs and batches are cut", arguments: 1...4)
    func applied(cut: Int) {
        let (tests, applier, stage) = (ApplierTests(), ApplierTests.Stage(), Stage(["a", "bc", "d", "e"]))
        _ = applier.open()
        let (words, last) = (["x", "a", "b", "c", "d", "e", "y"], UInt64(cut + 1))
        let after = Locked<Int?>(nil)
        let call = PendingOutput<Int> { result in after.withLock { $0 = try? result.get() } }
        applier.applier.apply(
            CommittedRun(
                first: 1, through: LogIndex(last), entries: [tests.words(Array(words[...cut]), from: 1)],
                calls: stage.places(2...last)))
        applier.loop.run()
        #expect(stage.ended == [1, 3, 4, 5].map { $0 <= cut } && stage.outputs == Array(2...(cut + 1)))
        let rest = ((cut + 1)..<words.count).map { tests.words([words[$0]], from: LogIndex(UInt64($0 + 1))) }
        applier.applier.apply(
            CommittedRun(
                first: LogIndex(last + 1), through: 7, entries: rest, calls: stage.places((last + 1)...6) + [(7, call)])
        )
        applier.loop.run()
        #expect(stage.ended.allSatisfy { $0 } && stage.outputs == [2, 3, 4, 5, 6] && after.withLock { $0 } == 7)
    }

    @Test("An error ends the commands without an output, and outputs that come later are dropped")
    func failed() {
        let stage = Stage(["a", "bc", "d"])
        for output in [1, 2] { stage.pending.succeed(output) }
        stage.pending.endRun()
        #expect(stage.ended == [true, false, false])
        stage.pending.fail(RaftError(.outcomeUnknown, "lost", outcome: .unknown))
        for output in [3, 4] { stage.pending.succeed(output) }
        #expect(
            stage.ended == [true, true, true] && stage.outputs == [1, 2] && stage.calls[2].error.message == "lost")
    }

    @Test("The rest of a group whose first commands were dropped leaves the next caller its output")
    func restOfFailed() {
        let (tests, applier, stage) = (ApplierTests(), ApplierTests.Stage(), Stage(["a", "b", "c"]))
        _ = applier.open()
        stage.pending.fail(RaftError(.outcomeUnknown, "replaced by a snapshot", outcome: .unknown))
        let after = Locked<Int?>(nil)
        let call = PendingOutput<Int> { result in after.withLock { $0 = try? result.get() } }
        applier.applier.apply(
            CommittedRun(
                first: 1, through: 2, entries: [tests.words(["c", "y"], from: 1)],
                calls: stage.places(1...1) + [(2, call)]))
        applier.loop.run()
        #expect(after.withLock { $0 } == 2 && stage.outputs == [])
    }

    @Test("If one command of a group is passed over, no caller hears that an applied command had no effect")
    func passedOver() {
        let stage = Stage(["a", "b"])
        let entries = ApplierTests().words(["a", "b"], from: 1)
        var run = FilteredRun([entries], calls: stage.places(1...2), hooks: nil)
        TrappedEntries(skipped: [], passed: [entries.last: []]).passOver(in: &run)
        #expect(stage.ended == [true, true])
        #expect(stage.calls[0].error.code == .outcomeUnknown && stage.calls[0].error.outcome == .unknown)
    }

    @Test("A call that fails by itself keeps its error, and the others get their outputs")
    func ownError() {
        let stage = Stage(["a", "b"])
        stage.calls[0].fail(RaftError(.deadlineExceeded, "late"))
        #expect(stage.ended == [true, false] && stage.calls[0].error.code == .deadlineExceeded)
        for output in [1, 2] { stage.pending.succeed(output) }
        #expect(stage.ended == [true, true] && stage.outputs == [1, 2])
    }

    @Test("Commands are not grouped while entries are skipped, and a group is small beside the node's limits")
    func limits() {
        var settings = Configuration(id: 1)
        #expect(CommandGroup.Limits(settings).allow(count: 256, payloadBytes: 4096))
        settings.maximumWaitingCalls = 128
        #expect(CommandGroup.Limits(settings).count == 8)
        settings.maximumUncommittedBytes = 1600
        #expect(!CommandGroup.Limits(settings).allow(count: 2, payloadBytes: 40))
        settings.skippedEntries = [LogID(7, 1)]
        #expect(!CommandGroup.Limits(settings).allow(count: 2, payloadBytes: 0))
    }
}
