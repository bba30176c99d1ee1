public import Raft

/// A loop that a test runs by hand on its own thread, with a clock that the test moves.
public final class ManualLoop: Loop, @unchecked Sendable {
    // @unchecked: a test uses it on one thread only.
    private var units: [any Activated] = []
    private var timers: [(due: Instant, order: Int, unit: any Activated)] = []
    private var timerCount = 0
    public private(set) var now: Instant = .seconds(1)

    private var isHalted = false

    public init() {}

    public func post(_ unit: any Activated) {
        if !isHalted { units.append(unit) }
    }

    /// Drops all posted work, including later work, as a thread that has ended does.
    public func halt() {
        isHalted = true
        units.removeAll()
    }

    public func after(_ delay: Duration, _ unit: any Activated) {
        timerCount += 1
        timers.append((now + delay, timerCount, unit))
    }

    public func enqueue(_ job: consuming ExecutorJob) { preconditionFailure("no task runs on a test's loop") }
    public func checkIsolated() {}
    public func isIsolatingCurrentContext() -> Bool? { true }

    public var isIdle: Bool { units.isEmpty }
    package var waitingTimerCount: Int { timers.count }

    /// Runs the unit that was posted first, if there is one.
    public func runOne() {
        if !units.isEmpty { units.removeFirst().activate() }
    }

    /// Runs everything that is posted, including work posted meanwhile.
    public func run() {
        while !units.isEmpty { units.removeFirst().activate() }
    }

    /// Moves the clock and runs each timer at its deadline.
    public func advance(_ duration: Duration) {
        run()
        let end = now + duration
        while let next = timers.min(by: { ($0.due, $0.order) < ($1.due, $1.order) }), next.due <= end {
            now = max(now, next.due)
            timers.removeAll { $0.order == next.order }
            next.unit.activate()
            run()
        }
        now = end
    }

    /// Moves the clock while the loop is suspended, so that due timers run late.
    public func stall(_ duration: Duration) { now += duration }
}
