/// Decides when a node collects committed runs, instead of waking its state machine for each.
///
/// It collects while runs follow each other closely and nobody waits for them. So a run after a quiet moment is never delayed.
///
/// Invariant: while it collects, a timer is set for at most `length`.
struct ApplyDelayRules: Sendable {
    /// With shared timers, runs count as close if they are less than this many times `length` apart.
    private static let sharedFactor = 4

    let length: Duration
    /// Whether the timers of all replicas of a host end together. One wake-up of a thread then serves them all, which pays
    /// even if each has only one run.
    let sharesTimers: Bool
    private(set) var isCollecting = false
    private var hasTimer = false
    private var orderedAt: Instant?
    private var waiterCount = 0

    init(length: Duration, sharesTimers: Bool = false) {
        self.length = length
        self.sharesTimers = sharesTimers
    }

    func timerDelay(now: Instant) -> Duration {
        guard sharesTimers, length > .zero else { return length }
        return length - Duration(attoseconds: now.attoseconds % length.attoseconds)
    }

    /// Notes a run that the node itself does not wait for. Returns whether to set a timer.
    mutating func noteRun(now: Instant) -> Bool {
        defer { orderedAt = now }
        guard waiterCount == 0, isBusy(now) else { return false }
        isCollecting = true
        return !exchange(&hasTimer, with: true)
    }

    /// Returns whether it continues to collect, with a new timer.
    mutating func timerFired(now: Instant) -> Bool {
        isCollecting = isCollecting && isBusy(now)
        hasTimer = isCollecting
        return isCollecting
    }

    /// Returns whether it was collecting.
    mutating func stopCollecting() -> Bool { exchange(&isCollecting, with: false) }

    /// Collects nothing until ``endWait()``. Returns whether it was collecting.
    mutating func beginWait() -> Bool {
        waiterCount += 1
        return stopCollecting()
    }

    mutating func endWait() { waiterCount -= 1 }

    private func isBusy(_ now: Instant) -> Bool {
        guard let orderedAt else { return false }
        return now - orderedAt < (sharesTimers ? length * Self.sharedFactor : length)
    }
}
