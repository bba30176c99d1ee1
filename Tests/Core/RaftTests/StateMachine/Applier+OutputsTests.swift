import TestSupport
import Testing

@testable import Raft

@Suite("The applier with large outputs")
struct ApplierOutputsTests {
    private typealias Word = ApplierTests.Recorder.Word

    /// The number of outputs that exist, and the most that have existed at once.
    private final class Census: Sendable {
        let counts = Locked((now: 0, most: 0))
    }

    private final class Page: ReplicatedOutput {
        let size: Int
        private let census: Census?

        init(size: Int, _ census: Census) {
            self.size = size
            self.census = census
            census.counts.withLock { $0 = ($0.now + 1, max($0.most, $0.now + 1)) }
        }
        init(decoding bytes: ArraySlice<UInt8>) {
            size = bytes.count
            census = nil
        }
        deinit { census?.counts.withLock { $0.now -= 1 } }
        func encode(into bytes: inout [UInt8]) { bytes += [UInt8](repeating: 7, count: size) }
    }

    /// A command is the size of its output. It applies whole batches, so the applier cannot see into them.
    private struct Printer: InMemoryStateMachine {
        let census: Census
        func apply(_ size: Word, at id: LogID) -> Page { Page(size: Int(size.text) ?? 0, census) }
        func apply(_ batch: CommandBatch<Word>, into outputs: inout [Page]) throws {
            try batch.forEachCommand { outputs.append(apply($0, at: $1)) }
        }
    }

    private final class Stage {
        let loop = ManualLoop()
        let census = Census()
        let applier: Applier<Printer>
        /// The size of each output, or the code of the error.
        let answers = Locked<[String]>([])
        private var next: LogIndex = 1

        init() {
            applier = Applier(
                machine: Printer(census: census), loop: loop, node: MessageQueue(loop: loop),
                reader: LogReader(store: MemoryLogStore(), loop: loop), maximumBytes: 1 << 20)
            applier.open(ApplierStart(logEnd: LogID(100_000, 1))) { _ in }
        }

        func apply(_ entries: [(EntryKind, [UInt8])], hasCallers: Bool = false) {
            let batch = SessionRunTests.batch(entries, from: next)
            let calls = (0..<(hasCallers ? entries.count : 0)).map { position in
                let call: PendingCall = PendingOutput<Page> { [answers] result in
                    let text = result.failure.map { "\($0.code)" } ?? "\((try? result.get().size) ?? 0)"
                    answers.withLock { $0.append(text) }
                }
                return (index: next.advanced(by: position), call: call)
            }
            applier.apply(CommittedRun(first: next, through: batch.lastIndex, entries: [batch], calls: calls))
            next = batch.lastIndex.next
            loop.run()
        }
    }

    private let register = (
        EntryKind.session, SessionOperation.register(sessionLimits(replies: 256, bytes: 64 << 20)).encoded
    )

    private func configuration(_ version: ClusterVersion) throws -> (EntryKind, [UInt8]) {
        let members = try ClusterConfiguration(
            voterSets: [[1]], members: [.init(id: 1, address: "n:1")], policy: .init(version: version))
        return (.configuration, members.encoded)
    }

    /// Commands with outputs of 1 MiB, by turns in sessions 2 and 3.
    private func burst(_ numbers: Range<UInt64>) -> [(EntryKind, [UInt8])] {
        numbers.map { (.sessionCommand, SessionRunTests.command(2 + $0 % 2, 1 + $0 / 2, "\(1 << 20)")) }
    }

    @Test("After many small outputs, a long run keeps few large ones at once", arguments: [false, true])
    func shortRuns(hasCallers: Bool) {
        let stage = Stage()
        for _ in 0..<5 { stage.apply(Array(repeating: (.command, Array("1".utf8)), count: 1000)) }
        stage.census.counts.withLock { $0.most = 0 }
        stage.apply(Array(repeating: (.command, Array("500000".utf8)), count: 3000), hasCallers: hasCallers)
        #expect(stage.census.counts.withLock { $0.most } <= (hasCallers ? 288 : 32))
        #expect(stage.answers.withLock { $0 } == Array(repeating: "500000", count: hasCallers ? 3000 : 0))
    }

    @Test("Every caller of a burst gets its output, although the table drops the oldest, and no retry is applied")
    func burstInSessions() throws {
        let stage = Stage()
        stage.apply([try configuration(.limitedReplies), register, register])
        stage.apply(burst(0..<100), hasCallers: true)
        #expect(stage.answers.withLock { exchange(&$0, with: []) } == Array(repeating: "1048576", count: 100))
        #expect(stage.applier.sessionCounts.replyBytes <= 64 << 20)
        #expect(stage.census.counts.withLock { $0.most } <= 32)
        stage.apply(burst(0..<1) + burst(99..<100), hasCallers: true)
        #expect(stage.answers.withLock { $0 } == ["replyDropped", "1048576"])
    }

    @Test("The limit on all replies begins after the entry that raises the version", arguments: [0, 1])
    func raisedVersion(laterCount: UInt64) throws {
        let stage = Stage()
        stage.apply([try configuration(.lowest), register, register])
        stage.apply(burst(0..<69))
        stage.apply(burst(69..<70) + [try configuration(.limitedReplies)] + burst(70..<70 + laterCount))
        #expect(stage.applier.sessionCounts.replyBytes == (laterCount == 0 ? 70 : 60) << 20)
    }

    @Test("A machine with files begins with short runs, so that large outputs cannot kill it at each start")
    func firstRuns() {
        var pace = OutputPace()
        #expect(pace.limit == OutputPace.sliceLength)
        for _ in 0..<7 { pace.note(count: pace.limit, bytes: pace.limit * 8) }
        #expect(pace.limit == ApplyPace.maximumCount)
    }

    @Test("Runs are not sliced for outputs that consist of numbers")
    func fixedSize() {
        struct Receipt { var id: LogID, amount: Double? }
        indirect enum Tree {
            case leaf
            case pair(Tree, Tree)
        }
        for type in [Void.self, Int?.self, Receipt.self] as [Any.Type] { #expect(OutputPace.hasFixedSize(type)) }
        for type in [String.self, [Int]?.self, Tree.self, Page.self, Result<Int, any Error>.self] as [Any.Type] {
            #expect(!OutputPace.hasFixedSize(type))
        }
    }
}
