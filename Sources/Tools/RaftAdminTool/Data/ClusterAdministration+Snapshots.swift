extension ClusterAdministration {
    /// Builds a snapshot at a node. Waits for one that has just started and catches up, for half of the time.
    ///
    /// - Parameter timeout: how long the node may go without progress. It limits the whole call if the command has a budget,
    ///   or if the node is too old to report its progress.
    func triggerSnapshot(
        onceServing node: String, mustBeComplete: Bool = false, timeout: Duration
    ) async throws -> SnapshotSummary {
        let begin = ContinuousClock.now
        var patience: Duration { timeout / 2 - (.now - begin) }
        var seen = try? await status(of: node, timeout: patience)
        while seen?.unavailableReason != nil, patience > .zero, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(50))
            seen = (try? await status(of: node, timeout: patience)) ?? seen
        }
        let rest = timeout / 2 + max(patience, .zero)
        var request = TriggerSnapshotRequest(mustBeComplete: mustBeComplete)
        guard budget == nil, seen?.snapshotProgress != nil else {
            return try await triggerSnapshot(request, of: node, timeout: rest)
        }
        request.confirmationTimeout = max(rest / 2, .milliseconds(1))
        return try await withThrowingTaskGroup(of: SnapshotSummary?.self) { [request] group in
            defer { group.cancelAll() }
            group.addTask { try await triggerSnapshot(request, of: node, timeout: .seconds(7 * 86_400)) }
            group.addTask {
                try await clock.waitUntilUnchanged(for: timeout) {
                    try? await status(of: node, timeout: timeout).snapshotProgress
                }
                return nil
            }
            guard case let built?? = try await group.next() else {
                throw RaftClientError(.unavailable, "\(node) has reported no progress for \(timeout.formatted)")
            }
            return built
        }
    }
}

extension ClientClock {
    /// Returns once `measure` has had no new value for `time`. Nil, for a measurement that failed, is no new value.
    func waitUntilUnchanged(for time: Duration, _ measure: () async -> UInt64?) async throws {
        var last = await measure()
        var changedAt = now
        while now - changedAt < time {
            try await pause(min(time / 4, .seconds(1)))
            guard let value = await measure(), value != last else { continue }
            last = value
            changedAt = now
        }
    }
}
