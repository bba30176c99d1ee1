import Dispatch
import TestSupport
import Testing

@testable import Raft

@Suite("A race that ThreadSanitizer must report", .needs(variable: "RAFT_PLANT_RACE", from: ".ci/campaigns/races"))
struct PlantedRaceTests {
    @Test("Two threads change a memory budget that belongs to one loop")
    func race() {
        let (budget, done) = (MemoryBudget(byteCount: 100), DispatchSemaphore(value: 0))
        let loops = [ThreadLoop(name: "first"), ThreadLoop(name: "second")]
        for loop in loops {
            let share = HostShare(budget, rests: false, noticeDelay: .zero)
            loop.post(
                Block {
                    for _ in 1...10_000 { share.release() }
                    done.signal()
                })
        }
        for _ in loops { done.wait() }
        for loop in loops { loop.stop() }
        #expect(budget.usedByteCount == 0)
    }
}
