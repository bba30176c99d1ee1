internal import Raft

/// Checks I36: while all voters with data keep up, every acknowledged write is on the disks of a majority of them. A
/// witness then replaces none of these copies.
///
/// What a leader thinks of its voters is known only from its status, which lists them once per heartbeat. So an
/// acknowledgement without enough copies is judged by the leader's next list. It is a violation if all members with data
/// have been steady since before the call, and if nothing else could have made the leader think otherwise for a moment.
struct CopyChecker {
    private struct Doubt {
        var term: Term
        /// When the call began, in nanoseconds.
        var since: Int64
        var text: String
    }
    private var doubts: [NodeID: [Doubt]] = [:]
    /// When each leader last had a reason to think that a voter does not keep up.
    private var troubledAt: [NodeID: Int64] = [:]
    private var heardAt: [NodePair: Int64] = [:]
    /// A voter that gets nothing from the leader is still heard, with its own requests. But it answers nothing.
    private var repliedAt: [NodePair: Int64] = [:]
    /// A leader that has not heard a voter for this time, in nanoseconds, may soon count it as silent.
    private var silence: [NodeID: Int64] = [:]
    /// How long after a refusal its effects may last, in nanoseconds: the message may be late.
    let delay: Int64

    init(delay: Int64) { self.delay = delay }

    mutating func doubt(_ leader: NodeID, _ term: Term, since time: Int64, _ text: String) {
        doubts[leader, default: []].append(Doubt(term: term, since: time, text: text))
    }

    /// A refused append makes the leader search for the point where the logs agree.
    mutating func replied(_ reply: PeerReply, from sender: NodeID, to leader: NodeID, now: Int64) {
        if case .append(let append) = reply, case .conflict = append.outcome { troubledAt[leader] = now }
        noteGap(since: repliedAt.updateValue(now, forKey: NodePair(from: sender, to: leader)), at: leader, now: now)
    }

    /// A voter that gets a snapshot does not keep up.
    mutating func sent(_ request: PeerRequest, now: Int64) {
        switch request {
        case .snapshot(let snapshot): troubledAt[snapshot.leader] = now
        case .heartbeat(let heartbeat) where heartbeat.snapshotFor != nil: troubledAt[heartbeat.leader] = now
        default: break
        }
    }

    mutating func heard(_ sender: NodeID, at node: NodeID, now: Int64) {
        noteGap(since: heardAt.updateValue(now, forKey: NodePair(from: sender, to: node)), at: node, now: now)
    }

    private mutating func noteGap(since last: Int64?, at node: NodeID, now: Int64) {
        if let last, let silence = silence[node], now - last > silence { troubledAt[node] = now }
    }

    private func isHeard(_ voter: NodeID, by leader: NodeID, now: Int64) -> Bool {
        guard let silence = silence[leader] else { return true }
        let pair = NodePair(from: voter, to: leader)
        return [heardAt[pair], repliedAt[pair]].allSatisfy { now - ($0 ?? now) <= silence }
    }

    /// Judges the open doubts about a leader.
    ///
    /// - Parameters:
    ///   - timeout: The minimum election timeout in force.
    ///   - hasChanged: Whether the configuration has changed since the last status.
    ///   - hasNewPeers: Whether the list of peers is newer than that of the last status.
    mutating func judge(
        _ status: NodeStatus, _ timeout: Duration, hasChanged: Bool, hasNewPeers: Bool, now: Int64
    ) -> Violation? {
        silence[status.id] = timeout.nanoseconds / 2
        if hasChanged { troubledAt[status.id] = now }
        guard hasNewPeers, let open = doubts.removeValue(forKey: status.id), status.role == .leader,
            let configuration = status.configuration
        else { return nil }
        // Learners, too: if one of them passes on entries and is lost, the others are searched again.
        let data = configuration.members.filter { $0.id != status.id && !$0.isWitness }.map(\.id)
        for doubt in open
        where doubt.term == status.currentTerm && troubledAt[status.id] ?? .min < doubt.since - delay {
            let isSteady = data.allSatisfy { id in
                isHeard(id, by: status.id, now: now)
                    && status.peers.contains { peer in
                        // The leader's clock may be fast.
                        let time = (peer.steadyFor?.nanoseconds ?? 0) / 5 * 4
                        return peer.id == id && !peer.isProbing && !peer.isReceivingSnapshot && time > now - doubt.since
                    }
            }
            if isSteady { return Violation(invariant: "I36", text: doubt.text) }
        }
        return nil
    }
}
