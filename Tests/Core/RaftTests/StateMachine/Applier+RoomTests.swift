import TestSupport
import Testing

@testable import Raft

@Suite("Applying on a full disk")
struct ApplierRoomTests {
    typealias Word = ApplierTests.Recorder.Word

    struct Disk {
        /// How many more commands fit.
        var room: Int
        var longestRun = Int.max
        var runs: [[String]] = []
        var sessions: [[UInt8]: [UInt8]] = [:]
    }

    /// Fails as late as possible: after the sessions have taken the run.
    struct Machine: StateMachine {
        static let sessions = SessionSupport.kept
        let lastApplied: LogID? = nil
        let disk: Locked<Disk>

        func apply(_ command: Word, at id: LogID) -> Int { Int(id.index.rawValue) }

        func apply(_ batch: CommandBatch<Word>, into outputs: inout [Int]) throws {
            try apply(batch, into: &outputs) { _ in [] }
        }

        func apply(_ batch: CommandBatch<Word>, into outputs: inout [Int], keeping: ([Int]) -> [SessionRecord]) throws {
            var now = disk.withLock { $0 }
            var run: [String] = []
            try batch.forEachCommand { word, id in
                guard run.count < now.longestRun else { throw RunPostponed.tooLong(upTo: id.index) }
                run.append(word.text)
                outputs.append(apply(word, at: id))
            }
            for record in keeping(outputs) { now.sessions[record.key] = record.value }
            guard run.count <= now.room else { throw RunPostponed.noRoom(RaftError(.outOfSpace, "full")) }
            now.room -= run.count
            now.runs.append(run)
            disk.withLock { [now] in $0 = now }
        }

        func keptSessions() -> [SessionRecord] {
            disk.withLock { $0.sessions }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
                .map { SessionRecord(key: $0.key, value: $0.value) }
        }
    }

    let loop = ManualLoop()
    let disk = Locked(Disk(room: 100))
    let node: MessageQueue<Message>
    let applier: Applier<Machine>

    init() {
        node = MessageQueue(loop: loop)
        applier = Applier(
            machine: Machine(disk: disk), loop: loop, node: node,
            reader: LogReader(store: MemoryLogStore(), loop: loop),
            maximumBytes: 1000)
        applier.open(ApplierStart(logEnd: LogID(100, 1))) { _ in }
    }

    /// Applies a session's registration and four of its commands. Returns the caller of the last one.
    private func apply() throws -> Caller {
        var builder = EntryBatch.Builder(first: 1, term: 1)
        builder.append(.session, SessionOperation.register(SessionLimits(Configuration(id: 1))).encoded)
        for sequence in 1...4 as ClosedRange<UInt64> {
            var bytes: [UInt8] = []
            SessionRequest(session: SessionID(1), sequence: sequence, lowestUnanswered: 1).encode(into: &bytes)
            builder.append(.sessionCommand, bytes + "\(sequence)".utf8)
        }
        let (caller, batch) = (Caller(), builder.finish())
        let call = PendingOutput<Int> { caller.note($0) }
        applier.apply(CommittedRun(first: 1, through: 5, entries: [try #require(batch)], calls: [(5, call)]))
        loop.run()
        return caller
    }

    /// For each message to the node about room, whether it reports a shortage.
    private func shortages() -> [Bool] {
        var messages: [Message] = []
        node.takeAll(into: &messages)
        return messages.compactMap {
            if case .local(.stateRoom(.shortage(let error))) = $0 { error != nil } else { nil }
        }
    }

    @Test("What fits is applied, the rest waits for room, and no command counts as a repetition of its failed attempt")
    func waits() throws {
        disk.withLock { $0.room = 2 }
        let (caller, reader) = (try apply(), Caller())
        applier.serve([reader.completion], at: 5)
        loop.advance(.seconds(5))
        #expect(disk.withLock { Array($0.runs.joined()) } == ["1", "2"])
        #expect(shortages() == [true] && caller.answerCount == 0)
        #expect(reader.error?.message.contains("entry 4 waits for room") == true)
        disk.withLock { $0.room = 2 }
        loop.advance(.seconds(1))
        #expect(disk.withLock { Array($0.runs.joined()) } == ["1", "2", "3", "4"])
        #expect(shortages() == [false] && caller.answerCount == 1 && caller.error == nil)
    }

    @Test("A run that needs too much at once is split without a pause")
    func splits() throws {
        disk.withLock { $0.longestRun = 3 }
        #expect(try apply().answerCount == 1 && shortages().isEmpty)
        #expect(disk.withLock { $0.runs } == [["1", "2", "3"], ["4"]])
    }

    @Test("A node that waits for room can stop")
    func stops() throws {
        disk.withLock { $0.room = 0 }
        let (caller, isClosed) = (try apply(), Locked(false))
        applier.close { error in isClosed.withLock { $0 = error == nil } }
        loop.advance(.seconds(2))
        #expect(isClosed.withLock { $0 } && caller.error?.code == .outcomeUnknown)
    }
}
