internal import HeapModule
internal import RaftPlatform
internal import Synchronization

/// A loop on a thread of its own. Used for nodes inside a process, for disk work, and for state machines that may
/// block.
///
/// The thread ends after ``stop()``. Work that is still waiting then does not run; its ``Activated/loopEnded()`` is
/// called instead.
public final class ThreadLoop: Loop, @unchecked Sendable {
    // @unchecked: mutable fields are used only while `mutex` is locked. `running` and `thread` belong to the loop's own
    // thread; `thread` is written once, before the loop is visible to others.

    private struct Timer: Comparable {
        var due: Duration
        var order: UInt64
        var unit: any Activated

        static func == (a: Timer, b: Timer) -> Bool { a.order == b.order }
        static func < (a: Timer, b: Timer) -> Bool { (a.due, a.order) < (b.due, b.order) }
    }

    private let mutex: UnsafeMutablePointer<pthread_mutex_t>
    private let condition: UnsafeMutablePointer<pthread_cond_t>
    // Unchecked: the mutex excludes overlapping access.
    @exclusivity(unchecked) private var pending: [any Activated] = []
    @exclusivity(unchecked) private var timers = Heap<Timer>()
    private var timerOrder: UInt64 = 0
    private var isStopped = false
    /// Whether the thread has run its last work.
    private var hasEnded = false
    private var isWaiting = false
    private var isPolling = false
    @exclusivity(unchecked) private var running: [any Activated] = []
    private var spinner = Spinner()
    /// Tells the thread, while it polls, that there is work.
    private let hasNews = Atomic(false)
    private var thread: UInt = 0
    private let name: String
    private let isBackground: Bool

    /// - Parameters:
    ///   - name: The name of the thread, also used in error messages.
    ///   - isBackground: Whether the work is long and not urgent. The thread then has a lower priority: it gets
    ///     all idle processor time, and about a tenth when there is none.
    public init(name: String, isBackground: Bool = false) {
        self.name = name
        self.isBackground = isBackground
        mutex = .allocate(capacity: 1)
        raft_mutex_init(mutex)
        condition = .allocate(capacity: 1)
        raft_condition_init(condition)
        let box = Unmanaged.passRetained(self)
        pthread_mutex_lock(mutex)
        var created: UInt = 0
        let failure = raft_thread_start(0, &created, box.toOpaque()) { argument in
            let loop = Unmanaged<ThreadLoop>.fromOpaque(argument!).takeRetainedValue()
            loop.run()
            return nil
        }
        precondition(failure == 0, "cannot start thread \(name): error \(failure)")
        thread = created
        pthread_mutex_unlock(mutex)
    }

    deinit {
        pthread_mutex_destroy(mutex)
        mutex.deallocate()
        raft_condition_destroy(condition)
        condition.deallocate()
    }

    public var now: Instant { Self.clock() }

    private static func clock() -> Duration { .nanoseconds(raft_clock()) }

    public func enqueue(_ job: consuming ExecutorJob) { post(job: job) }

    public func post(_ unit: any Activated) {
        pthread_mutex_lock(mutex)
        let isLate = hasEnded
        if !isLate { pending.append(unit) }
        let (wake, tell) = (isWaiting, isPolling)
        (isWaiting, isPolling) = (false, false)
        pthread_mutex_unlock(mutex)
        if tell { hasNews.store(true, ordering: .relaxed) }
        if wake { raft_condition_signal(condition) }
        if isLate { unit.loopEnded() }
    }

    public func after(_ delay: Duration, _ unit: any Activated) {
        pthread_mutex_lock(mutex)
        let isLate = hasEnded
        if !isLate {
            timerOrder += 1
            timers.insert(Timer(due: Self.clock() + delay.bounded, order: timerOrder, unit: unit))
        }
        let wake = isWaiting
        isWaiting = false
        pthread_mutex_unlock(mutex)
        if wake { raft_condition_signal(condition) }
        if isLate { unit.loopEnded() }
    }

    /// Ends the thread after its current work. Can be called from any thread, more than once.
    public func stop() {
        pthread_mutex_lock(mutex)
        isStopped = true
        pthread_mutex_unlock(mutex)
        raft_condition_signal(condition)
    }

    public func checkIsolated() {
        precondition(isOnThread, "not on the thread of loop \(name)")
    }

    public func isIsolatingCurrentContext() -> Bool? { isOnThread }

    private var isOnThread: Bool { raft_thread_id() == thread }

    /// Lowers the priority of the calling thread (nice value + 10). It still gets all idle processor time, and about a
    /// tenth when there is none. On macOS it gets the quality of service "utility" instead.
    package static func lowerPriorityOfThisThread() { raft_thread_lower_priority() }

    private func run() {
        raft_thread_name(name)
        if isBackground { Self.lowerPriorityOfThisThread() }
        pthread_mutex_lock(mutex)
        pthread_detach(pthread_self())  // No thread joins it, so its stack must be freed when it ends.
        var hasPolled = false
        while !isStopped {
            takeDueTimers()
            if pending.isEmpty, !hasPolled, !isBackground, spinner.shouldPoll() {
                poll()
                hasPolled = true
                continue
            }
            hasPolled = false
            if pending.isEmpty {
                isWaiting = true
                if let next = timers.min {
                    wait(for: next.due - Self.clock())
                } else {
                    raft_condition_wait(condition, mutex, -1)
                }
                isWaiting = false
                continue
            }
            swap(&pending, &running)
            pthread_mutex_unlock(mutex)
            for unit in running { unit.activate() }
            running.removeAll(keepingCapacity: true)
            pthread_mutex_lock(mutex)
        }
        // Outside the lock, because these calls may post new work.
        let dropped = (pending, timers)
        pending = []
        timers = Heap()
        hasEnded = true
        pthread_mutex_unlock(mutex)
        for unit in dropped.0 { unit.loopEnded() }
        for timer in dropped.1.unordered { timer.unit.loopEnded() }
    }

    /// Waits for work for a moment without sleeping. Called with the mutex locked.
    private func poll() {
        isPolling = true
        hasNews.store(false, ordering: .relaxed)
        pthread_mutex_unlock(mutex)
        let found = Spinner.poll(hasNews)
        pthread_mutex_lock(mutex)
        isPolling = false
        spinner.note(found: found)
    }

    /// Waits on the condition for at most `delay`. Its clock stops while the computer is suspended, but the loop's
    /// clock does not. So the wait is split into slices, and the loop's clock is checked after each.
    private func wait(for delay: Duration) {
        let slice = min(max(delay, .zero), .seconds(1))
        raft_condition_wait(condition, mutex, Int64(slice.attoseconds) / 1_000_000_000)
    }

    private func takeDueTimers() {
        guard !timers.isEmpty else { return }
        let now = Self.clock()
        while let first = timers.min, first.due <= now {
            pending.append(first.unit)
            timers.removeMin()
        }
    }
}
