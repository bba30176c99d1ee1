/// What a member learns from the others after its start, before it votes.
///
/// Its directory may be an old copy, or may have been bootstrapped a second time, and nothing in it shows that. Only the others
/// can know better (`docs/internals/safety/incarnations.md`, `Tests/Data/Model/Starts.pml`).
///
/// The question is a request for a read index in term 0, which every release refuses at once in every role.
struct StartSurvey: Sendable {
    private static let logInterval = Duration.seconds(60)

    /// Nil before the survey, and once this node has heard a leader.
    private var startedAt: Instant?
    /// When to ask the silent members again; nil if nobody is asked any more.
    private(set) var nextQuestion: Instant?
    private var answered: [NodeID] = []
    /// Those that have answered or asked. Either way, this node has recorded their incarnations.
    private var met: [NodeID] = []
    /// The newest entry that another member knows to be committed.
    private var committed: (entry: LogID, knownBy: NodeID)?
    /// The newest log of a member that can be elected.
    private var newestLog = LogID.zero
    private var termAtStart: Term = 0
    private var highestTerm: Term = 0
    private var loggedAt: Instant?

    mutating func begin(in term: Term, now: Instant) {
        termAtStart = term
        startedAt = now
        nextQuestion = now
    }

    /// Ends the wait, because a leader is at work. What is known to be committed stays true.
    mutating func end() {
        startedAt = nil
        nextQuestion = nil
    }

    /// Whether this node may have forgotten a vote in the term, as an old copy does. Pre-votes must still pass, so that the
    /// terms can grow beyond it.
    func mayHaveVoted(in term: Term) -> Bool { termAtStart < term && term <= highestTerm }

    /// Whether this node may vote for a candidate with this log, which may be its own.
    func admits(_ lastLog: LogID, _ state: borrowing NodeState) -> Bool {
        if let committed, lastLog < committed.entry { return false }
        guard let startedAt else { return true }
        // Once each initial member has met all others, every survivor recognizes a second incarnation.
        if state.needsAllVoters, lastLog == state.log.last { return unmetVoters(state).isEmpty }
        let timeout = state.timing.electionTimeout
        let waited = state.now - startedAt
        if waited < timeout.lowerBound, !silentMembers(state).isEmpty { return false }
        // A member that has just started does not know what it had committed. So the newest log gets time to win.
        return lastLog >= newestLog || waited >= timeout.upperBound * 2
    }

    /// Whether this node has heard no leader since its start, and some member has not answered.
    func isIncomplete(_ state: borrowing NodeState) -> Bool {
        startedAt != nil && silentMembers(state).contains { !met.contains($0) }
    }

    private func silentMembers(_ state: borrowing NodeState) -> [NodeID] {
        let me = state.me
        return (state.membership.current?.members ?? []).map(\.id).filter { $0 != me && !answered.contains($0) }
    }

    private func unmetVoters(_ state: borrowing NodeState) -> [NodeID] {
        let me = state.me
        return (state.membership.current?.voters ?? []).filter { $0 != me && !met.contains($0) }
    }

    // MARK: Questions and answers

    /// Asks the silent members, if that is due.
    mutating func ask(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard state.leader != state.me else { return end() }
        guard let startedAt, let due = nextQuestion, state.now >= due else { return }
        let timeout = state.timing.electionTimeout.lowerBound
        let silent = silentMembers(state)
        let isOverdue = state.now - startedAt >= timeout
        // Also after a vote: the next term clears it, and this node then needs all voters again.
        let awaitsVoters = state.hasOnlyFirstConfiguration && !unmetVoters(state).isEmpty
        guard isOverdue ? awaitsVoters : !silent.isEmpty else {
            nextQuestion = nil
            return
        }
        let next = state.now + timeout / 4
        nextQuestion = isOverdue ? next : min(next, startedAt + timeout)
        for member in silent {
            effects.add(
                .askReadIndex(member, ReadIndexRequest(term: 0, asker: state.me, id: ReadIndexRequest.surveyID)))
        }
        guard isOverdue, loggedAt.map({ state.now - $0 >= Self.logInterval }) ?? true, let text = text(state) else {
            return
        }
        loggedAt = state.now
        effects.warn("no leader can be elected: \(text)")
    }

