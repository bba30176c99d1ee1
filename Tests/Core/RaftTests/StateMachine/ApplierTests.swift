import TestSupport
import Testing

@testable import Raft

@Suite("The applier")
struct ApplierTests {
    final class Stage {
        let loop = ManualLoop()
        let node: MessageQueue<Message>
        let store = MemoryLogStore()
        let applier: Applier<Recorder>

        init(_ machine: sending Recorder = Recorder()) {
            node = MessageQueue(loop: loop)
            applier = Applier(
                machine: machine, loop: loop, node: node, reader: LogReader(store: store, loop: loop), maximumBytes: 60)
        }

        func open(_ logEnd: LogID = LogID(100, 1)) -> Result<LogID?, RaftError>? {
            let answer = Locked<Result<LogID?, RaftError>?>(nil)
            applier.open(ApplierStart(logEnd: logEnd)) { result in answer.withLock { $0 = result } }
            loop.run()
            return answer.withLock { $0 }
        }

        /// The messages from the applier to the node, as text.
        func told() -> [String] {
            var messages: [Message] = []
            node.takeAll(into: &messages)
            return messages.map {
                switch $0 {
                case .local(.applied(let index)): "applied \(index)"
                case .local(.applyFailed(let error)): "failed \(error.code)"
                default: "\($0)"
                }
            }
        }
    }

    /// A state machine that keeps every command and fails at a chosen one.
    struct Recorder: InMemoryStateMachine {
        struct Word: ReplicatedCommand {
            var text: String
            func encode(into bytes: inout [UInt8]) { bytes.append(contentsOf: text.utf8) }
            init(_ text: String) { self.text = text }
            init(decoding bytes: ArraySlice<UInt8>) throws { text = String(decoding: bytes, as: UTF8.self) }
        }
        var words: [String] = []
        var failsAt: String?
        mutating func apply(_ command: Word, at id: LogID) throws -> Int {
            if command.text == failsAt { throw RaftError(.stateMachine, "no more room") }
            words.append(command.text)
            return words.count
        }
    }

    /// Why an applier does not open this state machine; nil if it does.
    static func refusal(of machine: sending some StateMachine, logEnd: LogID = .zero) -> RaftError? {
        let loop = ManualLoop()
        let applier = Applier(
            machine: machine, loop: loop, node: MessageQueue(loop: loop),
            reader: LogReader(store: MemoryLogStore(), loop: loop), maximumBytes: 60)
        let refusal = Locked<RaftError?>(nil)
        applier.open(ApplierStart(logEnd: logEnd)) { result in
            if case .failure(let error) = result { refusal.withLock { $0 = error } }
        }
        loop.run()
        return refusal.withLock { $0 }
    }

    func words(_ texts: [String], from first: LogIndex) -> EntryBatch {
        var builder = EntryBatch.Builder(first: first, term: 1)
        for text in texts { builder.append(text.isEmpty ? .blank : .command, Array(text.utf8)) }
        return builder.finish()!
    }

    func call(_ caller: Caller) -> PendingOutput<Int> { PendingOutput { caller.note($0) } }

    func read(_ applier: Applier<Recorder>, at index: LogIndex) -> (Caller, Locked<[String]>) {
        let caller = Caller()
        let seen = Locked<[String]>([])
        applier.serve([Look(seen, caller)], at: index)
        return (caller, seen)
    }

    final class Look: PendingStateRead<Recorder>, @unchecked Sendable {
        // @unchecked: like its superclass; both properties are immutable.
        private let seen: Locked<[String]>
        private let caller: Caller
        init(_ seen: Locked<[String]>, _ caller: Caller) {
            self.seen = seen
            self.caller = caller
        }
        override func serve(_ machine: borrowing Recorder, at applied: LogIndex) {
            let words = machine.words
            seen.withLock { $0 = words }
            caller.note(Result<Void, RaftError>.success(()))
        }
        override func failed(_ error: RaftError) { caller.note(Result<Void, RaftError>.failure(error)) }
    }

    @Test("Each output goes to the caller of its command, also across entries without a command")
    func outputs() {
        let stage = Stage()
        _ = stage.open()
        let callers = (0..<2).map { _ in Caller() }
        stage.applier.apply(
            CommittedRun(
                first: 1, through: 4, entries: [words(["a", "", "b"], from: 1), words(["c"], from: 4)],
                calls: [(3, call(callers[0])), (4, call(callers[1]))]))
        stage.loop.run()
        #expect(callers.map(\.answerCount) == [1, 1] && callers.allSatisfy { $0.error == nil })
        #expect(stage.told() == ["applied 4"])
        let (read, seen) = read(stage.applier, at: 4)
        stage.loop.run()
        #expect(read.answerCount == 1 && seen.withLock { $0 } == ["a", "b", "c"])
    }

