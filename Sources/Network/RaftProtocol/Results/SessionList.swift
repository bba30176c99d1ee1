public import Raft

/// The client sessions in the state of one node.
public struct SessionList: Hashable, Sendable {
    /// The sessions, sorted by id.
    public var sessions: [SessionSummary]
    /// The last log entry that the node has applied.
    public var applied: LogIndex
    /// The number of repeated commands that got the first reply again, since the node started.
    public var repeatedCount: Int
    /// The number of commands in sessions that were refused, since the node started.
    public var refusedCount: Int
    /// The number of sessions that expired or were ended to make room, since the node started.
    public var expiredCount: Int

    package init(
        sessions: [SessionSummary], applied: LogIndex, repeatedCount: Int, refusedCount: Int, expiredCount: Int
    ) {
        self.sessions = sessions
        self.applied = applied
        self.repeatedCount = repeatedCount
        self.refusedCount = refusedCount
        self.expiredCount = expiredCount
    }
}
