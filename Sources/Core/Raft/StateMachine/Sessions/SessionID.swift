/// Identifies a client session: the index of the log entry that registered it (dissertation §6.3). Ids are never reused
/// in a cluster.
public struct SessionID: Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    package init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: SessionID, b: SessionID) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }
}

/// Identifies a command in a session. The cluster applies each command at most once, however often it is proposed.
package struct SessionRequest: Hashable, Sendable {
    package var session: SessionID
    /// The number of the command, starting at 1. Use each number for one command only, and the same number for every
    /// retry. Any number of commands can be in progress, and they can arrive in any order.
    package var sequence: UInt64
    /// The client no longer needs the reply to any command with a lower number. Those replies are dropped, and commands
    /// with such numbers are refused from then on. At most ``sequence``.
    package var lowestUnanswered: UInt64

    package init(session: SessionID, sequence: UInt64, lowestUnanswered: UInt64) {
        self.session = session
        self.sequence = sequence
        self.lowestUnanswered = lowestUnanswered
    }
}

/// A node's information about a session.
public struct SessionSummary: Hashable, Sendable {
    public var id: SessionID
    /// The last entry that referred to the session.
    public var lastActive: LogIndex
    /// The lowest number whose reply the client may still request.
    public var lowestUnanswered: UInt64
    /// The number of remembered commands.
    public var replyCount: Int
    /// The size of their replies, in bytes.
    public var replyBytes: Int

    package init(id: SessionID, lastActive: LogIndex, lowestUnanswered: UInt64, replyCount: Int, replyBytes: Int) {
        self.id = id
        self.lastActive = lastActive
        self.lowestUnanswered = lowestUnanswered
        self.replyCount = replyCount
        self.replyBytes = replyBytes
    }
}

/// The number of sessions on a node, and what happened to their commands since the node started.
public struct SessionCounts: Hashable, Sendable {
    public var sessions = 0
    public var replies = 0
    public var replyBytes = 0
    /// The idempotency keys of writes.
    public var keyCount = 0
    /// Their memory, with that of their replies.
    public var keyBytes = 0
    /// Retries that got the first reply and were not applied again.
    public var repeated = 0
    /// Commands that were not applied, because there is no such session, the reply was already acknowledged, or too
    /// many commands are unacknowledged.
    public var refused = 0
    /// Sessions that ended without a request of their client.
    public var expired = 0
    package init() {}
}

/// The numbers of a client's commands, for a session of your own. `RaftNode.write` needs none.
///
/// Keep the numbers in use within ``Configuration/maximumSessionReplies`` of the lowest unanswered one. Otherwise later
/// commands can fill the session, and the lowest is refused for good. Never use a number for two commands.
///
/// Call ``next()`` once for each command, and send the same request with every retry. Call ``answered(_:)`` when the
/// reply has arrived, or when nobody will ask for it again.
package struct SessionNumbers: Hashable, Sendable {
    package let session: SessionID
    private var last: UInt64 = 0
    private var open: Set<UInt64> = []
    /// The lowest number that is in use, or the next one.
    private var lowest: UInt64 = 1

    package init(_ session: SessionID) { self.session = session }

    /// The number of commands that are waiting for a reply.
    package var openCount: Int { open.count }
    /// The lowest number without a reply.
    package var lowestUnanswered: UInt64 { lowest }

    /// Returns the request for a new command.
    package mutating func next() -> SessionRequest {
        last += 1
        open.insert(last)
        return SessionRequest(session: session, sequence: last, lowestUnanswered: lowest)
    }

    /// Records that the reply has arrived or is no longer needed, so that the cluster can drop it.
    package mutating func answered(_ sequence: UInt64) {
        open.remove(sequence)
        while lowest <= last, !open.contains(lowest) { lowest += 1 }
    }
}
