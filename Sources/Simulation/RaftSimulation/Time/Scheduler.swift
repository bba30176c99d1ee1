internal import DequeModule
internal import HeapModule
package import Raft

/// The time of the simulation: a queue of all future events, which run in order on one thread.
///
/// Events with the same time run in an order drawn from the seed. The scheduler never reads a real clock.
package final class Scheduler: @unchecked Sendable {
    // @unchecked: a simulation runs in one thread, and no other thread touches any part of it. Checks for overlapping
    // accesses are disabled for what every event uses; an event never runs inside another one.

    struct Event: Comparable {
        let time: Int64
        let tie: UInt64
        let order: UInt64
        let lifetime: ProcessLifetime?
        let body: Body
        static func < (a: Event, b: Event) -> Bool { (a.time, a.tie, a.order) < (b.time, b.tie, b.order) }
        static func == (a: Event, b: Event) -> Bool { a.order == b.order }
    }

    enum Body {
        /// Runs the next piece of work on a node's loop.
        case turn(SimulatedLoop)
        case timer(SimulatedLoop, UInt64)
        /// Runs code of the simulation itself.
        case move(() -> Void)

        func happen() {
            switch self {
            case .turn(let loop): loop.runNext()
            case .timer(let loop, let order): loop.fire(order)
            case .move(let body): body()
            }
        }
    }

    @exclusivity(unchecked) private var heap = Heap<Event>()
    private var order: UInt64 = 0
    private var ties: RandomSource
    /// The time since the start of the simulation, in nanoseconds. It starts at one second.
    @exclusivity(unchecked) package private(set) var nanoseconds: Int64 = 1_000_000_000
    /// The loop that is running at the moment.
    package fileprivate(set) var current: SimulatedLoop?
    /// The number of events so far.
    @exclusivity(unchecked) public private(set) var eventCount = 0
    /// The node that ran in the last event, or nil if only the simulation did.
    package private(set) var lastNode: NodeID?

    /// - Parameter seed: Determines the order of events with the same time.
    package init(seed: UInt64) { ties = RandomSource(seed: seed) }

    package var now: Instant { .nanoseconds(nanoseconds) }

    /// Runs `body` after `delay` nanoseconds, unless the process `lifetime` has ended by then.
    package func schedule(after delay: Int64, lifetime: ProcessLifetime? = nil, _ body: @escaping () -> Void) {
        schedule(after: delay, lifetime, .move(body))
    }

    fileprivate func schedule(after delay: Int64, _ lifetime: ProcessLifetime?, _ body: Body) {
        order += 1
        heap.insert(
            Event(time: nanoseconds + max(delay, 0), tie: ties.next(), order: order, lifetime: lifetime, body: body))
    }

    /// Discards all events.
    package func end() { heap = Heap() }

    /// Runs the next event. Returns false if there is none.
    package func step() -> Bool {
        while let event = heap.popMin() {
            if let lifetime = event.lifetime {
                if !lifetime.isAlive { continue }
                if lifetime.isPaused {
                    lifetime.deferred.append(event.body)
                    continue
                }
            }
            nanoseconds = event.time
            eventCount += 1
            if case .turn = event.body { lastNode = event.lifetime?.node } else { lastNode = nil }
            event.body.happen()
            return true
        }
        return false
    }
}

/// One process of a node, from its start to its end. Events that are scheduled for it do not run after its end.
package final class ProcessLifetime: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    package let node: NodeID
    @exclusivity(unchecked) package var isAlive = true
    /// Whether the process is suspended. Its events wait until it continues.
    package fileprivate(set) var isPaused = false
    fileprivate var deferred: [Scheduler.Body] = []
    package init(node: NodeID) { self.node = node }
}

extension Scheduler {
    package func pause(_ lifetime: ProcessLifetime, nanoseconds: Int64) {
        guard !lifetime.isPaused else { return }
        lifetime.isPaused = true
        schedule(after: nanoseconds) { [self] in resume(lifetime) }
    }

    func resume(_ lifetime: ProcessLifetime) {
        guard lifetime.isPaused else { return }
        lifetime.isPaused = false
        // One after another, in the order in which they became due.
        for (position, body) in lifetime.deferred.enumerated() {
            schedule(after: Int64(position), lifetime, body)
        }
        lifetime.deferred = []
    }
}

/// The clock of a node. It continues through crashes, may be slightly fast or slow, and never goes back.
package final class NodeClock: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let scheduler: Scheduler
    private var partsPerMillion: Int64 = 0
    private var realStart: Int64
    private var ownStart: Int64

    /// - Parameter offset: The value of the clock at the start of the simulation.
    package init(scheduler: Scheduler, offset: Int64) {
        self.scheduler = scheduler
        realStart = scheduler.nanoseconds
        ownStart = offset
    }

    var nanoseconds: Int64 {
        let elapsed = scheduler.nanoseconds - realStart
        return ownStart + elapsed + elapsed / 1_000_000 * partsPerMillion
            + elapsed % 1_000_000 * partsPerMillion / 1_000_000
    }

    package func drift(partsPerMillion: Int) {
        ownStart = nanoseconds
        realStart = scheduler.nanoseconds
        self.partsPerMillion = Int64(partsPerMillion)
    }

    /// Converts a duration on this clock to true time. Rounds up, so that a timer is never early.
    func real(_ own: Int64) -> Int64 {
        guard partsPerMillion != 0 else { return own }
        let rate = 1_000_000 + partsPerMillion
        return own / rate * 1_000_000 + own % rate * 1_000_000 / rate + 1
    }
}