    @Test("Waiting runs are joined with their callers, but not across a gap, another message or a limit")
    func joinedRuns() {
        func run(_ index: LogIndex, _ text: String? = "a") -> ApplierMessage {
            let entries = text.map { [words([$0], from: index)] }
            return .apply(
                CommittedRun(first: index, through: index, entries: entries, calls: [(index, call(Caller()))]))
        }
        var messages = [run(1), run(2), run(3), run(4), .digestState, run(5), run(6, nil), run(7), run(9), run(10)]
        messages.append(run(11, String(repeating: "a", count: 1000)))
        messages.joinRuns(maximumBytes: 1000, maximumCount: 3)
        let joined = messages.map { message -> [LogIndex] in
            guard case .apply(let run) = message else { return [] }
            let indices = run.calls.map(\.index)
            #expect(run.first == indices.first && run.through == indices.last)
            #expect(run.entries?.map(\.firstIndex) ?? [6] == indices)
            for (_, call) in run.calls { call.fail(RaftError(.stopped, "the test has ended")) }
            return indices
        }
        #expect(joined == [[1, 2, 3], [4], [], [5], [6], [7], [9, 10], [11]])
    }

    @Test("Entries that are no longer in memory are read in parts and in order, and later ones wait for them")
    func fromDisk() throws {
        let stage = Stage()
        _ = stage.open()
        try stage.store.write([.append(words(["a", "b", "c"], from: 1))])
        let callers = (0..<2).map { _ in Caller() }
        stage.applier.apply(CommittedRun(first: 1, through: 3, entries: nil, calls: [(3, call(callers[0]))]))
        stage.applier.apply(
            CommittedRun(first: 4, through: 4, entries: [words(["d"], from: 4)], calls: [(4, call(callers[1]))]))
        let (_, seen) = read(stage.applier, at: 4)
        stage.loop.run()
        #expect(seen.withLock { $0 } == ["a", "b", "c", "d"])
        #expect(callers.map(\.answerCount) == [1, 1])
    }

    @Test("A read waits until its index is applied")
    func readWaits() {
        let stage = Stage()
        _ = stage.open()
        let (caller, _) = read(stage.applier, at: 1)
        stage.loop.run()
        #expect(caller.answerCount == 0)
        stage.applier.apply(CommittedRun(first: 1, through: 1, entries: [words(["a"], from: 1)], calls: []))
        stage.loop.run()
        #expect(caller.answerCount == 1 && caller.error == nil)
    }

    @Test("After the state machine throws it gets no more commands, and all waiting callers are answered (R57)")
    func machineFails() {
        var machine = Recorder()
        machine.failsAt = "b"
        let stage = Stage(machine)
        _ = stage.open()
        let callers = (0..<3).map { _ in Caller() }
        for (offset, text) in ["a", "b", "c"].enumerated() {
            let index = LogIndex(UInt64(offset + 1))
            stage.applier.apply(
                CommittedRun(
                    first: index, through: index, entries: [words([text], from: index)],
                    calls: [(index, call(callers[offset]))]))
        }
        let (read, _) = read(stage.applier, at: 3)
        stage.loop.run()
        #expect(callers.map(\.answerCount) == [1, 1, 1])
        #expect(callers[0].error == nil)
        #expect(callers[1...].allSatisfy { $0.error?.code == .outcomeUnknown && $0.error?.outcome == .unknown })
        #expect(read.error?.code == .stateMachine)
        #expect(stage.told() == ["failed stateMachine", "applied 1"])
    }

    @Test("A gap between runs is a bug, and nothing is applied")
    func outOfOrder() {
        let stage = Stage()
        _ = stage.open()
        let caller = Caller()
        stage.applier.apply(
            CommittedRun(first: 2, through: 2, entries: [words(["b"], from: 2)], calls: [(2, call(caller))]))
        stage.loop.run()
        #expect(caller.error?.code == .outcomeUnknown && stage.told() == ["failed invariantViolated"])
    }

    @Test("A state machine that is ahead of its log is refused")
    func ahead() {
        struct Ahead: StateMachine {
            static var sessions: SessionSupport { .none }
            var lastApplied: LogID? { LogID(9, 1) }
            func apply(_ command: Recorder.Word, at id: LogID) {}
        }
        #expect(Self.refusal(of: Ahead(), logEnd: LogID(8, 1))?.code == .stateMachine)
        #expect(Self.refusal(of: Ahead(), logEnd: LogID(9, 1)) == nil)
    }

    /// A state machine whose files end with a chosen entry.
    struct Stored: StateMachine {
        static var sessions: SessionSupport { .none }
        let lastApplied: LogID?
        mutating func apply(_ command: Recorder.Word, at id: LogID) -> Int { 0 }
    }

