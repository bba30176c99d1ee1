internal import DequeModule
internal import Raft

/// One replica's part of the host's loop. Its actors run one after another, while their memory is in the processor's cache,
/// instead of each waiting behind all other groups.
final class ReplicaLoop: Loop, Activated, @unchecked Sendable {
    // @unchecked: what changes belongs to the host's loop, to which `post` moves first.

    /// Enough for log writer, role, state machine and role again. Then the other groups have their turn.
    private static let maximumPassCount = 4

    private let base: GridLoop
    /// Usually only one unit waits, which then needs no memory beside this object.
    private var first: (any Activated)?
    @exclusivity(unchecked) private var waiting = Deque<any Activated>()
    private var count = 0
    private var isPosted = false

    init(_ base: GridLoop) { self.base = base }

    func post(_ unit: any Activated) {
        if base.isIsolatingCurrentContext() == true { add(unit) } else { base.arrivals.post(unit, to: self) }
    }

    /// Like ``post(_:)``, on the host's loop.
    func add(_ unit: any Activated) {
        if count == 0 { first = unit } else { waiting.append(unit) }
        count += 1
        guard !isPosted else { return }
        isPosted = true
        base.post(self)
    }

    /// Lets `deliver` give the replica a message, and runs the replica at once, so that it is loaded into the cache only once.
    /// Call it on the host's loop, outside any replica's work.
    func run(after deliver: () -> Void) {
        guard !isPosted else { return deliver() }
        isPosted = true
        deliver()
        activate()
    }

    func activate() {
        for _ in 0..<Self.maximumPassCount {
            for _ in 0..<count {
                let unit = first.take() ?? waiting.popFirst()
                count -= 1
                unit?.activate()
            }
        }
        isPosted = count > 0
        if isPosted { base.post(self) }
    }

    /// The host's loop calls this on its own thread, because this object is posted only there.
    func loopEnded() {
        let dropped = (first.map { [$0] } ?? []) + waiting
        first = nil
        waiting = []
        count = 0
        isPosted = false
        for unit in dropped { unit.loopEnded() }
    }

    /// Drops the work that waits, which refers to this loop. Call it after the host's loop has ended.
    func abandon() {
        (first, waiting, count) = (nil, [], 0)
        base.arrivals.abandon()
    }

    var now: Instant { base.now }
    func after(_ delay: Duration, _ unit: any Activated) { base.after(delay, unit) }

    func enqueue(_ job: consuming ExecutorJob) { base.enqueue(job) }
    func asUnownedSerialExecutor() -> UnownedSerialExecutor { base.asUnownedSerialExecutor() }
    func checkIsolated() { base.checkIsolated() }
    func isIsolatingCurrentContext() -> Bool? { base.isIsolatingCurrentContext() }
}
