internal import DequeModule
internal import RaftPlatform
internal import Synchronization

/// Continues the tasks whose calls have been answered, many in a row, on the threads of Swift's default pool.
///
/// A continuation would put each task into the pool's queue, which costs more than a write in memory. Here a *runner* in
/// that queue takes tasks until none is left. ``RunnerRules`` decides how many runners there are. See
/// `docs/internals/decisions.md`.
final class AnsweredTasks: Sendable {
    private enum Waiting {
        /// The queue owns this reference. The runner ends the call, so that the node's thread need not touch it.
        case call(Unmanaged<GroupedCall>)
        case job(UnownedJob)

        /// Ends the call. Returns nil if its task is not parked.
        func takeJob() -> UnownedJob? {
            switch self {
            case .call(let call): call.takeRetainedValue().finish()
            case .job(let job): job
            }
        }
    }

    private struct Runner {
        /// Its latest reading of the clock, and the number of tasks that it has run since.
        var now: Int
        var taskCount = 0
        var generation = 0
        private let end: Int

        init(now: Int) { (self.now, end) = (now, now + RunnerRules.slice) }

        var hasTime: Bool { now < end }
    }

    private struct State {
        var waiting: Deque<Waiting> = []
        /// The groups that may have parked tasks, oldest first.
        var groups: Deque<(group: CommandGroup, mailbox: MessageQueue<Message>)> = []
        /// How many of them were there at the last sweep.
        var oldCount = 0
        /// Mailboxes that hold a group back, so that the next tasks can join it.
        var unflushed: [MessageQueue<Message>] = []
        var rules = RunnerRules()
        var spinner = Spinner()
    }

    // Not counted, because they live as long as the process, and all threads would write to one count.
    private static let high = Unmanaged.passRetained(AnsweredTasks(RAFT_POOL_HIGH))
    private static let medium = Unmanaged.passRetained(AnsweredTasks(RAFT_POOL_MEDIUM))
    private static let low = Unmanaged.passRetained(AnsweredTasks(RAFT_POOL_LOW))

    /// A task that runs "on" this executor is on the default pool, and need not hop there. Two zero words are its
    /// representation in Swift's ABI; the standard library has no public name for it.
    private static var defaultPool: UnownedSerialExecutor { unsafeBitCast((0, 0), to: UnownedSerialExecutor.self) }

    /// A parked task does not notice that it is cancelled. It stays parked for at most two of these intervals.
    private static let sweepNanoseconds = 10_000_000

    private let state = Locked(State())
    /// Tells a polling runner that there are tasks.
    private let hasNews = Atomic(false)
    /// Changed only under the lock, and read by each call without it.
    private let isSweepDue = Atomic(false)
    /// The time of the last call that has found no sweep due.
    private let calledAt = Atomic(0)
    private let priority: raft_pool_priority

    init(_ priority: raft_pool_priority) { self.priority = priority }

    private static func of(_ context: UnsafeMutableRawPointer?) -> AnsweredTasks? {
        context.map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
    }

    /// Calls `work` on the pool, with this queue as its context.
    private func schedule(after nanoseconds: Int, _ work: @convention(c) (UnsafeMutableRawPointer?) -> Void) {
        raft_run_on_pool(priority, nanoseconds, Unmanaged.passUnretained(self).toOpaque(), work)
    }

    /// The queue at which the current task parks for its next call. Nil if it waits on a continuation.
    static func forNextCall() -> Unmanaged<AnsweredTasks>? {
        guard let queue = ofCurrentTask else { return nil }
        return queue.withObject { $0.parksCall(at: monotonicNanoseconds()) } ? queue : nil
    }

    /// Nil if the task prefers another executor, is cancelled, or has an unusual priority.
    private static var ofCurrentTask: Unmanaged<AnsweredTasks>? {
        let priority = withUnsafeCurrentTask { task -> UInt8 in
            guard let task, task.unownedTaskExecutor == nil, !task.isCancelled else { return 0 }
            return task.priority.rawValue
        }
        switch priority {
        case TaskPriority.medium.rawValue: return medium
        case TaskPriority.high.rawValue: return high
        case TaskPriority.low.rawValue: return low
        default: return nil
        }
    }

    // MARK: Parking

    /// A parked task needs the timer of a sweep, which costs more than one continuation. So a call parks only if it follows
    /// another one closely enough to share that timer.
    func parksCall(at time: @autoclosure () -> Int) -> Bool {
        if isSweepDue.load(ordering: .relaxed) { return true }
        let now = time()
        return now - calledAt.exchange(now, ordering: .relaxed) < Self.sweepNanoseconds
    }

    /// Looks after a new group, which its mailbox holds back.
    func adopt(_ group: CommandGroup, in mailbox: MessageQueue<Message>) {
        state.lock()
        // Groups usually finish in order. They are released outside the lock, because they hold outputs.
        var finished: [CommandGroup] = []
        while state.value.groups.first?.group.isFinished == true {
            finished.append(state.value.groups.removeFirst().group)
        }
        state.value.groups.append((group, mailbox))
        let needsSweep = !isSweepDue.exchange(true, ordering: .relaxed)
        state.value.oldCount = needsSweep ? 1 : max(state.value.oldCount - finished.count, 0)
        let waits = !state.value.waiting.isEmpty && state.value.rules.holdBack()
        if waits, state.value.unflushed.last !== mailbox { state.value.unflushed.append(mailbox) }
        state.unlock()
        if !waits { mailbox.flush() }
        if needsSweep { sweepLater() }
        withExtendedLifetime(finished) {}
    }

