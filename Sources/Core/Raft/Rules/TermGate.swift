/// Checks the term of a message before the role sees it (Raft, Figure 2, "Rules for Servers"; dissertation §4.2.3 and
/// §9.6).
///
/// 1. A message with a lower term is refused or dropped.
/// 2. A higher term is adopted, except from a pre-vote or a granted vote.
/// 3. A node that hears a leader refuses votes, whatever their term, except in a leadership transfer.
/// 4. It also ignores a witness that acts as a leader. Without a leader it cannot, because the id may have a new owner.
enum TermGate {
    /// The highest term that a node adopts. Elections alone never reach it. `Term.next` of the highest possible term is
    /// that term again, so a node could vote twice in it.
    private static let lastTerm = Term(.max >> 1)
    /// How far a message's term may be above this node's. Pre-votes keep the terms of correct nodes close together.
    /// Without this limit, one message from a faulty or hostile peer could move a cluster to the last term, in which no
    /// further election is possible.
    private static let greatestStep: UInt64 = 1 << 32

    private static func isBelievable(_ term: Term, _ state: borrowing NodeState) -> Bool {
        term <= lastTerm && term.rawValue <= state.currentTerm.rawValue + greatestStep
    }

    private static func isWitness(_ node: NodeID, _ state: borrowing NodeState) -> Bool {
        node != state.leader && state.membership.current?.member(node)?.isWitness == true
    }

    /// Handles everything that the term alone decides. Returns nil if the role must handle the message.
    ///
    /// - Parameters:
    ///   - isPassive: Whether the role is a follower or learner, which continues after it adopts a term.
    ///   - hearsLeader: The condition of rule 3: this node heard a leader within the minimum election timeout or, if it
    ///     is the leader, a quorum answered within it. Evaluated only for vote requests and witnesses.
    static func check(
        _ message: Message, isPassive: Bool, hearsLeader: (borrowing NodeState) -> Bool, _ state: inout NodeState,
        _ effects: inout Effects
    ) -> Transition? {
        switch message {
        case .peer(.request(let request, _)) where !isBelievable(request.term, state):
            effects.alarm(
                "request of node \(request.sender) ignored: its term \(request.term) is too far above this node's, \(state.currentTerm); check that node's data directory and certificate"
            )
            return .stay
        case .peer(.reply(let reply, let from)) where !isBelievable(reply.term, state):
            effects.alarm(
                "reply of node \(from) ignored: its term \(reply.term) is too far above this node's, \(state.currentTerm); check that node's data directory and certificate"
            )
            return .stay
        case .peer(.request(.vote(let request), let path)):
            if request.isTransfer, isWitness(request.candidate, state), hearsLeader(state) { return .stay }
            return checkVote(request, path, isPassive: isPassive, hearsLeader: hearsLeader(state), &state, &effects)
        case .peer(.request(.timeoutNow, _)), .peer(.request(.readIndex, _)):
            return nil
        case .peer(.request(let request, let path)):
            if request.term < state.currentTerm {
                if let refusal = refusal(of: request, in: state.currentTerm) {
                    state.answer(path, refusal, &effects)
                }
                return .stay
            }
            if state.membership.current?.hasWitnesses == true, isWitness(request.sender, state), hearsLeader(state) {
                effects.warn("request of node \(request.sender) ignored: a witness neither leads nor passes entries on")
                return .stay
            }
            return adopt(request.term, isPassive: isPassive, &state, &effects)
        case .peer(.reply(.readIndex(let reply), let from)) where reply.id == ReadIndexRequest.surveyID:
            // Its term is ignored. A member that is cut off from the leader must not depose it this way.
            state.survey.note(reply, from: from, in: state.membership.current)
            state.unreachable.recordContact(from)
            return .stay
        case .peer(.reply(let reply, _)):
            if case .vote(let vote) = reply { state.pace.noteAnswer(in: vote.round) }
            guard let (term, isRejection) = termOf(reply) else { return nil }
            if term < state.currentTerm { return .stay }
            if term == state.currentTerm { return nil }
            // Only a refusal can teach a higher term. A vote granted in a later term cannot answer a request of this
            // node (R02, R05).
            guard isRejection else { return .stay }
            state.settings.reached(.termLearnedFromReply)
            state.adopt(term, &effects)
            return isPassive ? .stay : .become(state.passiveRole)
        default:
            return nil
        }
    }

    private static func checkVote(
        _ request: VoteRequest, _ path: any ReplyPath, isPassive: Bool, hearsLeader: Bool, _ state: inout NodeState,
        _ effects: inout Effects
    ) -> Transition? {
        if (hearsLeader && !request.isTransfer) || request.term < state.currentTerm {
            if hearsLeader, state.leader == state.me { state.settings.reached(.leaderRefusedVote) }
            if hearsLeader, request.phase == .preVote { state.settings.reached(.preVoteRefusedForLeader) }
            Voting.refuse(request, path, &state, &effects)
            return .stay
        }
        // A pre-vote names the term that would come next, and nobody has entered it yet.
        if request.phase == .preVote { return nil }
        return adopt(request.term, isPassive: isPassive, &state, &effects)
    }

    private static func adopt(
        _ term: Term, isPassive: Bool, _ state: inout NodeState, _ effects: inout Effects
    ) -> Transition? {
        guard term > state.currentTerm else { return nil }
        state.settings.reached(.termLearnedFromRequest)
        state.adopt(term, &effects)
        return isPassive ? nil : .handOver(state.passiveRole)
    }

    /// The term in a reply, and whether the reply is a refusal. Nil for a granted pre-vote, because its term has not
    /// begun.
    private static func termOf(_ reply: PeerReply) -> (Term, isRejection: Bool)? {
        switch reply {
        case .vote(let reply):
            reply.phase == .preVote && reply.isGranted ? nil : (reply.term, !reply.isGranted)
        case .append(let reply): (reply.term, reply.outcome == .rejected)
        case .heartbeat(let reply): (reply.term, reply.isRejected)
        case .snapshot(let reply): (reply.term, reply.outcome == .rejected)
        case .readIndex(let reply): (reply.term, reply.index == nil)
        case .forward: nil
        }
    }

    private static func refusal(of request: PeerRequest, in term: Term) -> PeerReply? {
        switch request {
        case .append(let request):
            .append(AppendReply(term: term, stream: request.stream, sequence: request.sequence, outcome: .rejected))
        case .heartbeat(let request):
            .heartbeat(HeartbeatReply(term: term, stream: request.stream, round: request.round, isRejected: true))
        case .vote(let request):
            .vote(VoteReply(phase: request.phase, round: request.round, term: term, isGranted: false))
        case .snapshot(let request):
            .snapshot(
                SnapshotReply(
                    term: term, stream: request.stream, snapshot: request.manifest.id, outcome: .rejected))
        case .timeoutNow, .readIndex, .forward:
            nil
        }
    }
}
