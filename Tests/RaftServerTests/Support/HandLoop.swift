import Raft

/// A loop that the test runs by hand.
final class HandLoop: Loop, @unchecked Sendable {
    // @unchecked: a test uses it on one thread only.
    private var units: [any Activated] = []
    private var timers: [(due: Instant, unit: any Activated)] = []
    private(set) var now: Instant = .seconds(1)
    var timerCount: Int { timers.count }

    func post(_ unit: any Activated) { units.append(unit) }
    func after(_ delay: Duration, _ unit: any Activated) { timers.append((now + delay, unit)) }
    func enqueue(_ job: consuming ExecutorJob) { preconditionFailure("no task runs on a test's loop") }
    func runOne() { units.removeFirst().activate() }
    func run() { while !units.isEmpty { units.removeFirst().activate() } }

    /// Lets time pass without running anything, as if the loop were blocked.
    func pass(_ duration: Duration) { now += duration }

    func advance(_ duration: Duration) {
        now += duration
        let due = timers.filter { $0.due <= now }
        timers.removeAll { $0.due <= now }
        for timer in due { timer.unit.activate() }
        run()
    }
}
