/// Linearizable reads on a node that is not the leader. It asks the leader, for all waiting reads together, from which
/// index they can be served, and then waits for its own state machine (dissertation §6.4).
///
/// A reply counts only if it comes from the leader that was asked, in the same term, while this node still follows it.
///
/// The read index is also an ``AnnouncedCommit``, so the reads need not wait for a heartbeat.
struct RemoteReads: Sendable {
    private struct Reader {
        let call: PendingCall
        let consistency: ReadConsistency
    }
    private struct Question {
        let id: UInt64
        let term: Term
        let leader: NodeID
        /// When the question was first asked. The reply covers every write acknowledged before this moment.
        let askedAt: Instant
        var repeatAt: Instant
        /// No read may join later: the question confirms the leader only for reads that began before it.
        let readers: [Reader]
    }
    private static let maximumCount = 32
    private var waiting: [Reader] = []
    /// The unanswered questions, in order. To a distant leader a question may follow before the last one is answered.
    private var questions: [Question] = []
    /// The shortest time in which the leader of `askedTerm` has answered.
    private var shortestAnswer: Duration?
    private var askedTerm: Term = 0
    /// When the next question may follow, if reads wait for that.
    private var nextAt: Instant?

    private var count: Int { questions.reduce(waiting.count) { $0 + $1.readers.count } }

    mutating func add(
        _ call: PendingCall, _ consistency: ReadConsistency, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        guard state.leader != nil, state.leaderHint != nil else {
            return effects.add(.fail([call], Self.refusal(of: consistency, state, "no leader is known")))
        }
        if count >= state.settings.maximumWaitingCalls { waiting.removeAll { $0.call.isSettled } }
        guard count < state.settings.maximumWaitingCalls else {
            return effects.add(.fail([call], state.tooManyReads()))
        }
        waiting.append(Reader(call: call, consistency: consistency))
    }

    /// Asks on behalf of all waiting reads. Fails the reads whose leader has changed. Called once per step.
    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) {
        if let question = questions.first, question.term != state.currentTerm || question.leader != state.leader {
            state.settings.reached(.followerReadAborted)
            return fail("the leader changed", state, &effects)
        }
        nextAt = nil
        // The question reveals the term, so the term must be durable first.
        guard !waiting.isEmpty, state.isTermDurable, mayAsk(state.now) else { return }
        guard let leader = state.leader else { return fail("no leader is known", state, &effects) }
        if askedTerm != state.currentTerm { (askedTerm, shortestAnswer) = (state.currentTerm, nil) }
        let asked = Question(
            id: state.random.next(), term: state.currentTerm, leader: leader, askedAt: state.now,
            repeatAt: state.now + patience(state), readers: waiting)
        if waiting.count > 1 { state.settings.reached(.followerReadsShared) }
        waiting = []
        questions.append(asked)
        ask(asked, state, &effects)
    }

    /// Whether another question may be asked now. A near leader answers one at a time, so that reads share a question.
    private mutating func mayAsk(_ now: Instant) -> Bool {
        guard let last = questions.last else { return true }
        guard let shortestAnswer, shortestAnswer >= RoundTrip.farAway, questions.count < Self.maximumCount else {
            return false
        }
        let moment = last.askedAt + shortestAnswer / 16
        if now < moment { nextAt = moment }
        return now >= moment
    }

    /// How long to wait for an answer before the question is repeated.
    private func patience(_ state: borrowing NodeState) -> Duration {
        max(state.timing.heartbeatInterval, (shortestAnswer ?? .zero) * 2)
    }

    private func ask(_ question: Question, _ state: borrowing NodeState, _ effects: inout Effects) {
        let mayUseLease = question.readers.allSatisfy { $0.consistency == .lease }
        var request = ReadIndexRequest(
            term: question.term, asker: state.me, id: question.id, mayUseLease: mayUseLease)
        request.incarnation = state.incarnation
        effects.add(.askReadIndex(question.leader, request))
    }

    mutating func note(
        _ reply: ReadIndexReply, from: NodeID, _ state: inout NodeState, _ effects: inout Effects
    ) {
        guard let at = questions.firstIndex(where: { $0.id == reply.id }), case let asked = questions[at],
            asked.leader == from, reply.term == asked.term, asked.term == state.currentTerm,
            asked.leader == state.leader
        else { return }
        guard let index = reply.index else {
            return fail("node \(from) could not answer", state, &effects)
        }
        questions.remove(at: at)
        let time = state.now - asked.askedAt
        shortestAnswer = min(shortestAnswer ?? time, time)
        state.learnCommit(through: index)
        state.orderApply(&effects)
        state.freshness.note(at: asked.askedAt, index: index)
        state.settings.reached(.followerReadServed)
        effects.add(.serveReads(asked.readers.map(\.call), at: index))
    }

    /// Repeats the question in case it or the reply was lost. Gives up after the election timeout.
    mutating func tick(_ state: borrowing NodeState, _ effects: inout Effects) {
        for at in questions.indices where state.now >= questions[at].repeatAt {
            guard state.now - questions[at].askedAt < state.timing.electionTimeout.upperBound else {
                return fail("node \(questions[at].leader) does not answer", state, &effects)
            }
            questions[at].repeatAt = state.now + patience(state)
            ask(questions[at], state, &effects)
        }
    }

    var deadline: Instant? { earliest(nextAt, questions.lazy.map(\.repeatAt).min()) }

    /// Fails all waiting reads. The error says only that they were not served; the caller can try again on any node.
    mutating func fail(_ reason: String, _ state: borrowing NodeState, _ effects: inout Effects) {
        let readers = questions.flatMap(\.readers) + waiting
        questions = []
        nextAt = nil
        waiting = []
        for reader in readers {
            effects.add(.fail([reader.call], Self.refusal(of: reader.consistency, state, reason)))
        }
    }

    private static func refusal(
        of consistency: ReadConsistency, _ state: borrowing NodeState, _ reason: String
    ) -> RaftError {
        guard case .noOlderThan = consistency else { return state.notLeader() }
        state.settings.reached(.staleReadRefused)
        return state.tooStale(reason)
    }
}