/// A loop in virtual time. Work runs in the order in which it was posted, each piece after a short random time.
package final class SimulatedLoop: Loop, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private enum Work {
        case unit(any Activated)
        case job(UnownedJob)
    }
    private let scheduler: Scheduler
    private let lifetime: ProcessLifetime
    private let clock: NodeClock
    private var random: RandomSource
    /// The time that one piece of work takes, in nanoseconds.
    package var latency: ClosedRange<Int64>
    @exclusivity(unchecked) private var queue: Deque<Work> = []
    private var busyUntil: Int64 = 0
    private struct Timer {
        let order: UInt64
        let due: Instant
        let unit: any Activated
    }
    @exclusivity(unchecked) private var timers: [Timer] = []
    private var timerOrder: UInt64 = 0
    /// How far this loop's clock is ahead of the node's.
    private var ahead: Duration = .zero
    /// Whether the loop is stopped. `owed` counts the pieces of work that are due in the meantime.
    private var isHeld = false
    private var owed = 0
    /// The time that the running piece of work has spent, in nanoseconds.
    private var spent: Int64 = 0

    /// Creates a loop for a client or another participant without a clock of its own.
    package convenience init(scheduler: Scheduler, lifetime: ProcessLifetime, latency: ClosedRange<Int64>, seed: UInt64)
    {
        self.init(
            scheduler: scheduler, lifetime: lifetime, clock: NodeClock(scheduler: scheduler, offset: 0),
            latency: latency,
            seed: seed)
    }

    package init(
        scheduler: Scheduler, lifetime: ProcessLifetime, clock: NodeClock, latency: ClosedRange<Int64>, seed: UInt64
    ) {
        self.scheduler = scheduler
        self.lifetime = lifetime
        self.clock = clock
        self.latency = latency
        random = RandomSource(seed: seed)
    }

    package var now: Instant { .nanoseconds(clock.nanoseconds + spent) + ahead }

    package func post(_ unit: any Activated) { add(.unit(unit)) }
    package func enqueue(_ job: consuming ExecutorJob) { add(.job(UnownedJob(job))) }

    private func add(_ work: Work) {
        guard lifetime.isAlive else { return }
        queue.append(work)
        let span = UInt64(latency.upperBound - latency.lowerBound + 1)
        busyUntil = max(busyUntil, scheduler.nanoseconds) + latency.lowerBound + Int64(random.next() % span)
        scheduler.schedule(after: busyUntil - scheduler.nanoseconds, lifetime, .turn(self))
    }

    package func after(_ delay: Duration, _ unit: any Activated) {
        timerOrder += 1
        let order = timerOrder
        timers.append(Timer(order: order, due: now + delay, unit: unit))
        scheduler.schedule(after: clock.real(delay.nanoseconds), lifetime, .timer(self, order))
    }

    /// Fires a timer. Does nothing if ``skip(_:)`` has already fired it.
    fileprivate func fire(_ order: UInt64) {
        guard let at = timers.firstIndex(where: { $0.order == order }) else { return }
        post(timers.remove(at: at).unit)
    }

    /// Advances this loop's clock. Timers that become due fire at once.
    package func skip(_ duration: Duration) {
        ahead += duration
        for timer in timers.filter({ $0.due <= now }) { fire(timer.order) }
    }

    /// Stops the loop, like a suspended process or a disk that does not respond. Posted work waits.
    package func hold() { isHeld = true }

    package func release() {
        guard isHeld else { return }
        isHeld = false
        for _ in 0..<owed { scheduler.schedule(after: 0, lifetime, .turn(self)) }
        owed = 0
    }

    /// Runs the oldest piece of work at once. Also used to crash a node in the middle of a write.
    package func runNext() {
        guard !isHeld else {
            owed += 1
            return
        }
        guard let work = queue.popFirst() else { return }
        let before = scheduler.current
        scheduler.current = self
        defer { scheduler.current = before }
        switch work {
        case .unit(let unit): unit.activate()
        case .job(let job): job.runSynchronously(on: asUnownedSerialExecutor())
        }
        guard spent > 0 else { return }
        hold()
        scheduler.schedule(after: clock.real(exchange(&spent, with: 0)), lifetime: lifetime) { [self] in release() }
    }

    /// Lets the running piece of work take time. Its results are visible at once, and the next piece waits.
    package func spend(_ time: Duration) { spent += time.nanoseconds }

    package var isBusy: Bool { !queue.isEmpty }

    /// Discards all waiting work at the end of the process.
    package func end() {
        queue = []
        timers = []
    }

    /// Delays all new work by this time.
    package func hang(nanoseconds: Int64) { busyUntil = max(busyUntil, scheduler.nanoseconds) + nanoseconds }

    package func checkIsolated() { precondition(isCurrent, "not on the simulated loop of node \(lifetime.node)") }
    package func isIsolatingCurrentContext() -> Bool? { isCurrent }
    private var isCurrent: Bool { scheduler.current === self }
}

extension Duration {
    package var nanoseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds * 1_000_000_000 + attoseconds / 1_000_000_000
    }
}
