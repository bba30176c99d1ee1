import TestSupport
import Testing

@testable import Raft

@Suite("The log writer")
struct LogWriterTests {
    /// A writer whose disk and loop the test runs separately.
    final class Stage {
        let loop = ManualLoop()
        let disk = ManualLoop()
        let store = WatchedStore()
        let mailbox: MessageQueue<Message>
        let writer: LogWriter
        let replies = SentReplies()
        private var writes = OutstandingWrites()

        init() {
            mailbox = MessageQueue(loop: loop)
            writer = LogWriter(loop: loop, disk: disk, store: store, mailbox: mailbox)
        }

        func write(_ term: Term, reply round: UInt64? = nil) {
            let state = HardState(currentTerm: term)
            let id = writes.begin(last: 0, hardState: state, now: .zero)
            writer.assumeIsolated { [replies] writer in
                writer.add([.hardState(state)], id: id, replies: round.map { [replies.held($0)] } ?? [])
                writer.begin()
            }
        }
        func release(_ round: UInt64) {
            writer.assumeIsolated { [replies] in $0.releaseAfterWrites(replies.held(round)) }
        }
        /// The messages from the writer to the node, as text.
        func told() -> [String] {
            var messages: [Message] = []
            mailbox.takeAll(into: &messages)
            return messages.map {
                switch $0 {
                case .local(.durable(let id)): "durable \(id.rawValue)"
                case .local(.writeFailed(let error)): "failed: \(error)"
                case .local(.logRoom(let shortage)): shortage == nil ? "room" : "no room"
                default: "\($0)"
                }
            }
        }
    }

    final class SentReplies: ReplyPath {
        private let rounds = Locked<[UInt64]>([])
        var sent: [UInt64] { rounds.withLock { $0 } }
        func held(_ round: UInt64) -> AddressedReply {
            AddressedReply(path: self, reply: .vote(VoteReply(phase: .vote, round: round, term: 1, isGranted: true)))
        }
        func send(_ reply: PeerReply) {
            if case .vote(let reply) = reply { rounds.withLock { $0.append(reply.round) } }
        }
    }

    @Test("A write that nobody awaits wakes nobody, and is reported when the node asks", arguments: [false, true])
    func unawaited(asksEarly: Bool) {
        let stage = Stage()
        stage.write(1)
        stage.writer.assumeIsolated { $0.stopAwaiting() }
        if asksEarly { stage.writer.assumeIsolated { $0.awaitAgain() } }
        stage.disk.run()
        #expect(stage.loop.isIdle == !asksEarly && stage.told().isEmpty)
        stage.writer.assumeIsolated { $0.awaitAgain() }
        stage.loop.run()
        #expect(stage.told() == ["durable 1"])
    }

    @Test(
        "A write always wakes its node for a reply, a further write, a failure or a lack of room",
        arguments: ["reply", "write", "failure", "full", "short"])
    func alwaysAwaited(reason: String) {
        let stage = Stage()
        stage.write(1, reply: reason == "reply" ? 1 : nil)
        if reason == "write" { stage.write(2) }
        if reason == "failure" { stage.store.failWrites() }
        stage.store.fill(reason == "full")
        stage.store.runShort(reason == "short")
        stage.writer.assumeIsolated { $0.stopAwaiting() }
        stage.disk.run()
        stage.loop.run()
        #expect(!stage.told().isEmpty)
    }

    @Test("A reply that depends on a write is sent only once that write is durable")
    func repliesRide() throws {
        let stage = Stage()
        stage.write(1, reply: 11)
        stage.loop.run()
        #expect(stage.replies.sent == [] && stage.told() == [])
        stage.disk.run()
        #expect(stage.replies.sent == [], "the disk's thread sends nothing itself")
        stage.loop.run()
        #expect(stage.replies.sent == [11] && stage.told() == ["durable 1"])
        #expect(try stage.store.open().hardState == HardState(currentTerm: 1))
    }

