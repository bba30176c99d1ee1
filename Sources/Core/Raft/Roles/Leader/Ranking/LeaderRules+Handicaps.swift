// Explains the ranking to an operator. Nothing here decides anything.

extension LeaderRules {
    /// See ``NodeStatus/handicaps``.
    func handicaps(_ state: borrowing NodeState) -> [String] {
        var notes: [String] = []
        func noteDisk(of id: NodeID, _ time: Duration) {
            guard isSlow(time, state) else { return }
            notes.append("node \(id) has a slow disk: a write to its log takes \(Int(time / .milliseconds(1))) ms")
        }
        noteDisk(of: state.me, state.writeTime)
        for peer in progress {
            if peer.presence.link.isFlapping {
                notes.append("the link from node \(state.me) to node \(peer.peer) fails again and again")
            }
            guard isInContact(peer.peer, state) else { continue }
            noteDisk(of: peer.peer, peer.facts.writeTime)
            if isOnProbation(peer, state) {
                let fault = peer.facts.failedLinkCount > 0 ? "a link that failed again and again" : "a fault"
                notes.append("node \(peer.peer) is on probation, because it has lost the leadership through \(fault)")
            }
        }
        return notes
    }
}
