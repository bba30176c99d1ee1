internal import Raft

/// The host's loop as the executor of its actors.
///
/// A simulated crash ends the loop first, and then has the actors release what they hold. Nothing else runs by then, so
/// the caller counts as isolated.
final class HostExecutor: Loop {
    private let base: GridLoop
    private let isAbandoned = Locked(false)

    init(_ base: GridLoop) { self.base = base }

    /// Lets the caller enter the actors. The loop must have ended.
    func abandon() { isAbandoned.withLock { $0 = true } }

    var now: Instant { base.now }
    func post(_ unit: any Activated) { base.post(unit) }
    func after(_ delay: Duration, _ unit: any Activated) { base.after(delay, unit) }

    func enqueue(_ job: consuming ExecutorJob) { post(job: job) }

    func checkIsolated() {
        if isIsolatingCurrentContext() != true { base.checkIsolated() }
    }

    func isIsolatingCurrentContext() -> Bool? {
        let isOnLoop = base.isIsolatingCurrentContext()
        return isOnLoop == true || isAbandoned.withLock { $0 } ? true : isOnLoop
    }
}
