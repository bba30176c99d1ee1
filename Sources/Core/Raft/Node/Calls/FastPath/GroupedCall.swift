internal import RaftPlatform
internal import Synchronization

/// A task that waits for consecutive commands of a ``CommandGroup``. It can fail by itself, at its deadline or when it is
/// cancelled; the group then goes on without it.
///
/// A task on the default pool first *parks*: it hops to this actor, which is its own executor. That hands us the task's
/// job, which ``AnsweredTasks`` runs once the answer is there. No state is isolated to the actor, so it does not matter
/// that the job runs elsewhere. A task that has been parked for long goes on to wait in the usual way, with a
/// continuation and a cancellation handler. See `docs/internals/decisions.md`.
actor GroupedCall: SerialExecutor {
    /// Stands for the call in ``Deadlines``.
    private final class Deadline: PendingCall, @unchecked Sendable {
        // @unchecked: only the thread that has claimed it uses `call`.
        var call: GroupedCall?
        override func failed(_ error: RaftError) { call.take()?.fail(error) }
    }

    private enum Phase: UInt8, AtomicRepresentable {
        case new, parked
        /// Has waited too long to be parked, or to stay parked.
        case late
        case waiting, ended
    }

    /// The number of commands.
    nonisolated let count: Int
    /// Continues the task; nil if it waits on a continuation.
    nonisolated let queue: Unmanaged<AnsweredTasks>?

    // The task sets these before anything else can end the call. Without a group, the call was refused.
    nonisolated(unsafe) var group: CommandGroup?
    // The position of the first command in the group.
    nonisolated(unsafe) var position = 0
    // Set if there is a timeout.
    private nonisolated(unsafe) var deadline: Deadline?

    private let isClaimed = Atomic(false)
    private let phase = Atomic(Phase.new)
    // Written by the thread that has claimed the call, before the phase is `ended`.
    private nonisolated(unsafe) var ownError: RaftError?
    // Written before the phase is `parked`.
    private nonisolated(unsafe) var job: UnownedJob?
    // Written before the phase is `waiting`.
    private nonisolated(unsafe) var continuation: UnsafeContinuation<Void, Never>?

    init(count: Int, queue: Unmanaged<AnsweredTasks>?) {
        self.count = count
        self.queue = queue
    }

    /// The answer to those of its commands that have no output, once the call has ended.
    nonisolated var error: RaftError {
        ownError ?? group?.error
            ?? RaftError(.invariantViolated, "bug: a call has ended without an answer", outcome: .unknown)
    }

    /// Returns a pending call whose failure ends this call.
    nonisolated func makeDeadline() -> PendingCall {
        let made = Deadline()
        made.call = self
        deadline = made
        return made
    }

    // MARK: Waiting

    nonisolated var hasEnded: Bool { phase.load(ordering: .acquiring) == .ended }

    /// Suspends until the call has ended. Call it once.
    @inline(__always)
    nonisolated func untilEnded() async {
        if queue != nil, phase.load(ordering: .relaxed) == .new { await park() }
        if !hasEnded { await wait() }
        if let deadline, deadline.claim() { deadline.call = nil }
    }

    private nonisolated func wait() async {
        await withTaskCancellationHandler {
            await withUnsafeContinuation { task in
                continuation = task
                var seen = phase.load(ordering: .acquiring)
                while seen != .ended {
                    if change(from: seen, to: .waiting) { return }
                    seen = phase.load(ordering: .acquiring)
                }
                task.resume()
            }
        } onCancel: {
            fail(RaftError(.cancelled, "the calling task was cancelled", outcome: .unknown))
        }
    }

    /// Not optimized, because the compiler removes a hop to a method that does not use its actor.
    @inline(never) @_optimize(none)
    private func park() {}

    nonisolated var unownedExecutor: UnownedSerialExecutor { UnownedSerialExecutor(ordinary: self) }

    nonisolated func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        self.job = job
        // Once it is parked, the task may continue and release this call at any time.
        if !change(from: .new, to: .parked) { queue?.takeUnretainedValue().add(job) }
    }

    /// Makes the task wait in the usual way. Returns its job if it is parked; the caller must run it.
    nonisolated func endParking() -> UnownedJob? {
        !change(from: .new, to: .late) && change(from: .parked, to: .late) ? job : nil
    }

    /// Begins to load the parked task into the processor's cache.
    nonisolated func prefetchTask() {
        guard phase.load(ordering: .acquiring) == .parked, let job else { return }
        // A job is the address of its task, and the first frames follow the task.
        raft_prefetch(unsafeBitCast(job, to: UnsafeRawPointer.self), 1024)
    }

    private nonisolated func change(from old: Phase, to new: Phase) -> Bool {
        phase.compareExchange(expected: old, desired: new, ordering: .acquiringAndReleasing).exchanged
    }

    // MARK: Ending

    /// Ends the call with an error, unless it has ended already.
    nonisolated func fail(_ error: RaftError) {
        guard claim() else { return }
        ownError = error
        group?.abandon(commandCount: count)
        if let job = end() { queue?.takeUnretainedValue().add(job) }
    }

    /// Ends the call with the group's answers, unless it has failed by itself.
    ///
    /// - Returns: The task's job if it is parked. The caller must run it.
    nonisolated func finish() -> UnownedJob? { claim() ? end() : nil }

    private nonisolated func claim() -> Bool { !isClaimed.exchange(true, ordering: .acquiringAndReleasing) }

    private nonisolated func end() -> UnownedJob? {
        switch phase.exchange(.ended, ordering: .acquiringAndReleasing) {
        case .parked: return job
        case .waiting: continuation?.resume()
        case .new, .late, .ended: break
        }
        return nil
    }
}
