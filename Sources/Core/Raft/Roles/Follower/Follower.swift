/// The actor for the follower role. It holds the node's state while this voter follows a leader or waits for one.
///
/// The Supervisor starts it. It ends when this node campaigns, loses its vote, or stops.
actor Follower: RoleActor {
    nonisolated let name = NodeRole.follower
    // Unchecked: a step never begins within another one.
    @exclusivity(unchecked) var rules = FollowerRules()
    let runner = RoleRunner<FollowerRules>()
    private let loop: any Loop
    nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    init(loop: any Loop) { self.loop = loop }

    func receive(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        let next = runner.step(&rules, &messages, now: now)
        runner.perform(with: executor)
        return next
    }
}

// What a follower does with each message. `Housekeeping` has those that all roles but the leader treat alike.
extension FollowerRules {
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition {
        if state.awaitedTurn != nil { noteNeed(message, &state) }
        if earlyPreVotes.hold(message, state) { return .stay }
        if case .peer(.reply(.readIndex(let reply), let from)) = message {
            // Its term is ignored. A member that is cut off from the leader must not depose it this way.
            if LinkWatch.isAnswer(reply) {
                state.linkWatch.note(reply, from: from, now: state.now)
                state.unreachable.recordContact(from)
                return .stay
            }
            state.reach.note(reply, from: from, now: state.now)
        }
        if let transition = TermGate.check(
            message, isPassive: true, hearsLeader: { $0.hasHeardLeaderRecently }, &state, &effects)
        {
            return transition
        }
        if let transition = Housekeeping.handle(message, &state, &effects) { return transition }
        switch message {
        case .peer(.request(.append(let request), let path)):
            return afterConfiguration(Following.append(request, path, &state, &effects), state)
        case .peer(.request(.heartbeat(let request), let path)):
            let transition = afterConfiguration(Following.heartbeat(request, path, &state, &effects), state)
            prepareForElection(state, &effects)
            return transition == .stay && state.mayLead && state.mustHonourLeaseUntil == nil
                && state.settings.shouldInject(.earlyCampaign)
                ? .become(.candidate(isTransfer: false)) : transition
        case .peer(.request(.snapshot(let request), let path)):
            return afterConfiguration(Following.snapshot(request, path, &state, &effects), state)
        case .local(.snapshotPiece(let piece)):
            return afterConfiguration(Following.pieceStored(piece, &state, &effects), state)
        case .peer(.request(.vote(let request), let path)):
            if Voting.answer(request, path, &state, &effects) { state.resetElectionTimer() }
            return .stay
        case .peer(.request(.timeoutNow(let request), _)):
            let transition = timeoutNow(request, state)
            if transition != .stay, request.isRequested { state.chosenTerm = state.currentTerm.next }
            return transition
        case .peer(.connectionBroke(let peer)):
            guard let suspicion = Suspicion(of: peer, state) else { return .stay }
            earlyPreVotes.suspicion = suspicion
            effects.add(.checkAddress(suspicion))
            return .stay
        case .peer(.found(let suspicion)):
            if suspicion.confirm(&state, &effects) { state.shortenElectionTimeout() }
            return .stay
        case .local(.campaign):
            let hasTurn = state.awaitedTurn.take() != nil
            if hasTurn || state.currentTerm == 0 { state.electionTimer.set(state.now) }
            return hasTurn ? tick(&state, &effects) : .stay
        case .admin(.initialize(_, let call)):
            Housekeeping.refuseInitialize(call, state, &effects)
            return .stay
        case .client(.read(let call, let consistency)):
            reads.add(call, consistency, state, &effects)
            return .stay
        case .peer(.reply(.readIndex(let reply), let from)):
            reads.note(reply, from: from, &state, &effects)
            return afterConfiguration(.stay, state)
        case .local(.tick):
            reads.tick(state, &effects)
            return tick(&state, &effects)
        case .local(.overslept(let duration)):
            reads.tick(state, &effects)
            if stopAt != nil { return tick(&state, &effects) }
            state.settings.reached(.followerOverslept)
            effects.warn("this node did not run for \(duration); its election timer was restarted")
            state.resetElectionTimer()
            return .stay
        default:
            return .stay
        }
    }

    /// Becomes a learner if this node has lost its vote. That can happen when a configuration is appended, restored by
    /// a truncation, or committed.
    private func afterConfiguration(_ transition: Transition, _ state: borrowing NodeState) -> Transition {
        transition == .stay && !state.mayCampaign ? .become(.learner) : transition
    }
}
