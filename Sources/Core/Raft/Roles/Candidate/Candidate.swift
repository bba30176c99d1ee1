/// The actor for the candidate role. It holds the node's state during an election, with the votes of the current round.
///
/// The Supervisor starts it when an election timer expires or a leader transfers leadership to this node. It ends when
/// the election is won or lost.
actor Candidate: RoleActor {
    nonisolated let name = NodeRole.candidate
    var rules: CandidateRules
    let runner = RoleRunner<CandidateRules>()
    private let loop: any Loop
    nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    init(loop: any Loop, isTransfer: Bool) {
        self.loop = loop
        rules = CandidateRules(isTransfer: isTransfer)
    }

    func receive(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        let next = runner.step(&rules, &messages, now: now)
        runner.perform(with: executor)
        return next
    }
}

// What a candidate does with each message. `Housekeeping` has those that all roles but the leader treat alike.
extension CandidateRules {
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition {
        if let transition = TermGate.check(
            message, isPassive: false, hearsLeader: { $0.hasHeardLeaderRecently }, &state, &effects)
        {
            return transition
        }
        switch message {
        case .peer(.reply(.vote(let reply), let from)):
            return tally(reply, from, &state, &effects)
        case .local(.durable(let id)):
            if state.finishWrites(through: id, &effects) { state.orderApply(&effects) }
            return continueAfterWrite(&state, &effects)
        case .local(.snapshotPiece(let piece)):
            // The follower handles a complete snapshot, because it changes the log with which this node campaigns.
            if case .durable = piece.outcome { return .handOver(state.passiveRole) }
            Snapshotting.finishAbandonedPiece(piece, &state, &effects)
            return .stay
        case .peer(.request(.append, _)), .peer(.request(.heartbeat, _)), .peer(.request(.snapshot, _)):
            state.settings.reached(.candidateYielded)
            return .handOver(state.passiveRole)  // This term has a leader.
        case .peer(.request(.vote(let request), let path)):
            if Voting.answer(request, path, &state, &effects) { return .become(state.passiveRole) }
            meetRival(request, &state, &effects)
            return .stay
        case .peer(.request(.timeoutNow, _)):
            state.settings.reached(.timeoutNowIgnored)
            return .stay
        case .client(.read(let call, .linearizable)), .client(.read(let call, .lease)):
            effects.add(.fail([call], state.notLeader()))
            return .stay
        case .admin(.initialize(_, let call)):
            Housekeeping.refuseInitialize(call, state, &effects)
            return .stay
        case .peer(.removed(let member)):
            Housekeeping.noteRemoval(by: member, &state, &effects)
            return .become(state.passiveRole)
        case .peer(.outgrown(let member)):
            state.stopAsOutgrown(knownBy: member, &effects)
            return .become(state.passiveRole)
        case .local(.tick):
            guard state.electionTimer.isDue(state.now) else { return .stay }
            if phase == .vote { state.settings.reached(.splitVote) }
            if let line = state.unreachable.line(state.membership.current, now: state.now) { effects.warn(line) }
            if let roundFactor { state.pace.noteExpiry(of: round, stretchedBy: roundFactor) }
            state.shortRounds = max(0, state.shortRounds - 1)
            return state.awaitTurn(&effects) ? .become(state.passiveRole) : startPreVote(&state, &effects)
        case .local(.overslept(let duration)):
            effects.warn("this node did not run for \(duration); it starts a new round of the election")
            return state.awaitTurn(&effects) ? .become(state.passiveRole) : startPreVote(&state, &effects)
        default:
            if let transition = Housekeeping.handle(message, &state, &effects) { return transition }
            if case .client(.read(let call, _)) = message {
                state.settings.reached(.staleReadRefused)
                effects.add(.fail([call], state.tooStale("no leader is known")))
            }
            return .stay
        }
    }
}
