/// Finds the entry that a node must have applied before it serves: its floor.
///
/// A node applies only what is durable in its log. So the end of the log at a start bounds all that it has ever shown,
/// whatever has happened to its state. Several facts prove a floor, and the lowest one counts. A leader always supplies one,
/// so a log whose end is never committed blocks nothing.
package struct StateFloor: Sendable {
    /// What is known about the node's earlier runs.
    package enum Past: Hashable, Sendable {
        /// It may have shown any entry of its log.
        case withinLog
        /// It was serving, and stopped in order after this entry.
        case served(through: LogIndex)
        /// Its state was ahead of its log, so only a leader knows enough.
        case beyondLog
        /// Its state is wrong; see ``StateRepair``.
        case outvoted
        /// It begins a cluster, which the other initial members may have begun long ago.
        case founding
    }

    private let past: Past
    private let logEnd: LogIndex
    /// Nil while nothing proves one.
    private(set) var index: LogIndex?
    /// The commit index in a leader's latest heartbeat.
    var leaderCommit: LogIndex?

    init(_ past: Past, logEnd: LogIndex) {
        self.past = past
        self.logEnd = logEnd
    }

    /// Returns whether the floor has changed.
    mutating func lower(_ state: borrowing NodeState) -> Bool {
        // Every committed entry is in a leader's log (Raft §5.4.1).
        let asLeader = state.leader == state.me ? state.log.last.index : nil
        let lowest = [index, asLeader, state.freshness.shown?.index, ownProof(state)].compactMap(\.self).min()
        defer { index = lowest }
        return lowest != index
    }

    private func ownProof(_ state: borrowing NodeState) -> LogIndex? {
        switch past {
        case .served(let index): return index
        case .beyondLog, .outvoted: return nil
        case .founding: return state.membership.current?.members.map(\.id) == [state.me] ? 0 : committed(state)
        case .withinLog: return Self.admission(state).map { max($0, logEnd) }
        }
    }

    /// What the cluster had committed. A leader knows that only once it has committed an entry of its own term (Raft §8),
    /// unless it is the first.
    private func committed(_ state: borrowing NodeState) -> LogIndex? {
        guard let leaderCommit, state.currentTerm > 1 else { return leaderCommit }
        guard state.log.term(at: state.commitIndex) == state.currentTerm else { return nil }
        return max(leaderCommit, state.commitIndex)
    }

    /// An entry that was written after this node had joined. Its id alone proves nothing: an earlier member may have had it.
    private static func admission(_ state: borrowing NodeState) -> LogIndex? {
        guard let configuration = state.membership.current else { return nil }
        let isAlone = !state.joinedExistingCluster && configuration.isSoleVoter(state.me)
        let isBound = configuration.member(state.me)?.incarnation == state.incarnation
        return isAlone || isBound || configuration.isRemoved(state.me, state.incarnation)
            ? state.membership.currentID.index : nil
    }
}

extension NodeState {
    /// Called once, before the first role.
    mutating func beginFloor(isFounding: Bool) -> StateFloor.Past {
        let past = isFounding && isPristine ? .founding : settings.environment.past
        floor = StateFloor(past, logEnd: log.last.index)
        if past == .outvoted {
            repair = .waiting
            difference = .recorded
        }
        return past
    }

    /// Called at the end of each step, until the floor is reached.
    @inline(never)
    mutating func seekFloor(_ effects: inout Effects) {
        guard repair == nil, var sought = floor else { return }
        if sought.lower(self), let index = sought.index { effects.add(.setGate(.floor(index))) }
        floor = sought.index.map { $0 <= lastApplied } == true ? nil : sought
    }
}
