/// Decides when ``AnsweredTasks`` needs another runner, and how long new groups are held back. Times are in nanoseconds.
///
/// Tasks that only make their next call are fastest on one thread: a second one would wait for the same locks. Tasks
/// that do more get all threads of the pool. If a task stops the only runner unexpectedly, a check finds that.
struct RunnerRules {
    enum Action { case tellIdleRunner, startRunner, checkLater }

    /// Tasks that run longer than this on average are worth more threads.
    static let shortTask = 3_000
    /// How long a runner keeps its thread before other work of the pool gets a turn.
    static let slice = 1_000_000
    static let checkDelay = 500_000
    /// The excess from which tasks run in parallel.
    static let parallelExcess = 200_000
    /// The limit of the excess, which some thousand short tasks undo.
    static let maximumExcess = 10_000_000
    /// A smaller group costs the node more than its commands do.
    static let worthwhileCount = 32
    static let longestHold = 200_000

    /// Whether a runner is in the pool's queue, or polls.
    private(set) var hasIdleRunner = false
    /// The busy runners that have begun in this generation. A check that finds all of them stopped begins the next one.
    private var busyCount = 0
    private var generation = 0
    private var isCheckDue = false
    /// The latest time at which a runner was between two tasks.
    private var progressAt = 0
    /// By how much recent tasks together have run longer than short ones.
    private var excess = 0
    /// Since when groups are held back, and how many tasks have begun since.
    private var held: (since: Int, taskCount: Int)?

    private var isParallel: Bool { excess >= Self.parallelExcess }

    /// Reading the clock takes a twentieth of the time of a short task.
    var tasksPerClockReading: Int { excess == 0 ? 4 : 1 }

    // MARK: Runners

    /// Called whenever tasks are added or remain.
    mutating func tasksWait() -> Action? {
        if hasIdleRunner { return .tellIdleRunner }
        if busyCount == 0 || isParallel {
            hasIdleRunner = true
            return .startRunner
        }
        if isCheckDue { return nil }
        isCheckDue = true
        return .checkLater
    }

    /// The idle runner has got a thread, or has stopped polling. Returns its generation.
    mutating func runnerBegan(now: Int) -> Int {
        hasIdleRunner = false
        busyCount += 1
        progressAt = now
        return generation
    }

    /// Requires that there is no idle runner.
    mutating func runnerPolls(_ generation: Int) {
        runnerEnded(generation)
        hasIdleRunner = true
    }

    mutating func runnerEnded(_ generation: Int) {
        if generation == self.generation { busyCount -= 1 }
    }

    mutating func taskBegan() { held?.taskCount += 1 }

    /// Notes how long some tasks of one runner took.
    mutating func note(taskCount: Int, since: Int, now: Int) {
        excess = min(max(excess + now - since - taskCount * Self.shortTask, 0), Self.maximumExcess)
        progressAt = now
    }

    /// Called ``checkDelay`` after ``Action/checkLater``.
    mutating func check(hasTasks: Bool, now: Int) -> Action? {
        isCheckDue = false
        guard hasTasks else { return nil }
        if busyCount > 0, now - progressAt >= Self.parallelExcess {
            excess = min(max(excess, 2 * (now - progressAt)), Self.maximumExcess)
            generation += 1
            busyCount = 0
        }
        return tasksWait()
    }

    // MARK: Groups

    /// Whether a new group should wait for the commands of the tasks that are about to run.
    mutating func holdBack() -> Bool {
        // The check ends the wait if a task stops the runner.
        guard busyCount > 0, isCheckDue, !isParallel else { return false }
        if held == nil { held = (progressAt, 1) }
        return true
    }

    /// Whether the groups that are held back must go to their nodes now. At the latest they go when half of the tasks
    /// have run, so that the node works on those while the other half runs.
    mutating func takeFlush(waitingCount: Int) -> Bool {
        guard let (since, taskCount) = held,
            waitingCount == 0 || taskCount >= max(Self.worthwhileCount, waitingCount)
                || progressAt - since >= Self.longestHold
        else { return false }
        held = nil
        return true
    }
}
