import Testing

@testable import Raft

@Suite("A candidate's rules")
struct CandidateRulesTests {
    typealias CandidateDesk = Desk<CandidateRules>

    func question(_ phase: VoteRequest.Phase, _ term: Term, _ desk: CandidateDesk, isTransfer: Bool = false) -> Act {
        .requestVotes(
            desk.state.membership.current!.voters.filter { $0 != 1 },
            VoteRequest(
                phase: phase, term: term, candidate: 1, lastLog: desk.state.log.last, round: desk.rules.round,
                isTransfer: isTransfer))
    }

    func granted(
        _ phase: VoteRequest.Phase, _ term: Term, by voter: NodeID, round: UInt64
    ) -> Message {
        .reply(.vote(VoteReply(phase: phase, round: round, term: term, isGranted: true)), from: voter)
    }

    func refused(
        _ phase: VoteRequest.Phase, _ term: Term, by voter: NodeID, round: UInt64
    ) -> Message {
        .reply(.vote(VoteReply(phase: phase, round: round, term: term, isGranted: false)), from: voter)
    }

    /// A candidate whose own vote of term 3 is durable and which has sent its vote requests.
    func voting(voters: [NodeID] = [1, 2, 3], nextVoters: [NodeID]? = nil) -> CandidateDesk {
        let desk = Desk(CandidateRules(isTransfer: true), term: 2, log: [1, 2], voters: voters, nextVoters: nextVoters)
        desk.begin()
        desk.step([.durable(desk.lastWrite!)])
        #expect(desk.rules.phase == .vote)
        return desk
    }

