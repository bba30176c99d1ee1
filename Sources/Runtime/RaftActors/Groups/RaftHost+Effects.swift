extension RaftHost where Machine: ReplicatedApplication {
    var applications: HostApplications<Machine> {
        attachment.withLock { kept in
            if let applications = kept as? HostApplications<Machine> { return applications }
            // Every node of an application has this engine.
            let applications = HostApplications(replicas as! LocalReplicas<ApplicationEngine<Machine>>)
            kept = applications
            return applications
        }
    }

    /// Runs the effects of every group that this host leads, as `RaftNode.performEffects` does for one. Call it on
    /// every host, instead of that method. Returns when the task is cancelled or the host stops.
    ///
    /// - Parameters:
    ///   - maximumConcurrent: how many attempts of each queue in each group may run at once.
    ///   - timeout: after this time an attempt is cancelled, and then repeated.
    ///   - perform: does the work.
    /// - Throws: `RaftError.Code.invalidConfiguration` for a limit that is not above zero, or a second call at once.
    public func performEffects(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (_ group: String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) async throws(RaftError) {
        try await performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout, refusal: { _ in nil }, perform)
    }

    /// - Parameter refusal: why an effect has to wait until ``HostApplications/resumeEffects()``. Waiting uses up no attempts.
    func performEffects(
        maximumConcurrent: Int, timeout: Duration, refusal: @escaping @Sendable (Machine.Effect) -> RaftError?,
        _ perform: @escaping @Sendable (_ group: String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) async throws(RaftError) {
        let router = client.client
        let runner = try EffectRunner(maximumConcurrent: maximumConcurrent, timeout: timeout, executor: router.executor)
        {
            [clock = router.clock] in try await clock.waitOut($0)
        }
        guard applications.set(.init(runner: runner, refusal: refusal, perform: perform)) else {
            throw RaftError(.invalidConfiguration, "performEffects is already running on this host; call it once")
        }
        await runner.run {
            try? await wait { _ in }
            applications.endEffects()
        }
    }
}
