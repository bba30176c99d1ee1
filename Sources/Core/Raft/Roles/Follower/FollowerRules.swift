/// The rules of a follower (Raft §5.2). It answers its leader and candidates, and starts an election if it hears from
/// neither.
struct FollowerRules: RoleRules {
    /// When a stopping node ends. A leader that has transferred its leadership stays a follower until then, because its
    /// successor may need its vote.
    private(set) var stopAt: Instant?
    var reads = RemoteReads()
    var earlyPreVotes = EarlyPreVotes()
    /// When to prepare the connections to the other voters next.
    private var nextPreparation: Instant?
    private static let preparationInterval = Duration.seconds(1)
    /// Connections between all voters grow with the square of their number.
    private static let maximumPreparedCount = 15

    /// The same, or a little later while callers still wait for commands that the successor is about to commit.
    private func end(_ state: borrowing NodeState) -> Instant? {
        guard let stopAt, state.handedOver.deadline != nil else { return stopAt }
        return stopAt + state.timing.electionTimeout.lowerBound
    }

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        if state.isStopping {
            stopAt = state.now + state.timing.heartbeatInterval
            return .stay
        }
        // The sole voter starts an election at once, because it needs no other votes. It still needs a new term (D16).
        // While it hears a leader it waits: that leader has just made it the sole voter, and may not know yet that the
        // change is committed.
        if state.membership.current?.isSoleVoter(state.me) == true, state.leader == nil, state.mayLead,
            state.mustHonourLeaseUntil == nil, state.settings.environment.share?.awaitsRestoredHosts != true
        {
            state.settings.reached(.soleVoterCampaigned)
            return .become(.candidate(isTransfer: false))
        }
        if state.awaitedTurn == nil { state.resetElectionTimer() }
        return .stay
    }

    /// Keeps connections to the other voters open. Opening one takes three round trips, and the election itself two.
    mutating func prepareForElection(_ state: borrowing NodeState, _ effects: inout Effects) {
        let due = nextPreparation ?? state.now + Self.preparationInterval
        nextPreparation = state.now < due ? due : state.now + Self.preparationInterval
        guard state.now >= due, state.mayLead, let voters = state.membership.current?.voters,
            voters.count <= Self.maximumPreparedCount
        else { return }
        let (me, leader) = (state.me, state.leader)
        effects.add(.prepareConnections(to: voters.filter { $0 != me && $0 != leader }))
    }

    func tick(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        if let end = end(state) { return state.now >= end ? .become(.stopped(nil)) : .stay }
        guard state.electionTimer.isDue(state.now) else { return .stay }
        // A removed member has no vote, nor has a member whose incarnation the configuration does not bind yet. A witness
        // has one, but never leads.
        guard state.removedBy == nil, state.mayLead else {
            state.resetElectionTimer()
            return .stay
        }
        // The last known leader may hold a lease, which relies on this node to elect nobody else yet.
        if let owedUntil = state.mustHonourLeaseUntil {
            state.electionTimer.set(owedUntil)
            return .stay
        }
        // A disk that does not answer could not store a vote either.
        if state.oldestWriteAge > state.longestWrite {
            state.settings.reached(.campaignHeldBack)
            effects.warn("no election started: a log write has been pending for \(state.oldestWriteAge)")
            state.resetElectionTimer()
            return .stay
        }
        // A candidate may be waiting for this node's vote, which a slow disk delays.
        if state.durableHardState != state.hardState {
            state.resetElectionTimer()
            return .stay
        }
        return state.awaitTurn(&effects) ? .stay : .become(.candidate(isTransfer: false))
    }

    /// Notes a message that makes the election urgent: a call, or a candidate that cannot get this node's vote.
    func noteNeed(_ message: Message, _ state: inout NodeState) {
        switch message {
        case .client(.propose), .client(.read), .admin(.changeMembership), .admin(.transfer):
            state.awaitedTurn = .needed
        case .peer(.request(.vote(let request), _)) where request.lastLog < state.log.last: state.awaitedTurn = .needed
        default: break
        }
    }

    /// Obeys the request only from the leader of the current term, and only if this log matches the leader's (R35).
    func timeoutNow(_ request: TimeoutNowRequest, _ state: borrowing NodeState) -> Transition {
        guard state.mayLead, !state.isRebuilding || state.hasAcceptance, request.term == state.currentTerm,
            request.leader == state.leader,
            state.log.term(at: request.lastLog.index) == request.lastLog.term
        else {
            state.settings.reached(.timeoutNowIgnored)
            return .stay
        }
        state.settings.reached(.timeoutNowObeyed)
        return .become(.candidate(isTransfer: true))
    }

    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {
        reads.endStep(&state, &effects)
        earlyPreVotes.endStep(&state, &effects)
        if state.isResting {
            state.electionTimer.stop()
        } else if state.electionTimer.deadline == nil, stopAt == nil, state.awaitedTurn == nil,
            state.settings.environment.share != nil
        {
            state.resetElectionTimer()
        }
    }

    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {
        reads.fail("this node no longer follows a leader", state, &effects)
        earlyPreVotes.answerAll(&state, &effects)
        state.linkWatch.reset()
    }

    func report(into status: inout NodeStatus, withPeers: Bool, _ state: borrowing NodeState) {
        status.endLeadership()
        // The first report must not wait, because nothing is known of its links until then.
        guard withPeers || status.links == nil else { return }
        status.links = state.linkWatch.links
        status.missingLinks = state.linkWatch.missingLinks(in: state.currentTerm)
    }

    /// The log writer answers the leader itself, and nothing more can be applied before the leader's next message.
    func unawaited(_ state: borrowing NodeState) -> Unawaited {
        Unawaited(
            writes: state.commitIndex <= state.durableIndex && state.leader != nil && state.isConfigurationCommitted
                && state.electionTimer.deadline != nil && state.durableHardState == state.hardState
                && state.traces.isEmpty)
    }

    func deadline(_ state: borrowing NodeState) -> Instant? {
        earliest(end(state) ?? state.electionTimer.deadline, reads.deadline)
    }
}
