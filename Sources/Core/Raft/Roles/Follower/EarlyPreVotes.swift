/// Pre-votes that arrive while a follower checks whether its leader is gone.
///
/// The member nearest to a dead leader knows first, and asks the others before they know. A refusal would cost it a whole
/// round, so the answer waits for the result of the check.
struct EarlyPreVotes: Sendable {
    /// The latest check of the leader's address.
    var suspicion: Suspicion?
    /// The latest request of each candidate.
    private var waiting: [(request: VoteRequest, path: any ReplyPath)] = []

    /// Keeps the message if it is such a pre-vote. Returns whether it did.
    mutating func hold(_ message: Message, _ state: borrowing NodeState) -> Bool {
        guard let suspicion, case .peer(.request(.vote(let request), let path)) = message, request.phase == .preVote,
            request.term == state.currentTerm.next, suspicion.isOpen(state), state.hasHeardLeaderRecently
        else { return false }
        state.settings.reached(.preVoteHeld)
        waiting.removeAll { $0.request.candidate == request.candidate }
        waiting.append((request, path))
        return true
    }

    /// Answers the waiting requests if the suspicion has been confirmed or disproved.
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {
        if let suspicion, !suspicion.isOpen(state) { answerAll(&state, &effects) }
    }

    mutating func answerAll(_ state: inout NodeState, _ effects: inout Effects) {
        for (request, path) in waiting {
            if state.hasHeardLeaderRecently {
                Voting.refuse(request, path, &state, &effects)
            } else {
                _ = Voting.answer(request, path, &state, &effects)
            }
        }
        self = EarlyPreVotes()
    }
}
