/// The actor for the learner role. It holds the node's state while this node has no vote or belongs to no cluster.
///
/// The Supervisor starts it. It ends when a configuration gives this node a vote, or the node stops.
actor Learner: RoleActor {
    nonisolated let name = NodeRole.learner
    var rules = LearnerRules()
    let runner = RoleRunner<LearnerRules>()
    private let loop: any Loop
    nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    init(loop: any Loop) { self.loop = loop }

    func receive(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        let next = runner.step(&rules, &messages, now: now)
        runner.perform(with: executor)
        return next
    }
}

// What a learner does with each message. `Housekeeping` has those that all roles but the leader treat alike.
extension LearnerRules {
    mutating func handle(_ message: Message, _ state: inout NodeState, _ effects: inout Effects) -> Transition {
        if let transition = TermGate.check(
            message, isPassive: true, hearsLeader: { $0.hasHeardLeaderRecently }, &state, &effects)
        {
            return transition
        }
        if let transition = Housekeeping.handle(message, &state, &effects) { return transition }
        switch message {
        case .peer(.request(.append(let request), let path)):
            let transition = Following.append(request, path, &state, &effects)
            return transition == .stay && state.mayCampaign ? .become(.follower) : transition
        case .peer(.request(.heartbeat(let request), let path)):
            return Following.heartbeat(request, path, &state, &effects)
        case .peer(.request(.snapshot(let request), let path)):
            return Following.snapshot(request, path, &state, &effects)
        case .local(.snapshotPiece(let piece)):
            let transition = Following.pieceStored(piece, &state, &effects)
            return transition == .stay && state.mayCampaign ? .become(.follower) : transition
        case .peer(.request(.vote(let request), let path)):
            // This node's configuration may be old. The candidate may know that this node is a voter.
            _ = Voting.answer(request, path, &state, &effects)
            return .stay
        case .client(.read(let call, let consistency)):
            reads.add(call, consistency, state, &effects)
            return .stay
        case .peer(.reply(.readIndex(let reply), let from)):
            reads.note(reply, from: from, &state, &effects)
            return .stay
        case .local(.tick), .local(.overslept):
            reads.tick(state, &effects)
            inquireIfForgotten(state, &effects)
            return .stay
        case .admin(.initialize(let configuration, let call)):
            return initialize(configuration, call, &state, &effects)
        default:
            return .stay  // Only voters obey a request to start an election.
        }
    }
}
