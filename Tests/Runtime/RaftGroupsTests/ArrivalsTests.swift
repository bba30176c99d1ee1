import Raft
import TestSupport
import Testing

@testable import RaftGroups

@Suite("Under load, the groups of a host begin their rounds together")
struct ArrivalsTests {
    private let loop = ManualLoop()
    private let count = Locked(0)

    /// Passes work to three replicas, after a sync of so many writes has begun.
    private func arrive(duringWriteCount writeCount: Int) -> Arrivals {
        let grid = GridLoop(loop)
        grid.arrivals.syncBegins(writeCount: writeCount)
        for _ in 0..<3 {
            grid.arrivals.post(Block { [count] in count.withLock { $0 += 1 } }, to: ReplicaLoop(grid))
            loop.run()
        }
        return grid.arrivals
    }

    @Test("A sync of a few writes holds nothing back")
    func few() {
        _ = arrive(duringWriteCount: Arrivals.leastWriteCount - 1)
        #expect(count.withLock { $0 } == 3 && loop.waitingTimerCount == 0)
    }

    @Test("Work waits until the sync of many writes ends, but not for a disk that hangs", arguments: [false, true])
    func many(hangs: Bool) {
        let arrivals = arrive(duringWriteCount: Arrivals.leastWriteCount)
        #expect(count.withLock { $0 } == 0)
        if !hangs { arrivals.syncEnded() }
        loop.advance(hangs ? Arrivals.longestHold : .zero)
        #expect(count.withLock { $0 } == 3)
    }
}
