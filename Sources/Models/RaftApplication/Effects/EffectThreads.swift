internal import DequeModule
internal import Dispatch
internal import Raft

/// Runs the effects of one queue. Swift's tasks share a few threads, so effects that block those would stop all others.
final class EffectThreads: TaskExecutor {
    private let maximumCount: Int
    private let state = Locked((jobs: Deque<UnownedJob>(), threadCount: 0))

    init(maximumCount: Int) { self.maximumCount = maximumCount }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // Swift does not retain an executor during this call. Once the lock is released, another thread can finish the
        // task and free this object, so nothing may follow the lock.
        state.withLock { state in
            state.jobs.append(job)
            guard state.threadCount < maximumCount else { return }
            state.threadCount += 1
            // A serial queue gets a thread even if all processors are busy.
            DispatchQueue(label: "raft-effects").async { [self] in
                while let job = next() { job.runSynchronously(on: asUnownedTaskExecutor()) }
            }
        }
    }

    private func next() -> UnownedJob? {
        state.withLock { state in
            if state.jobs.isEmpty { state.threadCount -= 1 }
            return state.jobs.popFirst()
        }
    }
}

/// The ``EffectThreads`` of the queues that have running effects.
final class EffectThreadTable: Sendable {
    private let makeThreads: @Sendable () -> any TaskExecutor
    private let queues = Locked<[String: (threads: any TaskExecutor, userCount: Int)]>([:])

    init(makeThreads: @escaping @Sendable () -> any TaskExecutor) { self.makeThreads = makeThreads }

    func run(in queue: String, _ body: @escaping @Sendable () async throws -> Void) async throws {
        let threads = queues.withLock { queues in
            let (threads, count) = queues[queue] ?? (makeThreads(), 0)
            queues[queue] = (threads, count + 1)
            return threads
        }
        defer {
            queues.withLock { queues in
                queues[queue]?.userCount -= 1
                if queues[queue]?.userCount == 0 { queues[queue] = nil }
            }
        }
        try await withThrowingTaskGroup { group in
            group.addTask(executorPreference: threads) { try await body() }
            try await group.waitForAll()
        }
    }
}
