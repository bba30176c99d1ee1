package import Raft

/// Checks the claims in a message against what its sender could know.
package struct MessageChecker {
    /// The terms in which a leader has told each node to campaign (TimeoutNow).
    private var orders: [NodeID: Set<Term>] = [:]
    /// For each node, its newest freshness marks, and the last entry that was acknowledged when it first sent each
    /// mark.
    private var marks: [NodeID: [(mark: UInt64, owed: LogIndex)]] = [:]
    /// The last entry that was acknowledged to a client.
    private var acknowledged: LogIndex = 0
    /// The nodes that play an older release.
    var olderNodes: Set<NodeID> = []

    package init() {}

    package mutating func acknowledged(through index: LogIndex) { acknowledged = max(acknowledged, index) }

    mutating func ordered(_ node: NodeID, toCampaignIn term: Term) { orders[node, default: []].insert(term) }

    /// I1: a vote request that ignores leader stickiness was caused by a TimeoutNow from the previous leader.
    func violation(of vote: VoteRequest) -> Violation? {
        guard vote.isTransfer, vote.phase == .vote,
            orders[vote.candidate]?.contains(Term(vote.term.rawValue &- 1)) != true
        else { return nil }
        return Violation(
            invariant: "I1",
            text:
                "node \(vote.candidate) requested votes in term \(vote.term) as the target of a transfer, but no leader has sent it a TimeoutNow"
        )
    }

    /// Invariant I38: An older release gets no entry or snapshot it cannot read.
    ///
    /// All such entries and snapshots follow a configuration with a newer cluster version.
    func violation(ofEntriesIn request: PeerRequest, to node: NodeID) -> Violation? {
        guard olderNodes.contains(node) else { return nil }
        let configurations: [ClusterConfiguration]
        switch request {
        case .append(let append):
            let entries = append.entries.flatMap(\.configurations)
            configurations = entries.compactMap { try? ClusterConfiguration(decoding: $0.payload) }
        case .snapshot(let snapshot): configurations = [snapshot.manifest.configuration]
        case .vote, .heartbeat, .timeoutNow, .readIndex, .forward: return nil
        }
        guard let newer = configurations.first(where: { $0.policy.version > .lowest }) else { return nil }
        return Violation(
            invariant: "I38",
            text:
                "node \(request.sender) sent node \(node), which runs an older release, the configuration \(newer)"
        )
    }

    mutating func sent(_ reply: HeartbeatReply, by node: NodeID) {
        guard reply.mark != 0, marks[node]?.contains(where: { $0.mark == reply.mark }) != true else { return }
        marks[node, default: []].append((reply.mark, acknowledged))
        if marks[node]!.count > 512 { marks[node]!.removeFirst(256) }
    }

    /// I16: when a leader reports a commit index for a follower's freshness mark, it includes every entry that was
    /// acknowledged before the follower sent the mark. Checked before a read depends on it.
    func violation(of heartbeat: HeartbeatRequest, to node: NodeID) -> Violation? {
        guard heartbeat.freshMark != 0, let mark = marks[node]?.last(where: { $0.mark == heartbeat.freshMark }),
            heartbeat.freshIndex < mark.owed
        else { return nil }
        return Violation(
            invariant: "I16",
            text:
                "leader \(heartbeat.leader) reported commit index \(heartbeat.freshIndex) to node \(node) for a mark that must include entry \(mark.owed)"
        )
    }
}