    private func sweepLater() {
        schedule(after: Self.sweepNanoseconds) { AnsweredTasks.of($0)?.sweep() }
    }

    private func sweep() {
        let (old, isDone) = state.withLock { state in
            let old = Array(state.groups.prefix(state.oldCount))
            state.groups.removeFirst(old.count)
            state.oldCount = state.groups.count
            isSweepDue.store(!state.groups.isEmpty, ordering: .relaxed)
            return (old, state.groups.isEmpty)
        }
        for (group, mailbox) in old where !group.isFinished {
            mailbox.closeGroups()
            add { $0.append(contentsOf: group.endParking().lazy.map(Waiting.job)) }
        }
        if !isDone { sweepLater() }
    }

    // MARK: Running

    /// Called with the lock held, which it releases meanwhile.
    private func flush() {
        var mailboxes: [MessageQueue<Message>] = []
        swap(&mailboxes, &state.value.unflushed)
        state.unlock()
        for mailbox in mailboxes { mailbox.flush() }
        mailboxes = []
        state.lock()
    }

    /// Ends these calls and continues their tasks. Takes over the references.
    func add(_ calls: some Sequence<Unmanaged<GroupedCall>>) {
        add { waiting in
            for call in calls { waiting.append(.call(call)) }
        }
    }

    func add(_ job: UnownedJob) { add { $0.append(.job(job)) } }

    private func add(_ append: (inout Deque<Waiting>) -> Void) {
        let action = state.withLock { state in
            append(&state.waiting)
            return state.waiting.isEmpty ? nil : state.rules.tasksWait()
        }
        perform(action)
    }

    private func perform(_ action: RunnerRules.Action?) {
        switch action {
        case nil: break
        case .tellIdleRunner: hasNews.store(true, ordering: .relaxed)
        case .startRunner: schedule(after: 0) { AnsweredTasks.of($0)?.run() }
        case .checkLater: schedule(after: RunnerRules.checkDelay) { AnsweredTasks.of($0)?.check() }
        }
    }

    private func check() {
        state.lock()
        while state.value.rules.takeFlush(waitingCount: 0) { flush() }
        let action = state.value.rules.check(hasTasks: !state.value.waiting.isEmpty, now: monotonicNanoseconds())
        state.unlock()
        perform(action)
    }

    private func run() {
        var runner = Runner(now: monotonicNanoseconds())
        state.lock()
        runner.generation = state.value.rules.runnerBegan(now: runner.now)
        while runner.hasTime, let next = state.value.waiting.popFirst() ?? poll(&runner) {
            state.value.rules.taskBegan()
            let action = state.value.waiting.isEmpty ? nil : state.value.rules.tasksWait()
            prefetch()
            let interval = state.value.waiting.isEmpty ? 1 : state.value.rules.tasksPerClockReading
            state.unlock()
            if action != nil { perform(action) }
            next.takeJob()?.runSynchronously(on: Self.defaultPool)
            runner.taskCount += 1
            let now = runner.taskCount >= interval ? monotonicNanoseconds() : nil
            state.lock()
            if let now {
                state.value.rules.note(taskCount: runner.taskCount, since: runner.now, now: now)
                (runner.now, runner.taskCount) = (now, 0)
            }
            if state.value.rules.takeFlush(waitingCount: runner.hasTime ? state.value.waiting.count : 0) { flush() }
        }
        state.value.rules.runnerEnded(runner.generation)
        let action = state.value.waiting.isEmpty ? nil : state.value.rules.tasksWait()
        state.unlock()
        perform(action)
    }

    /// Thousands of tasks do not fit into the processor's cache, so the next ones are loaded ahead. Called with the lock
    /// held.
    private func prefetch() {
        guard state.value.waiting.count > 256 else { return }
        if case .call(let call) = state.value.waiting[1] { raft_prefetch(call.toOpaque(), 128) }
        if case .call(let call) = state.value.waiting[0] { call.withObject { $0.prefetchTask() } }
    }

    /// Waits for a task for a moment without sleeping. Called with the lock held, which it releases meanwhile.
    private func poll(_ runner: inout Runner) -> Waiting? {
        guard !state.value.rules.hasIdleRunner, state.value.spinner.shouldPoll() else { return nil }
        state.value.rules.runnerPolls(runner.generation)
        hasNews.store(false, ordering: .relaxed)
        state.unlock()
        let found = Spinner.poll(hasNews)
        (runner.now, runner.taskCount) = (monotonicNanoseconds(), 0)
        state.lock()
        state.value.spinner.note(found: found)
        runner.generation = state.value.rules.runnerBegan(now: runner.now)
        return state.value.waiting.popFirst()
    }
}
