internal import DequeModule
internal import Raft

/// One replica's part of the host's loop. Its actors run one after another, while their memory is in the processor's cache,
/// instead of each waiting behind all other groups.
final class ReplicaLoop: Loop, Activated, @unchecked Sendable {
    // @unchecked: what changes belongs to the host's loop, to which `post` moves first.

    /// Enough for log writer, role, state machine and role again. Then the other groups have their turn.
    private static let maximumPassCount = 4

    private let base: GridLoop
    private let share: HostShare
    @exclusivity(unchecked) private var waiting = Deque<any Activated>()
    private var isPosted = false

    init(_ base: GridLoop, _ share: HostShare) { (self.base, self.share) = (base, share) }

    func post(_ unit: any Activated) {
        if base.isIsolatingCurrentContext() == true { add(unit) } else { base.arrivals.post(unit, to: self) }
    }

    /// Like ``post(_:)``, on the host's loop.
    func add(_ unit: any Activated) {
        waiting.append(unit)
        guard !isPosted else { return }
        isPosted = true
        base.post(self)
    }

    func activate() {
        share.prefetch()
        for _ in 0..<Self.maximumPassCount {
            for _ in 0..<waiting.count {
                let unit = waiting.popFirst()
                unit?.activate()
            }
        }
        isPosted = !waiting.isEmpty
        if isPosted { base.post(self) }
    }

    /// Drops the work that waits, which refers to this loop. Call it after the host's loop has ended.
    func abandon() {
        waiting = []
        base.arrivals.loopEnded()
    }

    var now: Instant { base.now }
    func after(_ delay: Duration, _ unit: any Activated) { base.after(delay, unit) }

    func enqueue(_ job: consuming ExecutorJob) { base.enqueue(job) }
    func asUnownedSerialExecutor() -> UnownedSerialExecutor { base.asUnownedSerialExecutor() }
    func checkIsolated() { base.checkIsolated() }
    func isIsolatingCurrentContext() -> Bool? { base.isIsolatingCurrentContext() }
}
