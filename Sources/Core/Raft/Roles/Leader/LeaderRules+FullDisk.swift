extension LeaderRules {
    var hasFullPeer: Bool { progress.indices.contains { progress[$0].facts.isFull == true } }

    /// The answer of a leader with a full disk. It tells clients to give up only if every voter that could take over has
    /// said that its disk is full, too: a silent one may have room.
    func refusal(of proposal: Proposal, for shortage: RaftError, _ state: borrowing NodeState) -> RaftError {
        let text = "node \(state.me) leads but accepts no commands until its disk has room again: \(shortage.message)"
        let configuration = state.membership.current
        let mayHandOver = progress.contains { peer in
            configuration?.isVoter(peer.peer) == true && !peer.isWitness && peer.facts.isFull != true
        }
        if mayHandOver || state.mayAdmitSoonWhenFull(proposal) { return RaftError(.outOfSpace, text) }
        return .quorumFull("\(text); no other voter has room, so free some space")
    }

    /// The refusal of a leader that has room, if too many voters are full and behind to leave a quorum; otherwise nil. Such a
    /// leader commits nothing, so it would not even notice that its own disk has filled.
    func refusalForFullVoters(of proposal: Proposal, _ state: borrowing NodeState) -> RaftError? {
        var full: [NodeID] = []
        for at in progress.indices where progress[at].facts.isFull == true {
            let peer = progress[at].peer
            if progress[at].matchIndex < state.log.last.index, isInContact(peer, state) { full.append(peer) }
        }
        guard !full.isEmpty, proposal.kind != .blank, !state.mayAdmitSoonWhenFull(proposal),
            let voterSets = state.membership.current?.voterSets,
            voterSets.contains(where: { $0.count(where: full.contains) * 2 >= $0.count })
        else { return nil }
        return .quorumFull(
            "the disks of the nodes \(full) are full, and the other voters are no majority; free some space")
    }
}
