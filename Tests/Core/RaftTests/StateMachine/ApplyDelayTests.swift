import Logging
import TestSupport
import Testing

@testable import Raft

@Suite("A busy follower applies many runs at once")
struct ApplyDelayTests {
    /// Notes the number of entries in each of its runs.
    private struct Runs: InMemoryStateMachine {
        let counts: Locked<[Int]>

        mutating func apply(_ command: ApplierTests.Recorder.Word, at id: LogID) {}
        mutating func apply(_ batch: CommandBatch<ApplierTests.Recorder.Word>, into outputs: inout [Void]) {
            counts.withLock { $0.append(batch.maximumCount) }
            outputs += repeatElement((), count: batch.maximumCount)
        }
    }

    /// A follower that has caught up with a leader that the test plays.
    private final class Stage {
        let loop = ManualLoop()
        let node: RaftNode<Runs>
        private let counts = Locked<[Int]>([])
        private var last = LogID(term: 0, index: 1)

        init() throws {
            node = try RaftNode(
                configuration: Configuration(id: 1), machine: Runs(counts: counts), store: MemoryLogStore(),
                transport: StageTransport(), loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop),
                bootstrap: Desk<FollowerRules>.configuration([1, 2, 3]), snapshots: nil, peers: MemoryPeerMemory(),
                seed: 1,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            node.start { _ in }
            loop.run()
            commit()
            send(
                .heartbeat(
                    HeartbeatRequest(term: 1, leader: 2, stream: StreamID(1), round: 1, commit: 2, leaderCommit: 2)))
            loop.advance(.ms(20))
            _ = takeRuns()
        }

        private func send(_ request: PeerRequest) {
            node.mailbox.post(.request(request, reply: Path()))
            loop.run()
        }

        /// Commits entries one by one, without any time in between.
        func commit(count: Int = 1, byteCount: Int = 1) {
            for _ in 0..<count {
                var builder = EntryBatch.Builder(first: last.index.next, term: 1)
                let index = builder.append(.command, [UInt8](repeating: 97, count: byteCount))
                send(
                    .append(
                        AppendRequest(
                            term: 1, leader: 2, stream: StreamID(1), sequence: index.rawValue, previous: last,
                            leaderCommit: index, entries: builder.finish().map { [$0] } ?? [])))
                last = LogID(term: 1, index: index)
            }
        }

        func takeRuns() -> [Int] { counts.withLock { exchange(&$0, with: []) } }
        var lastIndex: LogIndex { last.index }
        var isCaughtUp: Bool { node.status.lastApplied == last.index }
    }

    private let length = ApplyDelay.usualLength

    @Test("An entry after a quiet moment is applied and reported at once, without a timer")
    func lone() throws {
        let stage = try Stage()
        let timerCount = stage.loop.waitingTimerCount
        for _ in 0..<3 {
            stage.commit()
            #expect(stage.takeRuns() == [1] && stage.isCaughtUp && stage.loop.waitingTimerCount <= timerCount)
            stage.loop.advance(length)
        }
    }

    @Test("Entries that follow closely are one run, and the status catches up without another message")
    func collected() throws {
        let stage = try Stage()
        stage.commit(count: 7)
        #expect(stage.takeRuns() == [1, 1])
        stage.loop.advance(length / 2)
        stage.commit()
        stage.loop.advance(length / 2)
        #expect(stage.takeRuns() == [6])
        stage.loop.advance(length)
        #expect(stage.isCaughtUp)
        stage.commit()
        #expect(stage.takeRuns() == [1] && stage.isCaughtUp)
    }

    @Test("A read sees all committed entries without waiting", arguments: [false, true])
    func read(namesIndex: Bool) throws {
        let (stage, seen) = (try Stage(), Locked<LogIndex?>(nil))
        stage.commit(count: 5)
        stage.node.readStateWithIndex(namesIndex ? .atLeast(stage.lastIndex) : .local, timeout: nil) { _, index in
            seen.withLock { $0 = index }
        } failure: { _ in
        }
        stage.loop.run()
        #expect(seen.withLock { $0 } == stage.lastIndex)
    }

    @Test("Nothing is delayed while a read waits for a later entry")
    func waitingRead() throws {
        let (stage, caller) = (try Stage(), Caller())
        stage.commit(count: 4)
        stage.node.readState(after: stage.lastIndex.advanced(by: 2)) { _, _ in
            caller.note(Result<Void, RaftError>.success(()))
        } failure: { _ in
        }
        stage.loop.run()
        stage.commit(count: 3)
        #expect(stage.takeRuns() == [1, 1, 2, 1, 1, 1] && caller.answerCount == 1)
        stage.commit(count: 3)
        #expect(stage.takeRuns() == [1])
    }

    @Test("Nothing is delayed until the last watch has ended")
    func watches() throws {
        let stage = try Stage()
        let delay = stage.node.commitWaiters
        stage.commit(count: 4)
        delay.beginWait()
        delay.beginWait()
        stage.loop.run()
        #expect(stage.takeRuns() == [1, 1, 2] && stage.isCaughtUp)
        delay.endWait()
        stage.commit(count: 3)
        #expect(stage.takeRuns() == [1, 1, 1])
        delay.endWait()
        stage.commit(count: 3)
        #expect(stage.takeRuns() == [1])
    }

    @Test("A follower that catches up is not slowed down")
    func large() throws {
        let stage = try Stage()
        stage.commit(count: 3)
        stage.commit(byteCount: ApplyDelay.maximumBytes)
        #expect(stage.takeRuns() == [1, 1, 2] && stage.isCaughtUp)
    }

    @Test("A stop applies what was collected")
    func stop() throws {
        let stage = try Stage()
        stage.commit(count: 5)
        stage.node.stop { _ in }
        stage.loop.run()
        #expect(stage.takeRuns() == [1, 1, 3])
    }

    @Test("The replicas of a host collect rarer runs too, and their timers end together")
    func sharedTimers() {
        var rules = ApplyDelayRules(length: .ms(50), sharesTimers: true)
        let timers = [0, 300, 420].map { rules.noteRun(now: .ms($0)) }
        #expect(timers == [false, false, true])
        let delays = [400, 420, 449].map { rules.timerDelay(now: .ms($0)) }
        #expect(delays == [.ms(50), .ms(30), .ms(1)])
    }

    @Test("One timer serves however often the collecting stops and begins")
    func oneTimer() {
        var rules = ApplyDelayRules(length: .ms(5))
        let timers = [0, 1, 2].map { rules.noteRun(now: .ms($0)) }
        let wasCollecting = rules.stopCollecting()
        let setsAnother = rules.noteRun(now: .ms(3))
        #expect(timers == [false, true, false] && wasCollecting && !setsAnother && rules.isCollecting)
        let continues = [6, 11].map { rules.timerFired(now: .ms($0)) }
        #expect(continues == [true, false] && !rules.isCollecting)
    }
}
