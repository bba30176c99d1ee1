internal import RaftClient

extension KeyValueClient {
    /// Builds a snapshot at a node. Waits for one that has just started and catches up, for half of the time.
    func triggerSnapshot(onceServing node: String, timeout: Duration) async throws(RaftClientError) -> SnapshotSummary {
        let begin = ContinuousClock.now
        var patience: Duration { timeout / 2 - (.now - begin) }
        while patience > .zero, !Task.isCancelled,
            (try? await status(of: node, timeout: patience))?.unavailableReason != nil
        {
            try? await Task.sleep(for: .milliseconds(50))
        }
        return try await triggerSnapshot(of: node, timeout: timeout / 2 + max(patience, .zero))
    }
}
