/// Answers vote requests (RequestVote; Raft §5.4.1, Figure 2) and pre-votes (dissertation §9.6). The same in every
/// role. ``TermGate`` has already checked the term.
enum Voting {
    /// Answers the request. Returns whether a *vote* was granted, not a pre-vote.
    ///
    /// A granted vote is sent only after it is durable. A granted pre-vote changes nothing.
    static func answer(
        _ request: VoteRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) -> Bool {
        guard wouldGrant(request, state) else {
            refuse(request, path, &state, &effects)
            if state.isVoter, state.mayVote, !state.mayLead, !isUpToDate(request.lastLog, state.log.last),
                let line = OutdatedCandidates.note(request, &state)
            {
                effects.warn(line)
            }
            return false
        }
        state.outdatedCandidates.forget()
        let reply = PeerReply.vote(
            VoteReply(phase: request.phase, round: request.round, term: request.term, isGranted: true))
        switch request.phase {
        case .preVote:
            state.answer(path, reply, &effects)
            return false
        case .vote:
            if state.hardState.votedFor == request.candidate {
                // A repeated request: the vote may still be on its way to the disk.
                state.settings.reached(.voteRepeated)
                effects.add(.replyAfterWrites(AddressedReply(path: path, reply: reply)))
            } else {
                let vote = HardState(currentTerm: state.currentTerm, votedFor: request.candidate)
                _ = state.persist(vote, &effects, replies: [AddressedReply(path: path, reply: reply)])
            }
            return true
        }
    }

    /// Whether this node grants its vote. It votes once per term, for the first candidate whose log is at least as up
    /// to date as its own. It never votes if it may have forgotten an earlier vote.
    static func wouldGrant(_ request: VoteRequest, _ state: borrowing NodeState) -> Bool {
        guard state.mayVote, request.candidate != state.me else { return false }
        guard isUpToDate(request.lastLog, state.log.last) else {
            state.settings.reached(request.phase == .preVote ? .preVoteRefusedForLog : .voteRefusedForLog)
            return false
        }
        guard state.survey.admits(request.lastLog, state) else { return false }
        if request.phase == .vote, state.survey.mayHaveVoted(in: request.term) { return false }
        if request.phase == .preVote, request.term > state.currentTerm { return true }
        guard request.term == state.currentTerm else { return false }
        guard let vote = state.hardState.votedFor, vote != request.candidate else { return true }
        state.settings.reached(.voteRefusedForAnother)
        return false
    }

    /// Whether a log that ends with `theirs` is at least as up to date as one that ends with `mine`. The later term
    /// wins; within one term, the higher index (Raft §5.4.1).
    private static func isUpToDate(_ theirs: LogID, _ mine: LogID) -> Bool {
        return theirs >= mine
    }

    static func refuse(
        _ request: VoteRequest, _ path: any ReplyPath, _ state: inout NodeState, _ effects: inout Effects
    ) {
        let reply = VoteReply(
            phase: request.phase, round: request.round, term: state.currentTerm, isGranted: false)
        state.answer(path, .vote(reply), &effects)
    }
}
