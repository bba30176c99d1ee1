// Tells `RoomRules` what a leader knows about the disks of the voters.

extension LeaderRules {
    /// Whether this leader's disk is full, or a peer has said that its own is.
    func knowsOfFullDisk(_ state: borrowing NodeState) -> Bool {
        state.room.ofDisk != nil || progress.indices.contains { progress[$0].facts.isFull == true }
    }

    /// Why there is no room for a proposal; nil if it can be appended.
    ///
    /// A leader with room refuses too if its followers have none. It commits nothing then, so it would not even notice that
    /// its own disk has filled.
    func lackOfRoom(for proposal: Proposal, _ state: borrowing NodeState) -> RaftError? {
        guard let shortage = state.room.ofDisk, !state.admitsWhenFull(proposal) else {
            return proposal.kind == .blank ? nil : finalRefusal(of: proposal, state)
        }
        state.settings.reached(.proposalRefusedWhenFull)
        let text = "node \(state.me) leads but accepts no commands until its disk has room again: \(shortage.message)"
        guard let final = finalRefusal(of: proposal, state) else { return RaftError(.outOfSpace, text) }
        return .quorumFull("\(text); \(final.message)")
    }

    private func finalRefusal(of proposal: Proposal, _ state: borrowing NodeState) -> RaftError? {
        guard let configuration = state.membership.current, !state.mayAdmitSoonWhenFull(proposal) else { return nil }
        let now = state.now
        let patience = LinkWatch.patience(state.timing)
        let silent = progress.filter { now - $0.contact.answeredAt >= patience }.map(\.peer)
        let hasSuccessor = progress.contains { peer in
            configuration.isVoter(peer.peer) && !peer.isWitness && peer.facts.isFull != true
                && !silent.contains(peer.peer)
        }
        // While some leader takes writes, a full follower goes on until its segment of the log is full.
        let canBeLed = state.room.ofDisk == nil || hasSuccessor
        var full = canBeLed ? [] : [state.me]
        for peer in progress where peer.facts.isFull == true && isInContact(peer.peer, state) {
            if !canBeLed || peer.matchIndex < state.log.last.index { full.append(peer.peer) }
        }
        let noun = state.settings.environment.share == nil ? "node" : "host"
        return RoomRules.refusal(voterSets: configuration.voterSets, full: full, silent: silent, noun: noun)
    }
}
