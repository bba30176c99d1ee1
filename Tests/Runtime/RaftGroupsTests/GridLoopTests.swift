import Raft
import RaftGroups
import TestSupport
import Testing

@Suite("The timers of a host")
struct GridLoopTests {
    @Test("Distant timers share few timers of the loop underneath, and each fires once and on time")
    func distant() {
        let base = ManualLoop()
        let (grid, lateness) = (GridLoop(base), Locked<[Duration]>([]))
        for number in 1...1000 {
            let delay = Duration.milliseconds(number * 7777)
            grid.after(delay, Block { [due = base.now + delay] in lateness.withLock { $0.append(base.now - due) } })
        }
        for _ in 1...130 {
            #expect(base.waitingTimerCount <= 30)
            base.advance(.seconds(60))
        }
        let all = lateness.withLock { $0 }
        #expect(all.count == 1000 && all.allSatisfy { $0 >= .zero && $0 <= .milliseconds(10) })
    }

    @Test("A distant timer that became due while the machine was suspended fires at once")
    func suspended() {
        let base = ManualLoop()
        let count = Locked(0)
        GridLoop(base).after(.seconds(100), Block { count.withLock { $0 += 1 } })
        base.stall(.seconds(1000))
        base.advance(.zero)
        #expect(count.withLock { $0 } == 1)
    }
}
