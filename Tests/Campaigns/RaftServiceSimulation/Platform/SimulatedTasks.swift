internal import DequeModule

/// Runs the tasks of one simulated process, and is their clock.
///
/// A suspended task cannot be dropped, and would keep its whole process in memory. So ``end()`` cancels the tasks, ends all
/// their waits, and runs them to their end.
final class SimulatedTasks: TaskExecutor, ClientClock, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let lifetime: ProcessLifetime
    private let loop: any Loop
    private let scheduler: Scheduler
    private var random: RandomSource
    private var jobs: Deque<UnownedJob> = []
    private var tasks: [Int: Task<Void, Never>] = [:]
    /// What ends each wait without a result.
    private var waits: [Int: () -> Void] = [:]
    private var lastNumber = 0

    init(of lifetime: ProcessLifetime, on loop: any Loop, in world: ServiceWorld) {
        self.lifetime = lifetime
        self.loop = loop
        scheduler = world.scheduler
        random = RandomSource(seed: world.random.next())
    }

    var runtime: ClientRuntime {
        var runtime = ClientRuntime()
        runtime.clock = self
        runtime.executor = self
        runtime.random = { [self] in Double(randomNumber() >> 11) / Double(1 << 53) }
        return runtime
    }

    @Sendable func randomNumber() -> UInt64 { random.next() }

    private func nextNumber() -> Int {
        lastNumber += 1
        return lastNumber
    }

    // MARK: Tasks

    func start(_ body: @escaping @Sendable () async -> Void) {
        let number = nextNumber()
        tasks[number] = Task(executorPreference: self) { [self] in
            await body()
            tasks[number] = nil
        }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        jobs.append(UnownedJob(job))
        loop.post(Block { [self] in runNext() })
    }

    private func runNext() {
        guard let job = jobs.popFirst() else { return }
        job.runSynchronously(on: asUnownedTaskExecutor())
    }

    /// Call it outside these tasks.
    func end() {
        lifetime.isAlive = false
        for task in tasks.valuesByKey { task.cancel() }
        for giveUp in waits.valuesByKey { giveUp() }
        while !jobs.isEmpty { runNext() }
    }

    // MARK: Waiting

    /// Waits for the first call of the callback. Nil if the process ends first, or a cancellation that it heeds.
    func wait<Value: Sendable>(isCancellable: Bool, for begin: (@escaping @Sendable (Value) -> Void) -> Void) async
        -> Value?
    {
        guard lifetime.isAlive, !(isCancellable && Task.isCancelled) else { return nil }
        let number = nextNumber()
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { (task: UnsafeContinuation<Value?, Never>) in
                let finish = { @Sendable [self] (value: Value?) in
                    if waits.removeValue(forKey: number) != nil { task.resume(returning: value) }
                }
                waits[number] = { finish(nil) }
                begin(finish)
            }
        } onCancel: {
            if isCancellable, let giveUp = waits[number] { giveUp() }
        }
    }

    func later(_ nanoseconds: Int64, _ body: @escaping () -> Void) {
        scheduler.schedule(after: nanoseconds, lifetime: lifetime, body)
    }

    var now: Duration { scheduler.now }

    func pause(_ duration: Duration) async throws {
        // Rounded up, so that no pause ends before its deadline.
        let hasPassed = await wait(isCancellable: true) { done in later(duration.nanoseconds + 1) { done(true) } }
        if hasPassed == nil { throw CancellationError() }
    }

    func waitOut(_ duration: Duration) async throws { try await pause(duration) }
}
