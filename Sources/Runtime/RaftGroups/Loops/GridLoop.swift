package import Raft

/// A loop whose longer timers end on a grid. The heartbeats of many groups then leave in one packet, and the loop
/// underneath has few timers.
package final class GridLoop: Loop {
    private static let step = Duration.milliseconds(10)
    /// Other timers are passed to the loop underneath.
    private static let delaysOnGrid = (step * 2)..<Duration.seconds(1 << 24)
    /// From this many steps on, a timer first waits on a coarser grid.
    private static let distantStepCount: Int64 = 1024

    private let base: any Loop
    let arrivals: Arrivals
    private let timers = Locked<[Int64: [any Activated]]>([:])

    package init(_ base: any Loop) { (self.base, arrivals) = (base, Arrivals(on: base)) }

    package var now: Instant { base.now }
    package func post(_ unit: any Activated) { base.post(unit) }

    package func after(_ delay: Duration, _ unit: any Activated) {
        guard Self.delaysOnGrid.contains(delay) else { return base.after(delay, unit) }
        let now = base.now
        place(unit, at: Self.slot(of: now + delay) + 1, now: now)
    }

    private static func slot(of time: Instant) -> Int64 { Int64(time.attoseconds / step.attoseconds) }

    /// This avoids the multiplication of a `Duration`, which is slow.
    private static func time(of slot: Int64) -> Instant { Duration(attoseconds: step.attoseconds * Int128(slot)) }

    /// Distant timers would each have a slot of their own, and the loop underneath may check each of its timers every second.
    private func place(_ unit: any Activated, at slot: Int64, now: Instant) {
        let distance = slot - Self.slot(of: now)
        guard distance >= Self.distantStepCount else { return add(unit, to: slot, now: now) }
        let shift = Int64.bitWidth - 1 - distance.leadingZeroBitCount
        let placeAgain = AwaitedBlock({ [self] in place(unit, at: slot, now: base.now) }, ifEnded: { unit.loopEnded() })
        add(placeAgain, to: (slot >> shift) << shift, now: now)
    }

    private func add(_ unit: any Activated, to slot: Int64, now: Instant) {
        let isFirst = timers.withLock { timers in
            guard timers[slot]?.append(unit) == nil else { return false }
            timers[slot] = [unit]
            return true
        }
        guard isFirst else { return }
        base.after(
            max(Self.time(of: slot) - now, .zero),
            AwaitedBlock { [self] in
                for unit in takeTimers(of: slot) { unit.activate() }
            } ifEnded: { [self] in
                for unit in takeTimers(of: slot) { unit.loopEnded() }
            })
    }

    private func takeTimers(of slot: Int64) -> [any Activated] {
        timers.withLock { $0.removeValue(forKey: slot) } ?? []
    }

    /// Drops the timers, which refer to nodes that refer to this loop.
    package func end() {
        _ = timers.withLock { timers in
            defer { timers = [:] }
            return timers
        }
    }

    package func enqueue(_ job: consuming ExecutorJob) { post(job: job) }

    package func checkIsolated() { base.checkIsolated() }
    package func isIsolatingCurrentContext() -> Bool? { base.isIsolatingCurrentContext() }
}
