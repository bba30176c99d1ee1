import Testing

@testable import Raft

@Suite("A batch of answers")
struct WakeupBatchTests {
    /// A receiver that counts how often it is woken.
    private final class Sender: Sendable {
        let wakeUps = Locked(0)
        let done = Locked<[String]>([])
        func wake(_ work: @escaping WakeupBatch.Work) {
            wakeUps.withLock { $0 += 1 }
            work()
        }
        func give(_ text: String, isAnswer: Bool = true) {
            WakeupBatch.give(self, isAnswer: isAnswer, by: wake) { [done] in done.withLock { $0.append(text) } }
        }
    }

    @Test("The answers of one batch wake each receiver once, at the end of the batch, in order")
    func once() {
        let (one, other) = (Sender(), Sender())
        WakeupBatch.begin()
        for text in ["a", "b", "c"] { one.give(text) }
        other.give("d")
        #expect(one.wakeUps.withLock { $0 } == 0)
        WakeupBatch.end { one.give("last", isAnswer: false) }
        #expect(one.wakeUps.withLock { $0 } == 1 && one.done.withLock { $0 } == ["a", "b", "c", "last"])
        #expect(other.wakeUps.withLock { $0 } == 1 && other.done.withLock { $0 } == ["d"])
    }

    @Test("A large answer is delivered at once with those before it, and the batch continues")
    func flush() {
        let sender = Sender()
        WakeupBatch.begin()
        sender.give("a")
        sender.give("large")
        WakeupBatch.flush()
        #expect(sender.wakeUps.withLock { $0 } == 1 && sender.done.withLock { $0 } == ["a", "large"])
        sender.give("b")
        #expect(sender.wakeUps.withLock { $0 } == 1)
        WakeupBatch.end()
        WakeupBatch.flush()
        #expect(sender.wakeUps.withLock { $0 } == 2 && sender.done.withLock { $0 } == ["a", "large", "b"])
    }

    @Test("A message that is not an answer is delivered during the batch")
    func others() {
        let sender = Sender()
        WakeupBatch.begin()
        sender.give("a question", isAnswer: false)
        #expect(sender.done.withLock { $0 } == ["a question"])
        WakeupBatch.end()
        #expect(sender.wakeUps.withLock { $0 } == 1)
    }

    @Test("Outside a batch everything is delivered at once, and ending no batch is harmless")
    func none() {
        let sender = Sender()
        for round in 1...2 {
            sender.give("now")
            #expect(sender.wakeUps.withLock { $0 } == 2 * round - 1)
            WakeupBatch.end { sender.give("last") }
            #expect(sender.wakeUps.withLock { $0 } == 2 * round)
            WakeupBatch.begin()
            WakeupBatch.end()
        }
    }
}
