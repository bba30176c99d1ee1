internal import DequeModule
internal import Raft

/// Runs a program's tasks on the loop of one simulated node, until its process ends.
///
/// A task that waits for something outside the simulation is resumed from another thread, which must not touch the
/// scheduler. So jobs are only collected here, and the thread of the test posts them.
final class TestExecutor: TaskExecutor {
    private struct State {
        var tasks: [Task<Void, Never>] = []
        var jobs: Deque<UnownedJob> = []
        var unpostedCount = 0
        var hasEnded = false
    }

    let node: NodeID
    private let loop: any Loop
    private let state = Locked(State())

    init(of node: NodeID, on loop: any Loop) {
        self.node = node
        self.loop = loop
    }

    func start(_ body: @escaping @Sendable () async -> Void) {
        let task = Task(executorPreference: self) { await body() }
        state.withLock { $0.tasks.append(task) }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let ready = UnownedJob(job)
        let isCollected = state.withLock { state in
            guard !state.hasEnded else { return false }
            state.jobs.append(ready)
            state.unpostedCount += 1
            return true
        }
        if !isCollected { globalConcurrentExecutor.enqueue(ready) }
    }

    func postReadyJobs() {
        let count = state.withLock { exchange(&$0.unpostedCount, with: 0) }
        for _ in 0..<count {
            loop.post(Block { [self] in state.withLock { $0.jobs.popFirst() }?.runSynchronously(on: executor) })
        }
    }

    /// Cancels the tasks and runs them to their end, because a suspended task cannot be dropped. One that still waits for
    /// something outside the simulation continues on the default pool.
    func end() {
        for task in state.withLock({ exchange(&$0.tasks, with: []) }) { task.cancel() }
        while let job = takeJobOrEnd() { job.runSynchronously(on: executor) }
    }

    private func takeJobOrEnd() -> UnownedJob? {
        state.withLock { state in
            state.hasEnded = state.jobs.isEmpty
            return state.jobs.popFirst()
        }
    }

    private var executor: UnownedTaskExecutor { asUnownedTaskExecutor() }
}
