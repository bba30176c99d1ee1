import Testing

@testable import Raft

@Suite("What a member learns after its start")
struct StartSurveyTests {
    /// Node 1 has just started with two entries.
    private func started() -> Desk<FollowerRules> {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2])
        desk.state.survey.begin(in: 2, now: desk.now)
        desk.begin()
        return desk
    }

    private func answer(
        _ desk: Desk<some RoleRules>, from member: NodeID, term: Term = 2, committed: LogID = .zero, last: LogID = .zero
    ) {
        var reply = ReadIndexReply(term: term, id: ReadIndexRequest.surveyID, index: nil)
        reply.knowledge = ReadIndexReply.Knowledge(committed: committed, last: max(last, committed))
        desk.step([.reply(.readIndex(reply), from: member)])
    }

    private func grants(
        _ desk: Desk<some RoleRules>, _ phase: VoteRequest.Phase = .preVote, term: Term = 3, last: LogID
    ) -> Bool {
        if phase == .vote {
            var effects = Effects()
            desk.state.adopt(term, &effects)
        }
        return Voting.wouldGrant(
            VoteRequest(phase: phase, term: term, candidate: 2, lastLog: last, round: 1), desk.state)
    }

    @Test("It never votes for a candidate without an entry that another member knows to be committed")
    func committed() {
        let desk = started()
        answer(desk, from: 2)
        answer(desk, from: 3, committed: LogID(9, 2))
        desk.now += .seconds(3600)
        #expect(!grants(desk, last: LogID(8, 2)))
        #expect(grants(desk, last: LogID(9, 2)))
        #expect(desk.noLeaderReason?.hasPrefix("node 3 knows that entry 9@2 is committed") == true)
    }

    @Test("A silent member delays its vote by one election timeout, and not at all once a leader is heard")
    func silent() {
        let desk = started()
        answer(desk, from: 2)
        #expect(!grants(desk, last: LogID(2, 2)))
        desk.now += desk.state.timing.electionTimeout.lowerBound
        #expect(grants(desk, last: LogID(2, 2)))

        let led = started()
        let heartbeat = HeartbeatRequest(term: 2, leader: 2, stream: StreamID(1), round: 1, commit: 0, leaderCommit: 0)
        led.step([led.request(.heartbeat(heartbeat))])
        #expect(grants(led, last: LogID(2, 2)))
    }

    @Test("A newer log that is not known to be committed only delays the other candidates")
    func newerLog() {
        let desk = started()
        answer(desk, from: 2)
        answer(desk, from: 3, last: LogID(9, 2))
        #expect(!grants(desk, last: LogID(2, 2)))
        #expect(grants(desk, last: LogID(9, 2)))
        desk.now += desk.state.timing.electionTimeout.upperBound * 2
        #expect(grants(desk, last: LogID(2, 2)))
    }

    @Test("It gives no vote in a term that its directory lacks, but lets the terms grow")
    func forgottenVote() {
        let desk = started()
        answer(desk, from: 2)
        answer(desk, from: 3, term: 4)
        #expect(grants(desk, term: 4, last: LogID(2, 2)))
        #expect(!grants(desk, .vote, term: 4, last: LogID(2, 2)))
        #expect(grants(desk, .vote, term: 5, last: LogID(2, 2)))
    }

    @Test("An initial member gives its first vote only when it has met all others, and names those that are missing")
    func firstVote() {
        let desk = Desk(LearnerRules(), term: 0, voters: nil)
        desk.step([.admin(.initialize(Desk<LearnerRules>.configuration([1, 2, 3]), Caller().completion))])
        answer(desk, from: 2, term: 0)
        desk.now += .seconds(3600)
        #expect(!grants(desk, term: 1, last: LogID(1, 0)))
        #expect(desk.noLeaderReason?.contains("needs all initial members, and waits for node 3 at node-3.") == true)
        answer(desk, from: 3, term: 0)
        #expect(grants(desk, term: 1, last: LogID(1, 0)))
    }

    @Test("An initial member that has voted goes on asking the missing one, because the next term needs all again")
    func asksAfterVote() {
        let desk = Desk(LearnerRules(), term: 0, voters: nil)
        desk.step([.admin(.initialize(Desk<LearnerRules>.configuration([1, 2, 3]), Caller().completion))])
        var effects = Effects()
        _ = desk.state.persist(HardState(currentTerm: 1, votedFor: 2), &effects)
        desk.now += .seconds(3600)
        answer(desk, from: 2, term: 1)
        #expect(desk.state.survey.nextQuestion != nil)
        #expect(!grants(desk, .vote, term: 2, last: LogID(1, 0)))
        answer(desk, from: 3, term: 1)
        #expect(grants(desk, .vote, term: 2, last: LogID(1, 0)))
    }

    @Test("It campaigns in a random term while a member is silent, so that an old copy repeats none")
    func skippedTerms() {
        let desk = started()
        answer(desk, from: 2)
        let terms = (0..<10).map { _ in desk.state.drawElectionTerm() }
        #expect(Set(terms).count > 5 && terms.allSatisfy { $0 > 2 })
        answer(desk, from: 3)
        let next = desk.state.drawElectionTerm()
        #expect(next == 3)
    }

    @Test("A replica on a host needs only a majority, because the hosts have met already")
    func replica() {
        let desk = Desk(LearnerRules(), term: 0, voters: nil) {
            $0.environment.share = HostShare(MemoryBudget(byteCount: 1 << 20), rests: false, noticeDelay: .zero)
        }
        desk.step([.admin(.initialize(Desk<LearnerRules>.configuration([1, 2, 3]), Caller().completion))])
        let needsAllVoters = desk.state.needsAllVoters
        #expect(!needsAllVoters && grants(desk, term: 1, last: LogID(1, 0)))
    }
}
