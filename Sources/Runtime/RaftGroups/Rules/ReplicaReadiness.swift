internal import Raft

/// Decides whether a replica holds its data and its vote, so that its group can do without another host.
struct ReplicaReadiness {
    /// Why this host does not count for a group.
    enum Lack: Equatable, CustomStringConvertible {
        /// A read at the replica finds out when it has caught up.
        case catchingUp
        case other(String)

        var description: String {
            switch self {
            case .catchingUp: "its replica is catching up"
            case .other(let text): text
            }
        }
    }

    /// Whether the replica is still being added to its group.
    enum Arrival {
        case complete
        /// It is a learner that the planner will promote.
        case learning
        /// It is the target of a move.
        case moving(isSourceRunning: Bool)
    }

    /// Whether it is known to have caught up, since it started or last had no leader.
    var isCaughtUp = false
    /// When it last lacked nothing, or was founded; nil if neither has happened in this run.
    private(set) var soundAt: Instant?

    mutating func noteSound(at now: Instant) {
        soundAt = now
        isCaughtUp = true
    }

    /// Takes what a scan has seen, and returns why the replica does not count; nil if it does.
    ///
    /// - Parameters:
    ///   - hasReceivedSnapshot: reset once it is taken into account.
    ///   - grace: how long a sound replica may be without a leader.
    ///   - hasFailed: whether it could not start, or has stopped. That is costly to find out, and rarely needed.
    mutating func lack(
        _ summary: ReplicaSummary, _ arrival: Arrival, hasReceivedSnapshot: inout Bool, now: Instant, grace: Duration,
        hasFailed: () -> Bool
    ) -> Lack? {
        if summary.hasEnded { return nil }
        if case .moving(let isSourceRunning) = arrival {
            // While the source of a move runs, its group does not need the target.
            if isSourceRunning, !hasFailed() {
                noteSound(at: now)
                hasReceivedSnapshot = false
                return nil
            }
        } else if !summary.isMember, soundAt != nil {
            // It has moved away, and is about to end.
            return nil
        }
        guard summary.role != .stopped, summary.hasLeader else {
            // Groups begin, end and change their leaders all the time on sound hosts.
            if let soundAt, now - soundAt < grace, !hasFailed() { return nil }
            isCaughtUp = false
            return .other(summary.role == .stopped ? "its replica does not run" : "it knows no leader")
        }
        // Each move changes the voters for a moment, and all hosts of the group would become unready together.
        if summary.isJoint, !summary.isFull, let soundAt, now - soundAt < grace { return nil }
        let reason = lackUnderLeader(summary, arrival, &hasReceivedSnapshot)
        soundAt = reason == nil ? now : nil
        return reason
    }

    private mutating func lackUnderLeader(
        _ summary: ReplicaSummary, _ arrival: Arrival, _ hasReceivedSnapshot: inout Bool
    ) -> Lack? {
        guard case .complete = arrival else { return .other("its replica is being filled") }
        if let reason = summary.lackOfVote { return .other(reason) }
        if summary.isFull { return .other("its disk is full") }
        if let closure = summary.closure {
            isCaughtUp = false
            return summary.differsOnPurpose ? nil : .other(closure)
        }
        if hasReceivedSnapshot { isCaughtUp = false }
        hasReceivedSnapshot = false
        // A group rests only when all members that answer have everything.
        if summary.isResting { isCaughtUp = true }
        return isCaughtUp ? nil : .catchingUp
    }
}
