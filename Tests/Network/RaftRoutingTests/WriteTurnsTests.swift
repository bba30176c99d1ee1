import Raft
import Testing

@testable import RaftRouting

@Suite("The turns of a client's commands")
struct WriteTurnsTests {
    private final class Write: WaitingWrite {
        let size: Int
        let timeout: Duration
        let deadline: Duration
        var isSettled = false

        init(size: Int = 10, timeout: Duration = .seconds(10), begun: Duration = .zero) {
            self.size = size
            self.timeout = timeout
            deadline = begun + timeout
        }
    }

    /// The cluster has kept eight commands, and refused the next one.
    private func overloaded() -> WriteTurns<Write> {
        var turns = WriteTurns<Write>()
        for _ in 0..<9 { _ = turns.begin(size: 10) }
        turns.noteRefusal(size: 10, now: .zero)
        return turns
    }

    @Test("After a refusal, a command leaves only for one that has ended, and a refused one goes first")
    func window() {
        var turns = overloaded()
        let hasBegun = turns.begin(size: 10)
        #expect(!hasBegun && turns.maximumBatchCount == 2)
        let (gone, new, refused) = (Write(), Write(), Write())
        gone.isSettled = true
        turns.add(gone, wasRefused: false)
        turns.add(new, wasRefused: false)
        turns.add(refused, wasRefused: true)
        for expected in [refused, new] {
            #expect(turns.takeNext(now: .zero) == nil)
            turns.end(size: 10, isAnswered: true, now: .zero)
            #expect(turns.takeNext(now: .zero) === expected)
        }
        turns.end(size: 10, isAnswered: true, now: .seconds(2))
        #expect(!turns.isOverloaded)
    }

    @Test("Commands that are about to time out go last, and a hopeless one only if nothing else is under way")
    func late() {
        var turns = overloaded()
        let writes = [0, 100, 190].map { Write(timeout: .milliseconds(250), begun: .milliseconds($0)) }
        for write in writes { turns.add(write, wasRefused: false) }
        let now = Duration.milliseconds(200)
        for _ in 0..<8 { turns.end(size: 10, isAnswered: false, now: now) }
        #expect(turns.takeNext(now: now) === writes[2])
        #expect(turns.takeNext(now: now) === writes[1])
        #expect(turns.takeNext(now: now) == nil)
        for _ in 0..<2 { turns.end(size: 10, isAnswered: false, now: now) }
        #expect(turns.takeNext(now: now) === writes[0])
    }

    @Test("A small command passes the large ones that wait, and these still get their turn")
    func sizes() {
        var turns = WriteTurns<Write>()
        var count = 0
        while turns.begin(size: 1 << 20) { count += 1 }
        let (large, small) = (Write(size: 1 << 20), Write())
        turns.add(large, wasRefused: false)
        turns.add(small, wasRefused: false)
        #expect(count == 16)
        #expect(turns.takeNext(now: .zero) === small)
        #expect(turns.takeNext(now: .zero) == nil)
        turns.end(size: 1 << 20, isAnswered: true, now: .zero)
        #expect(turns.takeNext(now: .zero) === large)
    }
}
