internal import DequeModule
package import Raft
internal import RaftPlatform
internal import Synchronization

/// A few threads for any number of loops. A loop whose work blocks holds up one thread, and no other loop.
///
/// One thread does all short work, because waking another one costs more. The next joins when work has waited, and either
/// a processor is left for it or the others are held. A thread cannot be taken from its work, so if all are held beyond a
/// deadline, the pool adds one for as long as that lasts.
package final class WorkerPool: Sendable {
    private struct State {
        var ready: Deque<(loop: PooledLoop, check: Int)> = []
        var threads, idle: [ThreadLoop]
        var isWatching = false
        var checkCount = 0
        var hasDeadline = false
        var isStopped = false
        /// How often a thread has become free.
        var turnCount = 0
        /// The same at the last check.
        var checkedTurnCount = 0
    }
    private static let patience = Duration.milliseconds(1)
    /// The time between checks while all processors have a thread that makes progress.
    private static let longPatience = Duration.milliseconds(5)
    private static let maximumThreadCount = 64

    private let threadCount: Int
    private let processorCount: Int
    private let deadline: Duration
    private let makeThread: @Sendable (_ number: Int) -> ThreadLoop
    fileprivate let timers: any Loop
    private let state: Locked<State>

    /// - Parameters:
    ///   - processorCount: how many threads may work at once, unless they are held.
    ///   - deadline: how long work waits while no thread becomes free.
    ///   - timers: keeps the time for the pool and its loops.
    package init(
        name: String, threadCount: Int, processorCount: Int = .max, isBackground: Bool = false,
        deadline: Duration = .seconds(1), timers: any Loop
    ) {
        self.processorCount = processorCount
        makeThread = { ThreadLoop(name: "\(name)-\($0)", isBackground: isBackground) }
        (self.threadCount, self.deadline, self.timers) = (threadCount, deadline, timers)
        let threads = (1...threadCount).map(makeThread)
        state = Locked(State(threads: threads, idle: threads))
    }

    package func makeLoop() -> any Loop { PooledLoop(self) }

    package func stop() {
        state.withLock { state in
            state.isStopped = true
            for thread in state.threads { thread.stop() }
        }
    }

    fileprivate func schedule(_ loop: PooledLoop) {
        let (thread, watches) = state.withLock { state -> (ThreadLoop?, Bool) in
            state.ready.append((loop, state.checkCount))
            if state.idle.count == state.threads.count { return (state.idle.removeLast(), false) }
            defer { state.isWatching = true }
            return (nil, !state.isWatching)
        }
        if let thread {
            // After the groups that are ready to run, so that the thread gets the work of all of them.
            if timers.isIsolatingCurrentContext() == true {
                timers.post(Block { [self] in begin(thread) })
            } else {
                begin(thread)
            }
        }
        if watches { watch(after: Self.patience) }
    }

    private func watch(after patience: Duration) {
        timers.after(
            patience,
            Block { [self] in
                let (thread, next) = state.withLock { state -> (ThreadLoop?, Duration?) in
                    state.checkCount += 1
                    state.isWatching = !state.ready.isEmpty && !state.idle.isEmpty
                    let isLate = state.ready.first.map { $0.check < state.checkCount - 1 } ?? false
                    let isHeld = state.checkedTurnCount == state.turnCount
                    state.checkedTurnCount = state.turnCount
                    let mayJoin = isHeld || state.threads.count - state.idle.count < processorCount
                    let next = mayJoin ? Self.patience : Self.longPatience
                    return (isLate && mayJoin ? state.idle.popLast() : nil, state.isWatching ? next : nil)
                }
                if let thread { begin(thread) }
                if let next { watch(after: next) } else { setDeadline() }
            })
    }

    private func setDeadline() {
        let turnCount = state.withLock { state -> Int? in
            guard !state.ready.isEmpty, !state.hasDeadline, !state.isStopped else { return nil }
            state.hasDeadline = true
            return state.turnCount
        }
        guard let turnCount else { return }
        timers.after(
            deadline,
            Block { [self] in
                let added = state.withLock { state -> ThreadLoop? in
                    state.hasDeadline = false
                    guard state.turnCount == turnCount, !state.isStopped, state.threads.count < Self.maximumThreadCount
                    else { return nil }
                    state.threads.append(makeThread(state.threads.count + 1))
                    return state.threads.last
                }
                if let added { begin(added) }
                setDeadline()
            })
    }

    private func begin(_ thread: ThreadLoop) {
        thread.post(
            Block { [self] in
                while let loop = next(for: thread) { run(loop) }
            })
    }

    /// A loop with further work keeps its thread unless others wait. Scheduling it again would set a timer in vain.
    private func run(_ loop: PooledLoop) {
        while loop.run() {
            let othersWait = state.withLock { !$0.ready.isEmpty }
            if othersWait { return schedule(loop) }
        }
    }

    private func next(for thread: ThreadLoop) -> PooledLoop? {
        state.withLock { state in
            state.turnCount += 1
            if let next = state.ready.popFirst() { return next.loop }
            if state.threads.count > threadCount, !state.idle.isEmpty {
                state.threads.removeAll { $0 === thread }
                thread.stop()
            } else {
                state.idle.append(thread)
            }
            return nil
        }
    }
}

private final class PooledLoop: Loop {
    private struct State {
        var work: [any Activated] = []
        var isScheduled = false
    }

    private let pool: WorkerPool
    private let state = Locked(State())
    /// The thread that runs this loop at the moment; 0 for none.
    private let thread = Atomic<UInt>(0)

    init(_ pool: WorkerPool) { self.pool = pool }

    var now: Instant { pool.timers.now }

    func post(_ unit: any Activated) {
        let wasScheduled = state.withLock { state in
            state.work.append(unit)
            defer { state.isScheduled = true }
            return state.isScheduled
        }
        if !wasScheduled { pool.schedule(self) }
    }

    /// Runs the work that waits, and returns whether more has arrived meanwhile.
    func run() -> Bool {
        let work = state.withLock { state in
            defer { state.work = [] }
            return state.work
        }
        thread.store(raft_thread_id(), ordering: .relaxed)
        for unit in work { unit.activate() }
        thread.store(0, ordering: .relaxed)
        return state.withLock { state in
            state.isScheduled = !state.work.isEmpty
            return state.isScheduled
        }
    }

    func after(_ delay: Duration, _ unit: any Activated) { pool.timers.after(delay, Block { [self] in post(unit) }) }

    func enqueue(_ job: consuming ExecutorJob) { post(job: job) }

    func checkIsolated() { precondition(isIsolatingCurrentContext() == true, "not on this loop of a host's pool") }
    func isIsolatingCurrentContext() -> Bool? { thread.load(ordering: .relaxed) == raft_thread_id() }
}