    @Test("A candidate first sends pre-votes: it persists nothing and keeps its term")
    func preVote() {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2], leader: 3, lastContact: .zero)
        let (transition, acts) = desk.begin()
        #expect(transition == .stay)
        #expect(acts == [question(.preVote, 3, desk)])
        #expect(desk.summary.hardState == HardState(currentTerm: 2))
        #expect(desk.summary.leader == nil)
        #expect(desk.summary.lastLeaderContact == .zero, "a campaign keeps the time of the last heartbeat")
        #expect(desk.summary.timerStartedAt == desk.now)
    }

    @Test("After a won pre-vote it raises the term, votes for itself and asks others only once that is durable")
    func startsVote() {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2])
        desk.begin()
        desk.now += .ms(10)
        let own = HardState(currentTerm: 3, votedFor: 1)
        desk.expect(
            granted(.preVote, 3, by: 2, round: desk.rules.round), .stay, [.write([.hardState(own)])]
        ) {
            $0.hardState = own
            $0.timerStartedAt = nil  // starts when the own vote is durable
        }
        desk.expect(.tick)
        desk.now += .ms(10)
        let (_, acts) = desk.step([.durable(desk.lastWrite!)])
        #expect(acts == [question(.vote, 3, desk)])
        #expect(desk.rules.granted == [1])
        #expect(desk.summary.timerStartedAt == desk.now)
        #expect(desk.summary.durableHardState == own)
    }

    @Test("A majority of votes elects the candidate; its own vote counts once it is durable")
    func wins() {
        let desk = voting(voters: [1, 2, 3, 4, 5])
        let round = desk.rules.round
        desk.expect(granted(.vote, 3, by: 4, round: round))
        desk.expect(granted(.vote, 3, by: 4, round: round))  // twice is once
        desk.expect(granted(.vote, 3, by: 2, round: round), .become(.leader), [.note(.info)])
    }

    @Test("A joint configuration needs a majority of each set")
    func joint() {
        let desk = voting(voters: [1, 2, 3], nextVoters: [3, 4, 5])
        let round = desk.rules.round
        desk.expect(granted(.vote, 3, by: 2, round: round))
        desk.expect(granted(.vote, 3, by: 4, round: round))
        desk.expect(granted(.vote, 3, by: 5, round: round), .become(.leader), [.note(.info)])
    }

    @Test("A vote from a node that is not a voter does not count")
    func strangers() {
        let desk = voting()
        desk.expect(granted(.vote, 3, by: 8, round: desk.rules.round))
        desk.expect(granted(.vote, 3, by: 9, round: desk.rules.round))
    }

    @Test("An answer to another round, phase or term does not count in this one (D1, D2, R01, R37)")
    func staleVotes() {
        let desk = voting()
        let round = desk.rules.round
        desk.expect(granted(.vote, 3, by: 2, round: round &+ 1))
        desk.expect(granted(.preVote, 4, by: 2, round: round))
        desk.expect(granted(.vote, 2, by: 2, round: round))
        desk.expect(granted(.vote, 4, by: 2, round: round))
        #expect(desk.rules.granted == [1])
        #expect(desk.summary.hardState.currentTerm == 3, "a grant of a later term does not change the term (R05)")
    }

    @Test("After a failed round a new pre-vote begins with no votes, a new number and a new timeout")
    func failedRound() {
        let desk = voting(voters: [1, 2, 3, 4, 5])
        let round = desk.rules.round
        desk.step([granted(.vote, 3, by: 2, round: round)])
        desk.now = desk.rules.deadline(desk.state)!
        let (transition, acts) = desk.step([.tick])
        #expect(transition == .stay)
        #expect(desk.rules.phase == .preVote)
        #expect(desk.rules.granted == [1])
        #expect(desk.rules.round != round)
        #expect(acts == [question(.preVote, 4, desk)], "the transfer flag belongs to the first round only")
        #expect(desk.summary.timerStartedAt == desk.now)
        // A late vote of the failed round does not count in this one.
        desk.expect(granted(.vote, 3, by: 3, round: round))
        #expect(desk.rules.granted == [1])
    }

    @Test("A leadership transfer skips the pre-vote, and its vote requests carry the transfer flag")
    func transferFlag() {
        let desk = Desk(CandidateRules(isTransfer: true), term: 2, log: [1, 2])
        let own = HardState(currentTerm: 3, votedFor: 1)
        desk.expectBegin(.stay, [.write([.hardState(own)])]) { $0.hardState = own }
        let (_, acts) = desk.step([.durable(desk.lastWrite!)])
        #expect(acts == [question(.vote, 3, desk, isTransfer: true)])
    }

    @Test("A refusal with a higher term, also of a pre-vote, is adopted and ends the campaign (D2, R02, R32)")
    func higherTerm() {
        for phase in [VoteRequest.Phase.preVote, .vote] {
            let desk = phase == .vote ? voting() : Desk(CandidateRules(), term: 3, log: [1, 2])
            if phase == .preVote { desk.begin() }
            let round = desk.rules.round
            desk.expect(
                refused(phase, 7, by: 2, round: round), .become(.follower),
                [.write([.hardState(HardState(currentTerm: 7))])]
            ) { $0.hardState = HardState(currentTerm: 7) }
        }
    }

    @Test("A refusal of the same or a lower term changes nothing")
    func refusedVote() {
        let desk = voting()
        desk.expect(refused(.vote, 3, by: 2, round: desk.rules.round))
        desk.expect(refused(.vote, 1, by: 2, round: desk.rules.round))
    }

    @Test("When another node leads this term the candidate becomes a follower, which handles the message")
    func leaderAppears() {
        let stream = StreamID(9)
        let append = PeerRequest.append(
            AppendRequest(term: 3, leader: 2, stream: stream, previous: .zero, leaderCommit: 0, entries: []))
        let heartbeat = PeerRequest.heartbeat(
            HeartbeatRequest(term: 3, leader: 2, stream: stream, round: 0, commit: 0, leaderCommit: 0))
        for request in [append, heartbeat] {
            let desk = voting()
            desk.expect(desk.request(request), .handOver(.follower))
        }
    }

    @Test("A leader of an older term learns the current term")
    func oldLeader() {
        let desk = voting()
        let heartbeat = HeartbeatRequest(
            term: 2, leader: 2, stream: StreamID(9), round: 6, commit: 0, leaderCommit: 0)
        desk.expect(
            desk.request(.heartbeat(heartbeat)), .stay,
            [.reply(.heartbeat(HeartbeatReply(term: 3, stream: StreamID(9), round: 6, isRejected: true)))])
    }

    @Test(
        "During its pre-vote it can vote for another candidate as a follower would; afterwards it has voted for itself"
    )
    func otherCandidates() {
        func ask(_ term: Term) -> PeerRequest {
            .vote(VoteRequest(phase: .vote, term: term, candidate: 2, lastLog: LogID(2, 2), round: 5))
        }
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2])
        desk.begin()
        let voted = HardState(currentTerm: 2, votedFor: 2)
        let yes = PeerReply.vote(VoteReply(phase: .vote, round: 5, term: 2, isGranted: true))
        desk.expect(
            desk.request(ask(2)), .become(.follower), [.write([.hardState(voted)], replies: [yes])]
        ) { $0.hardState = voted }

        let other = voting()
        other.expect(
            other.request(ask(3)), .stay,
            [.reply(.vote(VoteReply(phase: .vote, round: 5, term: 3, isGranted: false)))])
        other.expect(
            other.request(ask(4)), .handOver(.follower), [.write([.hardState(HardState(currentTerm: 4))])]
        ) { $0.hardState = HardState(currentTerm: 4) }
    }

    @Test("A sole voter leads in a new term once its own vote is durable, without asking anyone (D16)")
    func soleVoter() {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2], voters: [1])
        let own = HardState(currentTerm: 3, votedFor: 1)
        desk.expectBegin(.stay, [.write([.hardState(own)])]) { $0.hardState = own }
        desk.expect(.durable(desk.lastWrite!), .become(.leader), [.note(.info)]) {
            $0.durableHardState = own
            $0.timerStartedAt = desk.now
        }
    }

    @Test("No pre-vote is requested until the current term is durable")
    func waitsForTerm() {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2])
        var effects = Effects()
        desk.state.adopt(6, &effects)
        guard case .write(_, let id, _)? = effects.takeAll().first else { return #expect(Bool(false), "no write") }
        let (_, acts) = desk.begin()
        #expect(acts == [])
        let (_, later) = desk.step([.durable(id)])
        #expect(later == [question(.preVote, 7, desk)])
    }

    @Test("The end of an older disk write does not count as its own vote")
    func olderWrite() {
        let desk = Desk(CandidateRules(isTransfer: true), term: 2, log: [1, 2])
        var effects = Effects()
        desk.state.adopt(3, &effects)
        guard case .write(_, let id, _)? = effects.takeAll().first else { return #expect(Bool(false), "no write") }
        desk.begin()
        desk.expect(.durable(id)) { $0.durableHardState = HardState(currentTerm: 3) }
        #expect(desk.rules.granted == [])
    }

    @Test("A candidate that was suspended for a while begins a new round")
    func overslept() {
        let desk = voting()
        let (transition, acts) = desk.step([.overslept(.seconds(2))])
        #expect(transition == .stay)
        #expect(acts == [.note(.warning), question(.preVote, 4, desk)])
        #expect(desk.rules.granted == [1])
    }

    @Test("A candidate that learns of its removal stops campaigning (M9)")
    func removed() {
        let desk = voting()
        let (transition, acts) = desk.step([.removed(by: 2)])
        #expect(transition == .become(.follower) && acts == [.note(.warning)] && desk.isRemoved)
    }
}