    /// Notes the question of a member that has started, too. It can now answer, so it is asked at once.
    mutating func noteQuestion(from member: NodeID, now: Instant) {
        guard nextQuestion != nil, !met.contains(member) else { return }
        met.append(member)
        nextQuestion = now
    }

    mutating func note(_ reply: ReadIndexReply, from member: NodeID, in configuration: ClusterConfiguration?) {
        if !answered.contains(member) { answered.append(member) }
        if !met.contains(member) { met.append(member) }
        if startedAt != nil { highestTerm = max(highestTerm, reply.term) }
        guard let knowledge = reply.knowledge else { return }
        if knowledge.committed > committed?.entry ?? .zero { committed = (knowledge.committed, member) }
        if configuration?.isVoter(member) == true, configuration?.isWitness(member) == false {
            newestLog = max(newestLog, knowledge.last)
        }
    }

    // MARK: Status

    /// Says who is missing for the first election; nil if nobody is known to be.
    func text(_ state: borrowing NodeState) -> String? {
        guard state.needsAllVoters, let configuration = state.membership.current else { return nil }
        let unmet = startedAt == nil ? [] : unmetVoters(state)
        let unreachable = state.unreachable
        let missing = configuration.voters.compactMap { voter -> String? in
            if let failure = unreachable.failure(of: voter) { return failure }
            return unmet.contains(voter) ? "node \(voter) at \(configuration.address(of: voter) ?? "")" : nil
        }
        guard !missing.isEmpty else { return nil }
        guard !IndexGap.isBefore(state.log.last.index) else {
            return
                "the first election after a restore needs all its members, and waits for \(missing.joined(separator: ", ")). Restore them with the same file and options. If one is lost or still refuses, stop all members and restore each again, if need be with another --members. To join a cluster that already serves, replace this member instead"
        }
        return
            "the first election needs all initial members, and waits for \(missing.joined(separator: ", ")). If the list of members is wrong, begin again with empty directories. If the cluster has run before, node \(state.me) has lost its data: start it on its own directory, replace it, or use `raft recover` on a member that has the data"
    }

    /// Says which committed entry this node lacks; nil if it is not known to lack any.
    func textOfLack(_ state: borrowing NodeState) -> String? {
        guard let committed, state.log.last < committed.entry else { return nil }
        return
            "node \(committed.knownBy) knows that entry \(committed.entry) is committed, but the log of node \(state.me) ends at \(state.log.last), so it votes only for a member that has that entry. If all of those are lost for good, use `raft recover`"
    }
}

extension NodeState {
    /// Whether no election is known to have begun since a bootstrap or a restore. A vote proves that all voters have granted a
    /// pre-vote, and so have met each other.
    var needsAllVoters: Bool { hardState.votedFor == nil && hasOnlyFirstConfiguration }

    /// Whether the log has only the configuration of a bootstrap or a restore.
    ///
    /// Hosts meet for all their groups at once: they agree on a new group's members, and wait for each other after a restore.
    fileprivate var hasOnlyFirstConfiguration: Bool {
        guard settings.environment.share == nil else { return false }
        let last = log.last
        guard last == membership.currentID, let configuration = membership.current else { return false }
        let isBeginning = last == LogID(term: 0, index: 1) || (last == log.purged && IndexGap.isBefore(last.index))
        return isBeginning && configuration.members.allSatisfy { $0.incarnation == nil }
    }

    /// Returns the term for an election.
    ///
    /// An old copy would repeat a term that a silent member has seen. That member would take the new entries for its own, and
    /// never notice the loss. So a random number of terms is left out.
    mutating func drawElectionTerm() -> Term {
        guard survey.isIncomplete(self) else { return currentTerm.next }
        return Term(currentTerm.next.rawValue &+ random.next() % 1000)
    }

    /// What this node answers in the survey of another member.
    var knowledge: ReadIndexReply.Knowledge {
        let committed = log.term(at: knownCommit).map { LogID(term: $0, index: knownCommit) }
        return ReadIndexReply.Knowledge(committed: committed ?? log.purged, last: log.last)
    }

    /// Called at the end of each step while the survey asks.
    @inline(never)
    mutating func continueSurvey(_ effects: inout Effects) {
        var continued = survey
        continued.ask(self, &effects)
        survey = continued
    }
}
