/// The rules of a candidate (Raft §5.2). It first asks whether it would win (pre-vote, dissertation §9.6). Only then
/// does it raise its term and ask for votes.
///
/// Each round begins without votes and has its own number. Answers to an earlier round, phase or term never count (D1,
/// D2, R37).
struct CandidateRules: RoleRules {
    private(set) var phase = Phase.preVote
    private(set) var round: UInt64 = 0
    /// The members that have granted their vote in this round, sorted.
    private(set) var granted: [NodeID] = []
    private var isTransfer: Bool
    private var hasAsked = false
    /// Whether this candidate has given up a round for a rival. It does so only once, because the rival may be unable to
    /// win.
    private var hasYielded = false
    /// How many times longer than usual this round lasts; nil for a short one. See ``ElectionPace``.
    private(set) var roundFactor: Int?
    /// Why this node campaigns, for the log.
    private(set) var reason = ""

    enum Phase: Equatable {
        case preVote
        /// A rival goes first. No answer counts until the next round.
        case yielding
        /// The vote for itself is being written to disk. No other voter is asked until it is durable.
        case storingOwnVote(WriteID)
        case vote
    }

    init(isTransfer: Bool = false) { self.isTransfer = isTransfer }

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        guard !state.isStopping else { return .become(.stopped(nil)) }
        reason = describeReason(state)
        state.awaitedTurn = nil
        state.leader = nil
        state.standsBack = false
        state.stopRelayingSnapshot(&effects)
        state.unreachable.forget()
        guard isTransfer else { return startPreVote(&state, &effects) }
        state.lastLeader = nil
        return startVote(&state, &effects)
    }

    private func describeReason(_ state: borrowing NodeState) -> String {
        guard let leader = state.leader else {
            return state.shortRounds > 0 ? "the leader was gone" : "no leader was known"
        }
        if isTransfer { return "node \(leader) has handed over" }
        guard let contact = state.lastLeaderContact else { return "node \(leader) was silent" }
        return "node \(leader) was silent for \(Int((state.now - contact) / .milliseconds(1))) ms"
    }

    /// Decides which of two candidates goes on when their pre-votes cross: the one with the newer log, or else with the
    /// lower id. Both would vote for themselves otherwise. Random timers do not prevent that between data centers, where
    /// a request travels as long as the timers differ.
    mutating func meetRival(_ rival: VoteRequest, _ state: inout NodeState, _ effects: inout Effects) {
        guard phase == .preVote, rival.phase == .preVote, rival.term == state.currentTerm.next else { return }
        if rival.lastLog < state.log.last {
            // The rival cannot have this vote. It may have refused its own while it still heard the leader.
            guard hasAsked, !granted.contains(rival.candidate) else { return }
            hasAsked = false
            ask(&state, &effects)
        } else if rival.lastLog > state.log.last || rival.candidate < state.me, !hasYielded,
            state.membership.current?.preference(of: rival.candidate) != .never
        {
            state.settings.reached(.rivalPreferred)
            hasYielded = true
            phase = .yielding
        }
    }

    /// Begins a new round: no votes, a new number, a new timeout. The transfer flag is cleared, because it applies to
    /// one round only.
    mutating func startPreVote(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        phase = .preVote
        isTransfer = false
        round = state.random.next()
        granted = [state.me]
        hasAsked = false
        startRoundTimer(&state)
        if isElected(state) { return startVote(&state, &effects) }
        ask(&state, &effects)
        return .stay
    }

    private mutating func startRoundTimer(_ state: inout NodeState) {
        roundFactor = state.shortRounds > 0 ? nil : state.pace.factor
        if state.pace.factor > 1 { state.settings.reached(.roundsStretched) }
        state.startRoundTimer()
    }

    private mutating func startVote(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        let term = state.drawElectionTerm()
        round = state.random.next()
        granted = []
        hasAsked = false
        state.electionTimer.stop()  // Restarted once the vote for itself is durable.
        phase = .storingOwnVote(state.persist(HardState(currentTerm: term, votedFor: state.me), &effects))
        return .stay
    }

    /// Takes the next step if it was waiting for a write: of this node's own vote, or of the current term.
    mutating func continueAfterWrite(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        switch phase {
        case .storingOwnVote where state.durableHardState == state.hardState:
            phase = .vote
            granted = [state.me]
            startRoundTimer(&state)
            if isElected(state) { return win(state, &effects) }
            ask(&state, &effects)
        case .preVote:
            ask(&state, &effects)
        default:
            break
        }
        return .stay
    }

    /// Asks every other voter, once per round. Waits until the current term is durable: a pre-vote names the next term,
    /// and so reveals the current one.
    private mutating func ask(_ state: inout NodeState, _ effects: inout Effects) {
        guard !hasAsked, state.isTermDurable, let configuration = state.membership.current else { return }
        hasAsked = true
        let request = VoteRequest(
            phase: phase == .preVote ? .preVote : .vote,
            term: phase == .preVote ? state.currentTerm.next : state.currentTerm,
            candidate: state.me, lastLog: state.log.last, round: round, isTransfer: isTransfer)
        effects.add(.requestVotes(configuration.voters.filter { $0 != state.me }, request))
    }

    mutating func tally(
        _ reply: VoteReply, _ from: NodeID, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition {
        state.unreachable.recordContact(from)
        if reply.round != round { state.settings.reached(.lateVoteReply) }
        if reply.round == round { state.unreachable.recordAnswer(from, isGranted: reply.isGranted) }
        guard reply.isGranted, !granted.contains(from) else { return .stay }
        guard reply.round == round else { return .stay }
        switch (reply.phase, phase) {
        case (.preVote, .preVote) where reply.term == state.currentTerm.next:
            granted.append(from)
            granted.sort()
            return isElected(state) ? startVote(&state, &effects) : .stay
        case (.vote, .vote) where reply.term == state.currentTerm:
            return count(from, state, &effects)
        default:
            return .stay
        }
    }

    private mutating func count(_ voter: NodeID, _ state: borrowing NodeState, _ effects: inout Effects) -> Transition {
        granted.append(voter)
        granted.sort()
        return isElected(state) ? win(state, &effects) : .stay
    }

    private func isElected(_ state: borrowing NodeState) -> Bool {
        guard let configuration = state.membership.current else { return false }
        if phase == .preVote, !state.survey.admits(state.log.last, state) { return false }
        if phase == .vote, state.survey.mayHaveVoted(in: state.currentTerm) { return false }
        // A majority may have been bootstrapped a second time, and only the last member would know.
        if state.needsAllVoters { return configuration.voters.allSatisfy(granted.contains) }
        return VoterQuorum(configuration).isReached { granted.contains($0) }
    }

    private func win(_ state: borrowing NodeState, _ effects: inout Effects) -> Transition {
        let votes = granted.map(\.description).joined(separator: ", ")
        let count = state.membership.current?.voters.count ?? 0
        effects.info(
            "term \(state.currentTerm): leader (votes of \(votes) out of \(count) voters; log ends \(state.log.last)), because \(reason)"
        )
        return .become(.leader)
    }

    /// This node's own vote may have been the last one, if it waited for its ``StartSurvey``.
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {
        if phase == .preVote, isElected(state) { _ = startVote(&state, &effects) }
    }

    func deadline(_ state: borrowing NodeState) -> Instant? { state.electionTimer.deadline }
}
