public import Raft

extension ApplicationNode {
    /// Runs the effects that the application asks for, whenever this node leads. Call it on every member. Returns when the
    /// task is cancelled, its service group shuts down, or the node has stopped. Running attempts are then cancelled, and
    /// get five seconds to end.
    ///
    /// An effect runs only after its entry is committed, and at least once. It is tried again with the same id after an error,
    /// with pauses from 0.1 to 30 seconds, and by the next leader if its end was not yet in the log. Effects begin in the
    /// order in which they were requested, and one that fails does not hold up the others.
    ///
    /// - Parameters:
    ///   - maximumConcurrent: how many attempts may run at once. Repetitions get at most half of these slots.
    ///   - timeout: after this time an attempt is cancelled, as it is when the node no longer leads. It is then
    ///     repeated, however it ends. If it has not ended five seconds later, it loses its slot.
    ///   - perform: does the work. To give up on an effect, return without an error.
    /// - Throws: `RaftError.Code.invalidConfiguration` for a limit that is not above zero, or a second call at once.
    public func performEffects(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (Machine.Effect, EffectID) async throws -> Void
    ) async throws(RaftError) {
        try await performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout) { effect, id, _ in
            try await perform(effect, id)
        }
    }

    /// The same for a closure that also wants to know its attempt, for example to give up after ten.
    public func performEffects(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) async throws(RaftError) {
        guard maximumConcurrent > 0, timeout > .zero else {
            throw RaftError(
                .invalidConfiguration,
                "maximumConcurrent is \(maximumConcurrent) and timeout \(timeout); both must be above zero")
        }
        let (attempts, queue) = AsyncStream.makeStream(of: Attempt.self)
        let performer = EffectPerformer<Machine.Effect>(maximumConcurrent: maximumConcurrent, timeout: timeout) {
            effect, id, which, ended in
            let attempt = Attempt(term: which.term, run: { try await perform(effect, id, which) }, ended: ended)
            if case .terminated = queue.yield(attempt) { ended(CancellationError()) }
        }
        guard setPerformer(performer) else {
            throw RaftError(.invalidConfiguration, "performEffects is already running on this node; call it once")
        }
        defer { setPerformer(nil) }
        let (ends, end) = AsyncStream.makeStream(of: Void.self)
        // Not a child task: an attempt that ignores its cancellation would keep the program from ending.
        let worker = Task { [raft] in
            await withDiscardingTaskGroup { group in
                for await attempt in attempts { group.addTask { await attempt.make(on: raft, within: timeout) } }
            }
            end.finish()
        }
        try? await endingAtShutdown { [raft] in _ = try? await raft.until { _ in false } }
        queue.finish()
        worker.cancel()
        await wait(for: ends, atMost: DutyRules.grace)
    }
}

/// Waits for the end of a stream, also if the caller is cancelled and the node's loop has ended.
private func wait(for stream: AsyncStream<Void>, atMost limit: Duration) async {
    await Task {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { for await _ in stream {} }
            group.addTask { try? await Task.sleep(for: limit) }
            await group.next()
            group.cancelAll()
        }
    }.value
}

private struct Attempt: Sendable {
    let term: Term
    let run: @Sendable () async throws -> Void
    let ended: @Sendable ((any Error)?) -> Void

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
            group.addTask { _ = try? await node.until(within: timeout) { !$0.leads(in: term) } }
            await group.next()
            group.cancelAll()
        }
    }
}
