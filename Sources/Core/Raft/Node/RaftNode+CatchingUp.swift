extension RaftNode {
    /// Only near members go without commit notices, so a leader that runs answers much sooner.
    private static var maximumCatchUpTime: Duration { .milliseconds(250) }

    /// Calls `body` once this node has applied the entries that it has now, or after a short time, on any thread.
    ///
    /// After a ``NoticeWaiver``, a snapshot at a follower would otherwise lack the writes of the last heartbeat interval.
    package func afterCatchingUp(_ body: @escaping @Sendable () -> Void) {
        let awaited = withStatus { status -> LogIndex? in
            let isFollowing = (status.role == .follower || status.role == .learner) && status.leader != nil
            guard isFollowing, status.logShortage == nil, status.lastApplied < status.last.index else { return nil }
            return status.last.index
        }
        guard settings.environment.knowsAllWaiters, let awaited else { return body() }
        readState(.atLeast(awaited), timeout: Self.maximumCatchUpTime, { _ in body() }, failure: { _ in body() })
    }
}
