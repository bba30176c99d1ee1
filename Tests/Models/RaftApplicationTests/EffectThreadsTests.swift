import Foundation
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
}
