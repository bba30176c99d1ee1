extension LeaderRules {
    /// The answer of a leader with a full disk. It tells clients to give up only if every voter that could take over has
    /// said that its disk is full, too: a silent one may have room.
    func refusal(of proposal: Proposal, for shortage: RaftError, _ state: borrowing NodeState) -> RaftError {
        let text = "node \(state.me) leads but accepts no commands until its disk has room again: \(shortage.message)"
        let configuration = state.membership.current
        let mayHandOver = progress.contains { peer in
            configuration?.isVoter(peer.peer) == true && !peer.isWitness && peer.facts.isFull != true
        }
        if mayHandOver || state.mayAdmitSoonWhenFull(proposal) { return RaftError(.outOfSpace, text) }
        return .allDisksFull("\(text); no other voter has room, so free some space")
    }
}
