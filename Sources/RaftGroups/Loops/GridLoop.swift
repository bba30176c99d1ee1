package import Raft

/// A loop whose longer timers end on a grid. The heartbeats of many groups then leave in one packet, and the loop
/// underneath has few timers.
package final class GridLoop: Loop {
    private static let step = Duration.milliseconds(10)

    private let base: any Loop
    let arrivals: Arrivals
    private let timers = Locked<[Int64: [any Activated]]>([:])

    package init(_ base: any Loop) { (self.base, arrivals) = (base, Arrivals(on: base)) }

    package var now: Instant { base.now }
    package func post(_ unit: any Activated) { base.post(unit) }

    package func after(_ delay: Duration, _ unit: any Activated) {
        guard delay >= Self.step * 2, delay < .seconds(1 << 24) else { return base.after(delay, unit) }
        let now = base.now
        let slot = Int64((now + delay).attoseconds / Self.step.attoseconds) + 1
        let isFirst = timers.withLock { timers in
            guard timers[slot]?.append(unit) == nil else { return false }
            timers[slot] = [unit]
            return true
        }
        guard isFirst else { return }
        base.after(
            Self.step * slot - now,
            Block { [self] in for unit in timers.withLock({ $0.removeValue(forKey: slot) }) ?? [] { unit.activate() } })
    }

    /// Drops the timers, which refer to nodes that refer to this loop.
    package func end() {
        _ = timers.withLock { timers in
            defer { timers = [:] }
            return timers
        }
    }

    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        base.post(Block { [self] in job.runSynchronously(on: asUnownedSerialExecutor()) })
    }

    package func checkIsolated() { base.checkIsolated() }
    package func isIsolatingCurrentContext() -> Bool? { base.isIsolatingCurrentContext() }
}
