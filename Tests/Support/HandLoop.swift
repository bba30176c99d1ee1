package import Raft

/// A loop that the test runs by hand.
package final class HandLoop: Loop, @unchecked Sendable {
    // @unchecked: a test uses it on one thread only.
    private var units: [any Activated] = []
    private var timers: [(due: Instant, unit: any Activated)] = []
    package private(set) var now: Instant = .seconds(1)
    package var timerCount: Int { timers.count }

    package init() {}

    package func post(_ unit: any Activated) { units.append(unit) }
    package func after(_ delay: Duration, _ unit: any Activated) { timers.append((now + delay, unit)) }
    package func enqueue(_ job: consuming ExecutorJob) { preconditionFailure("no task runs on a test's loop") }
    package func runOne() { units.removeFirst().activate() }
    package func run() { while !units.isEmpty { units.removeFirst().activate() } }

    /// Lets time pass without running anything, as if the loop were blocked.
    package func pass(_ duration: Duration) { now += duration }

    package func advance(_ duration: Duration) {
        now += duration
        let due = timers.filter { $0.due <= now }
        timers.removeAll { $0.due <= now }
        for timer in due { timer.unit.activate() }
        run()
    }
}
