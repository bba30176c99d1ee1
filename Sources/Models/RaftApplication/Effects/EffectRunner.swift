package import Raft

/// Runs the attempts of effects as tasks, for one node or for all replicas of a host.
package struct EffectRunner: Sendable {
    private let maximumConcurrent: Int
    private let timeout: Duration
    private let threads: EffectThreadTable
    private let executor: (any TaskExecutor)?
    private let sleep: @Sendable (Duration) async throws -> Void
    private let queue = AsyncStream.makeStream(of: (@Sendable () async -> Void).self)

    /// - Parameters:
    ///   - maximumConcurrent: for each node.
    ///   - executor: runs all tasks and effects, as in the simulator; nil to give each queue threads of its own.
    package init(
        maximumConcurrent: Int, timeout: Duration, executor: (any TaskExecutor)? = nil,
        sleep: @escaping @Sendable (Duration) async throws -> Void = { try await Task.sleep(for: $0) }
    ) throws(RaftError) {
        guard maximumConcurrent > 0, timeout > .zero else {
            throw RaftError(
                .invalidConfiguration,
                "maximumConcurrent is \(maximumConcurrent) and timeout \(timeout); both must be above zero")
        }
        (self.maximumConcurrent, self.timeout) = (maximumConcurrent, timeout)
        self.executor = executor
        self.sleep = sleep
        threads = EffectThreadTable { executor ?? EffectThreads(maximumCount: min(maximumConcurrent, 16)) }
    }

    package func performer<Machine: ReplicatedApplication>(
        on node: RaftNode<HostedApplication<Machine>>,
        _ perform: @escaping @Sendable (Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) -> EffectPerformer<Machine.Effect> {
        EffectPerformer(maximumConcurrent: maximumConcurrent, timeout: timeout) {
            [weak node] effect, id, which, ended in
            guard let node else { return ended(CancellationError()) }
            let subject: @Sendable () -> TrapSubject = { TrapSubject(effect: effect, id, of: Machine.self) }
            let run: @Sendable () async throws -> Void = { [traps = node.traps] in
                try await threads.run(in: which.queue) {
                    guard let traps else {
                        return try await ExcusedFailure.marking { try await perform(effect, id, which) }
                    }
                    try await traps.runTask(subject) {
                        do { try await ExcusedFailure.marking { try await perform(effect, id, which) } } catch {
                            // The kinds of the library's own errors decide whether the attempt counts.
                            if error is CancellationError || error is any CallFailure || error is ExcusedFailure {
                                throw error
                            }
                            throw DescribedError(description: "\(error)")
                        }
                    }
                }
            }
            var attempt = Attempt(term: which.term, run: run, ended: ended)
            if let cause = which.cause, let tracer = node.settings.tracer {
                let name = Machine.actorHooks.map { "\($0.effect(effect).kind) effect" } ?? "effect"
                attempt = attempt.traced(by: tracer, as: name, under: cause, on: node.settings.id)
            }
            let result = queue.continuation.yield { [attempt] in await attempt.make(on: node, within: timeout) }
            if case .terminated = result { attempt.ended(CancellationError()) }
        }
    }

    /// Runs attempts until `body` returns. Then it cancels them, and gives them a moment to end. Call it once.
    ///
    /// `body` must end by taking the performers from their nodes. Otherwise a leader would count the cancelled attempts and
    /// the refused ones, and give up effects because the program stops.
    package func run(during body: () async -> Void) async {
        let (ends, end) = AsyncStream.makeStream(of: Void.self)
        // Not a child task: an attempt that ignores its cancellation would keep the program from ending.
        let worker = Task(executorPreference: executor) {
            await withDiscardingTaskGroup { group in
                for await attempt in queue.stream { group.addTask { await attempt() } }
            }
            end.finish()
        }
        await body()
        queue.continuation.finish()
        worker.cancel()
        await wait(for: ends, atMost: SchedulerRules.grace)
    }

    /// Waits for the end of a stream, also if the caller is cancelled and the node's loop has ended.
    private func wait(for stream: AsyncStream<Void>, atMost limit: Duration) async {
        await Task(executorPreference: executor) {
            await withTaskGroup(of: Void.self) { group in
                group.addTask { for await _ in stream {} }
                group.addTask { try? await sleep(limit) }
                await group.next()
                group.cancelAll()
            }
        }.value
    }
}

/// The description of a program's error is its code, too, so it is taken where a trap has a name.
private struct DescribedError: Error, CustomStringConvertible {
    let description: String
}

private struct Attempt: Sendable {
    let term: Term
    let run: @Sendable () async throws -> Void
    let ended: @Sendable ((any Error)?) -> Void

    func traced(by tracer: any NodeTracer, as name: String, under cause: TraceContext, on node: NodeID) -> Attempt {
        let span = tracer.beginSpan(name, under: cause, on: node)
        return Attempt(term: term) {
            try await tracer.withCurrentSpan(span?.context ?? cause, run)
        } ended: { error in
            span?.end(failure: error.map { "\($0)" })
            ended(error)
        }
    }

    func make(on node: RaftNode<some StateMachine>, within timeout: Duration) async {
        await withTaskGroup { group in
            group.addTask {
                do {
                    try Task.checkCancellation()
                    try await run()
                    // A stream, for one, ends without an error when its task is cancelled.
                    try Task.checkCancellation()
                    ended(nil)
                } catch is CancellationError where Task.isCancelled {
                    ended(RaftError(.cancelled, "the attempt was cancelled; its timeout is \(timeout)"))
                } catch {
                    ended(error)
                }
            }
            group.addTask { _ = try? await node.until(within: timeout, endsAtShutdown: false) { !$0.leads(in: term) } }
            await group.next()
            group.cancelAll()
        }
    }
}
