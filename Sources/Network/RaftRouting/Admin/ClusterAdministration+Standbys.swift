public import Raft

extension ClusterAdministration {
    /// Sets whether a learner is a standby, which replaces a silent voter of its zone. Needs a certificate of role `admin`.
    public func setStandby(_ id: NodeID, _ isStandby: Bool = true, timeout: Duration? = nil)
        async throws(RaftClientError)
    {
        try await change(.standby(.mark(id, isStandby)), timeout: timeout)
    }

    /// Sets how long a voter must be silent before a standby replaces it: 1 second to 30 days. Needs role `admin`.
    public func setStandbyDelay(_ delay: Duration, timeout: Duration? = nil) async throws(RaftClientError) {
        try await change(.standby(.delay(delay)), timeout: timeout)
    }

    /// Forbids standbys to replace voters, or allows it again. Needs role `admin`.
    public func pauseStandbys(_ isPaused: Bool = true, timeout: Duration? = nil) async throws(RaftClientError) {
        try await change(.standby(.pause(isPaused)), timeout: timeout)
    }
}