    @Test("While the disk is full no reply leaves; the store is retried once a second until all is durable")
    func outOfSpace() throws {
        let stage = Stage()
        stage.store.fill(true)
        stage.write(1, reply: 1)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [] && stage.told() == ["no room"])
        stage.write(2, reply: 2)
        stage.release(3)
        #expect(stage.disk.isIdle, "the store is not retried at once")
        stage.loop.advance(LogWriter.spaceInterval)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [] && stage.told() == [])
        stage.store.fill(false)
        stage.loop.advance(LogWriter.spaceInterval)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1, 2, 3] && stage.told() == ["durable 2", "room"])
        #expect(try stage.store.open().hardState == HardState(currentTerm: 2))
        stage.loop.advance(LogWriter.spaceInterval)
        #expect(stage.disk.isIdle, "the retries have ended")
    }

    @Test("When only the space reserved for later is missing, writes go on and the store is still asked for room")
    func shortage() {
        let stage = Stage()
        stage.store.runShort(true)
        stage.write(1, reply: 1)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1] && stage.told() == ["durable 1", "no room"])
        stage.write(2, reply: 2)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1, 2] && stage.told() == ["durable 2"])
        stage.store.runShort(false)
        stage.loop.advance(LogWriter.spaceInterval)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.told() == ["room"])
        #expect(stage.store.usesAfterClose == 0)
    }

    @Test("A shortage that is found after a pause is reported only if it lasts", arguments: [true, false])
    func oldShortage(lasts: Bool) {
        let stage = Stage()
        func write(_ term: Term, after pause: Duration) -> [String] {
            stage.loop.advance(pause)
            stage.write(term)
            stage.disk.run()
            stage.loop.run()
            return stage.told()
        }
        #expect(write(1, after: .zero) == ["durable 1"])
        stage.store.runShort(true)
        #expect(write(2, after: .seconds(8)) == ["durable 2"])
        #expect(write(3, after: .milliseconds(10)) == ["durable 3"])
        stage.store.runShort(lasts)
        #expect(write(4, after: .seconds(8)) == ["durable 4"] + (lasts ? ["no room"] : []))
    }

    @Test("A writer that is closed while the disk is full stops retrying")
    func closedWithoutRoom() {
        let stage = Stage()
        stage.store.fill(true)
        stage.write(1, reply: 1)
        stage.disk.run()
        stage.loop.run()
        let isQuiet = Locked(false)
        stage.writer.assumeIsolated { $0.close { isQuiet.withLock { $0 = true } } }
        #expect(isQuiet.withLock { $0 })
        stage.store.fill(false)
        stage.loop.advance(LogWriter.spaceInterval)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [])
    }

    @Test("Writes gather while the disk is syncing, and are then synced together")
    func groups() {
        let stage = Stage()
        stage.write(1, reply: 1)
        stage.write(2, reply: 2)
        stage.write(3, reply: 3)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1] && stage.told() == ["durable 1"])
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1, 2, 3] && stage.told() == ["durable 3"], "one sync for both")
    }

    @Test("A reply without its own write waits for the latest write, or leaves at once if there is none")
    func riders() {
        let stage = Stage()
        stage.release(1)
        #expect(stage.replies.sent == [1])
        stage.write(1)
        stage.release(2)
        stage.write(2)
        stage.release(3)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1, 2])
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1, 2, 3])
    }

    @Test("After a failure outside the log no reply leaves, although the disk is idle, and the node hears of it once")
    func failsBeside() {
        let stage = Stage()
        stage.write(1, reply: 1)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1])
        _ = stage.told()
        stage.writer.assumeIsolated { $0.fail(RaftError(.storage, "no name was made")) }
        // Messages that arrive before the node learns of it, such as a repeated append of entries that were never
        // written.
        stage.release(2)
        stage.write(2, reply: 3)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [1])
        #expect(stage.told() == ["failed: no name was made"])
    }

    @Test("After a failed write nothing is written, answered or retried")
    func failure() {
        let stage = Stage()
        stage.store.failWrites()
        stage.write(1, reply: 1)
        stage.write(2, reply: 2)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.told() == ["failed: the disk is gone"])
        stage.write(3, reply: 3)
        stage.release(4)
        stage.disk.run()
        stage.loop.run()
        #expect(stage.replies.sent == [] && stage.told() == [] && stage.disk.isIdle)
    }

    @Test("Closing waits until the disk is idle, and sends no reply after that")
    func close() {
        let stage = Stage()
        let closed = Caller()
        stage.write(1, reply: 1)
        stage.write(2, reply: 2)
        stage.writer.assumeIsolated { $0.close { closed.note(Result<Void, RaftError>.success(())) } }
        stage.disk.run()
        stage.loop.run()
        #expect(closed.answerCount == 0, "the second group is still being written")
        stage.disk.run()
        stage.loop.run()
        #expect(closed.answerCount == 1 && stage.replies.sent == [])
    }
}
