import Testing

@testable import Raft

@Suite("Detecting that a leader's process has ended")
struct SuspicionTests {
    private func follower(
        leases: Duration? = nil, joinedExistingCluster: Bool = false, preference: LeadershipPreference = .ordinary
    ) throws -> Desk<FollowerRules> {
        let members = [1, 2, 3].map { id in
            ClusterConfiguration.Member(
                id: NodeID(id), address: "node-\(id)", preference: id == 1 ? preference : .ordinary)
        }
        let desk = Desk(
            FollowerRules(), term: 5, log: [1, 5], leader: 2, lastContact: .seconds(100),
            joinedExistingCluster: joinedExistingCluster,
            configuration: try ClusterConfiguration(voters: members, leaseWindow: leases))
        desk.begin()
        desk.now += .ms(50)
        return desk
    }

    private func suspicion(_ desk: Desk<FollowerRules>) -> Suspicion {
        Suspicion(leader: 2, term: 5, since: desk.now)
    }

    @Test("When the leader's connection closes, a follower probes the leader and changes nothing else")
    func asks() throws {
        let desk = try follower()
        desk.expect(.connectionBroke(from: 2), .stay, [.checkAddress(suspicion(desk))])
    }

    @Test("When another node's connection closes, nothing happens")
    func others() throws {
        try follower().expect(.connectionBroke(from: 3))
    }

    @Test("If the leader is gone, the follower campaigns within a heartbeat interval and votes for others at once")
    func gone() throws {
        let desk = try follower()
        let suspicion = suspicion(desk)
        desk.now += .ms(1)
        desk.expect(.found(suspicion), .stay, [.note(.info)]) {
            $0.leader = nil
            $0.lastLeaderContact = nil
            $0.timerStartedAt = desk.now
        }
        let deadline = desk.rules.deadline(desk.state)!
        #expect((desk.now...desk.now + .ms(100)).contains(deadline))
        let granted = VoteReply(phase: .preVote, round: 8, term: 6, isGranted: true)
        desk.expect(
            desk.request(
                .vote(VoteRequest(phase: .preVote, term: 6, candidate: 3, lastLog: LogID(2, 5), round: 8))),
            .stay, [.reply(.vote(granted))])
        desk.now = deadline
        desk.expect(.tick, .become(.candidate(isTransfer: false)))
    }

    @Test("The first four rounds of that campaign last one or two heartbeat intervals, later ones a full timeout")
    func shortRounds() throws {
        let desk = Desk(CandidateRules(), term: 5, log: [1, 5])
        desk.state.shortenElectionTimeout()
        desk.begin()
        for round in 1...6 {
            let deadline = desk.rules.deadline(desk.state)!
            let range: ClosedRange<Duration> = round <= 4 ? .ms(100)...(.ms(200)) : .ms(1000)...(.ms(2000))
            #expect((desk.now + range.lowerBound...desk.now + range.upperBound).contains(deadline), "round \(round)")
            desk.now = deadline
            desk.step([.tick])
        }
    }

    @Test("A split vote after the loss of a resting leader costs at most two heartbeat intervals")
    func roundAfterRest() throws {
        let desk = Desk(CandidateRules(), term: 5, log: [1, 5], leader: 2)
        desk.state.restTerm = 5
        desk.state.endRest()
        desk.begin()
        let deadline = desk.rules.deadline(desk.state)!
        #expect((desk.now + .ms(100)...desk.now + .ms(200)).contains(deadline))
    }

    @Test("A member that should never lead waits one heartbeat interval longer than others")
    func neverLeads() throws {
        let desk = try follower(preference: .never)
        desk.step([.found(suspicion(desk))])
        let deadline = desk.rules.deadline(desk.state)!
        #expect((desk.now + .ms(200)...desk.now + .ms(300)).contains(deadline))
    }

    @Test("A leader that was heard since the probe, or a different leader, is not given up")
    func heardSince() throws {
        let desk = try follower()
        let suspicion = suspicion(desk)
        desk.state.lastLeaderContact = desk.now + .ms(1)
        desk.now += .ms(2)
        desk.expect(.found(suspicion))
        desk.expect(.found(Suspicion(leader: 2, term: 4, since: desk.now)))
        desk.expect(.found(Suspicion(leader: 3, term: 5, since: desk.now)))
    }

    @Test("With leader leases no probe is sent or considered, because reads may rely on this node's promise")
    func leases() throws {
        let desk = try follower(leases: .ms(900))
        desk.expect(.connectionBroke(from: 2))
        desk.expect(.found(suspicion(desk)))
    }

    @Test("A node without a vote does not probe")
    func withoutVote() throws {
        try follower(joinedExistingCluster: true).expect(.connectionBroke(from: 2))
    }
}