    @Test("A state is refused if its last entry has another term in the log", arguments: [2, 4, 6, 8] as [LogIndex])
    func otherTerm(index: LogIndex) throws {
        let terms = TermRuns(purged: LogID(2, 1), starts: [LogID(3, 2), LogID(6, 4)], last: LogID(8, 4))
        func open(_ term: Term) -> Result<LogID?, RaftError>? {
            let loop = ManualLoop()
            let applier = Applier(
                machine: Stored(lastApplied: LogID(term: term, index: index)), loop: loop,
                node: MessageQueue(loop: loop), reader: LogReader(store: MemoryLogStore(), loop: loop), maximumBytes: 60
            )
            let answer = Locked<Result<LogID?, RaftError>?>(nil)
            applier.open(ApplierStart(logEnd: terms.last, purged: terms.purged, terms: terms)) { result in
                answer.withLock { $0 = result }
            }
            loop.run()
            return answer.withLock { $0 }
        }
        let right = try #require(terms.term(at: index))
        #expect(try open(right)?.get() == LogID(term: right, index: index))
        guard case .failure(let error)? = open(3) else { return #expect(Bool(false), "accepted") }
        #expect(error.code == .stateMachine && error.message.contains("belong to another log"))
    }

    @Test("Closing answers all waiting callers and refuses later ones")
    func close() {
        let stage = Stage()
        _ = stage.open()
        let proposer = Caller()
        let (waiting, _) = read(stage.applier, at: 9)
        stage.applier.apply(CommittedRun(first: 1, through: 1, entries: nil, calls: [(1, call(proposer))]))
        let closed = Caller()
        stage.applier.close { _ in closed.note(Result<Void, RaftError>.success(())) }
        stage.loop.run()
        let (late, _) = read(stage.applier, at: 0)
        stage.loop.run()
        #expect(closed.answerCount == 1)
        #expect(proposer.error?.code == .outcomeUnknown)
        #expect(waiting.error?.code == .stopped && late.error?.code == .stopped)
    }

    /// A state machine that takes ten milliseconds per command, by a clock that the test controls.
    struct Slow: InMemoryStateMachine {
        let loop: ManualLoop
        var count = 0
        mutating func apply(_ command: Recorder.Word, at id: LogID) -> Int {
            loop.stall(.ms(10))
            count += 1
            return count
        }
    }

    final class SlowLook: PendingStateRead<Slow>, @unchecked Sendable {
        // @unchecked: like its superclass; its one property is immutable.
        let seen = Locked<Int?>(nil)
        override func serve(_ machine: borrowing Slow, at applied: LogIndex) {
            let count = machine.count
            seen.withLock { $0 = count }
        }
    }

    @Test("Callers, readers and a stop do not wait for the whole backlog of slow commands")
    func slowCommands() {
        let loop = ManualLoop()
        let node = MessageQueue<Message>(loop: loop)
        let applier = Applier<Slow>(
            machine: Slow(loop: loop), loop: loop, node: node,
            reader: LogReader(store: MemoryLogStore(), loop: loop), maximumBytes: 1 << 20)
        applier.open(ApplierStart(logEnd: LogID(2000, 1))) { _ in }
        loop.run()
        let callers = (0..<1000).map { _ in Caller() }
        let begun = loop.now
        applier.apply(
            CommittedRun(
                first: 1, through: 1000, entries: [words(callers.map { _ in "a" }, from: 1)],
                calls: callers.enumerated().map { (LogIndex(UInt64($0.offset + 1)), call($0.element)) }))
        loop.runOne()
        let answered = callers.count { $0.answerCount > 0 }
        #expect((1...64).contains(answered) && loop.now - begun < .seconds(1))
        let look = SlowLook()
        applier.serve([look], at: 0)
        loop.runOne()
        #expect(look.seen.withLock { $0 }.map { $0 < 100 } == true)
        let closed = Caller()
        let stopping = loop.now
        applier.close { _ in closed.note(Result<Void, RaftError>.success(())) }
        loop.run()
        #expect(closed.answerCount == 1 && loop.now - stopping < .seconds(2))
        #expect(callers.allSatisfy { $0.answerCount == 1 })
        #expect(callers.last?.error?.outcome == .unknown)
    }

    @Test("A backlog that can be applied quickly is still applied before a stop")
    func backlog() {
        let stage = Stage()
        _ = stage.open()
        let callers = (0..<500).map { _ in Caller() }
        stage.applier.apply(
            CommittedRun(
                first: 1, through: 500, entries: [words(callers.map { _ in "a" }, from: 1)],
                calls: callers.enumerated().map { (LogIndex(UInt64($0.offset + 1)), call($0.element)) }))
        stage.applier.close { _ in }
        stage.loop.run()
        #expect(callers.allSatisfy { $0.answerCount == 1 && $0.error == nil })
    }
}
