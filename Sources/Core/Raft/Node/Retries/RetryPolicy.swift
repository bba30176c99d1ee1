/// Decides whether a node repeats a call of its own program. Pure.
enum RetryPolicy {
    /// Whether another attempt at a write may succeed where this one has failed. The caller must also know that another
    /// attempt is safe.
    static func isTemporary(forWrite error: RaftError) -> Bool {
        switch error.code {
        // The last three can come from a leader that is ending, or whose clock has reached the deadline first.
        case .notLeader, .overloaded, .unavailable, .outcomeUnknown, .stopped, .storage, .deadlineExceeded:
            !error.isHeld
        // A leader with a full disk hands over.
        case .outOfSpace: !error.isQuorumFull
        default: false
        }
    }

    /// Whether another attempt at a read may succeed where this one has failed.
    static func isTemporary(forRead error: RaftError) -> Bool {
        switch error.code {
        case .notLeader, .tooStale, .overloaded, .unavailable: true
        default: false
        }
    }
}

/// The pause that all refused calls of one kind share. It is short at first, because most handovers are, and doubles while
/// the refusals go on. Pure.
struct RetryPause {
    static let shortest = Duration.milliseconds(1)
    static let longest = Duration.milliseconds(50)

    private(set) var isRunning = false
    private var length = Duration.zero
    private var endedAt: Instant?

    /// Returns the length of the pause; nil if one is running already.
    mutating func begin(now: Instant) -> Duration? {
        guard !isRunning else { return nil }
        isRunning = true
        let goesOn = endedAt.map { now - $0 <= Self.longest } ?? false
        length = goesOn ? min(length * 2, Self.longest) : Self.shortest
        return length
    }

    mutating func end(now: Instant) {
        isRunning = false
        endedAt = now
    }
}

extension NodeStatus {
    /// Why no call that needs a leader can succeed here at the moment; nil if one may.
    var obstacle: RaftError? {
        if isRemoved { return RaftError(removed: id) }
        guard leader == nil else { return nil }
        return RaftError(.notLeader, "node \(id) knows no leader\(noLeaderReason.map { ": \($0)" } ?? "")")
    }
}
