import TestSupport
import Testing

@testable import Raft

@Suite("The lock", .timeLimit(.minutes(20)))
struct LockTests {
    @Test("Only one thread at a time runs under the lock")
    func exclusion() async {
        let value = Locked(0)
        let loops = (0..<4).map { ThreadLoop(name: "lock-\($0)") }
        let latch = Latch(4 * 1000)
        for loop in loops {
            for _ in 0..<1000 {
                loop.post(
                    Block {
                        value.withLock { $0 += 1 }
                        latch.countDown()
                    })
            }
        }
        await latch.wait()
        #expect(value.withLock { $0 } == 4000)
        for loop in loops { loop.stop() }
    }

    @Test("An error thrown under the lock reaches the caller and releases the lock")
    func throwing() {
        let value = Locked(1)
        #expect(throws: RaftError.self) {
            try value.withLock { (_: inout Int) throws(RaftError) -> Void in throw RaftError(.storage, "test") }
        }
        #expect(value.withLock { $0 } == 1)
    }
}
