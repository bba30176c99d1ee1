internal import RaftPlatform
internal import Synchronization

/// Runs tasks on a node's loop. Use it for callers that propose or read so often that waking a thread for each answer
/// would cost more than the answer.
///
///     Task(executorPreference: node.taskExecutor) { try await node.propose(command) }
///
/// The node cannot work while such a task runs, so the task must never block or compute for long.
///
/// Once the loop has ended, as those of a node or a host do when it stops, the tasks continue on the threads of the
/// default pool. A NIO event loop of your own may not report its end, so wait for the tasks before you shut it down.
///
/// An actor whose `unownedExecutor` is the loop is no substitute. In Swift 6.3 its continuations resume on the shared
/// pool first and then return to the actor, unless the task prefers an executor.
public final class LoopTaskExecutor: TaskExecutor {
    private let loop: any Loop

    /// - Parameter loop: The loop on which the tasks run.
    package init(_ loop: any Loop) { self.loop = loop }

    public func enqueue(_ job: consuming ExecutorJob) { loop.post(Step(job: UnownedJob(job), executor: self)) }

    private final class Step: Activated {
        private let job: UnownedJob
        private let executor: LoopTaskExecutor
        private let isMoved = Atomic(false)

        init(job: UnownedJob, executor: LoopTaskExecutor) {
            self.job = job
            self.executor = executor
        }

        // The step keeps the executor alive, because the task may hold the last reference to it.
        func activate() { job.runSynchronously(on: executor.asUnownedTaskExecutor()) }

        func loopEnded() {
            if isMoved.exchange(true, ordering: .relaxed) { return }
            raft_run_on_pool(Unmanaged.passRetained(self).toOpaque()) { context in
                context.map { Unmanaged<Step>.fromOpaque($0) }?.takeRetainedValue().activate()
            }
        }
    }
}
