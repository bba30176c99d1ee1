public import Raft

extension RaftNode where Machine: ReplicatedApplication {
    /// Runs the effects that the application asks for, whenever this node leads. Call it on every member. Returns when the
    /// task is cancelled, its service group shuts down, or the node has stopped. Running attempts are then cancelled, and
    /// get five seconds to end.
    ///
    /// An effect runs only after its entry is committed, and at least once. It is tried again with the same id after an error,
    /// with pauses from 0.1 to 30 seconds, and by the next leader if its end was not yet in the log. Effects begin in the
    /// order in which they were requested, and one that fails does not delay the others.
    ///
    /// - Parameters:
    ///   - maximumConcurrent: how many attempts of each ``EffectLimits/queue`` may run at once. Repetitions get at most
    ///     half of these slots.
    ///   - timeout: after this time an attempt is cancelled, as it is when the node no longer leads. It is then
    ///     repeated, however it ends. If it has not ended five seconds later, it loses its slot.
    ///     An effect with three such attempts is not retried until one of them ends.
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
        let runner = try EffectRunner(maximumConcurrent: maximumConcurrent, timeout: timeout)
        let engine = applicationEngine
        guard engine.setPerformer(runner.performer(on: engine.raft, perform)) else {
            throw RaftError(.invalidConfiguration, "performEffects is already running on this node; call it once")
        }
        await runner.run {
            try? await endingAtShutdown { _ = try? await self.until { _ in false } }
            engine.setPerformer(nil)
        }
    }
}
