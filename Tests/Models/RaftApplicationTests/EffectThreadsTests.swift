import Foundation
import Raft
import Testing

@testable import RaftApplication

@Suite("The threads of effects", .timeLimit(.minutes(20)))
struct EffectThreadsTests {
    @Test("Effects that block more threads than Swift has delay no other queue")
    func blocking() async throws {
        let count = ProcessInfo.processInfo.activeProcessorCount + 2
        let (table, door) = (EffectThreadTable { EffectThreads(maximumCount: count) }, DispatchSemaphore(value: 0))
        let (arrivals, arrive) = AsyncStream.makeStream(of: Void.self)
        let block: @Sendable () -> Void = {
            arrive.yield()
            door.wait()
        }
        try await withThrowingDiscardingTaskGroup { tasks in
            for _ in 0..<count { tasks.addTask { try await table.run(in: "slow") { block() } } }
            #expect(await arrivals.prefix(count).reduce(0) { sum, _ in sum + 1 } == count)
            try await table.run(in: "quick") { for _ in 0..<count { door.signal() } }
        }
    }

    /// The crash needs a thread that is preempted while it resumes the effect, so this tries many times.
    @Test("An effect may end before the thread that has resumed it returns")
    func resumedFromOutside() async {
        await #expect(processExitsWith: .success) {
            let table = EffectThreadTable { EffectThreads(maximumCount: 16) }
            for _ in 0..<1000 {
                try await table.run(in: "mail") {
                    let isResumed = Locked(false)
                    await withDiscardingTaskGroup { tasks in
                        // This keeps a thread of the queue awake, which takes the effect at once.
                        tasks.addTask { while !isResumed.withLock({ $0 }) { await Task.yield() } }
                        await withCheckedContinuation { effect in Thread.detachNewThread { effect.resume() } }
                        isResumed.withLock { $0 = true }
                    }
                }
            }
        }
    }
}
