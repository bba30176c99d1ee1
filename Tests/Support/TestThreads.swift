internal import Dispatch
internal import Foundation
internal import Raft

/// Threads outside Swift's concurrency pool, so that work on them does not queue behind all other tasks.
final class TestThreads: TaskExecutor {
    /// For tests that compute for a long time: one thread per processor. Their priority is normal, because with a low
    /// one they starve on a busy machine.
    static let heavy = TestThreads(count: ProcessInfo.processInfo.activeProcessorCount)
    /// For tests that wait for answers in real time. There are more threads than such tests at once, because some tests
    /// block their thread.
    static let live = TestThreads(count: 8)

    private let jobs = Locked<[UnownedJob]>([])
    /// Counts the jobs.
    private let waiting = DispatchSemaphore(value: 0)

    private init(count: Int) {
        for _ in 0..<count { Thread.detachNewThread { [self] in work() } }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        jobs.withLock { $0.append(job) }
        waiting.signal()
    }

    private func work() -> Never {
        while true {
            waiting.wait()
            jobs.withLock { $0.removeFirst() }.runSynchronously(on: asUnownedTaskExecutor())
        }
    }
}
