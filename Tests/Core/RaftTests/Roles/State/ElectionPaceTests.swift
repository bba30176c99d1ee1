import Testing

@testable import Raft

@Suite("Elections get longer when their answers come too late")
struct ElectionPaceTests {
    @Test("Late answers to rounds of one length double it once, up to 64 times the usual length")
    func doubles() {
        var pace = ElectionPace()
        for round in 1...3 as ClosedRange<UInt64> { pace.noteExpiry(of: round, stretchedBy: 1) }
        pace.noteAnswer(in: 9)
        #expect(pace.factor == 1, "rounds without answers show a partition, not a slow network")
        for round in 1...3 as ClosedRange<UInt64> { pace.noteAnswer(in: round) }
        #expect(pace.factor == 2)
        for round in 10...20 as ClosedRange<UInt64> {
            pace.noteExpiry(of: round, stretchedBy: pace.factor)
            pace.noteAnswer(in: round)
        }
        pace.stretch()
        pace.noteAnswer(in: 1)
        #expect(pace.factor == 64)
        pace.restore()
        pace.noteAnswer(in: 20)
        #expect(pace.isUsual)
    }

    @Test("One long write is a stall; two in a row allow longer ones, until a short one follows")
    func writes() {
        var pace = ElectionPace()
        let limits = ([2, 3, 100, 100, 0] as [Int]).map { seconds in
            pace.noteWrite(took: .seconds(seconds))
            return pace.longestWrite(usually: .seconds(1))
        }
        #expect(limits == [.seconds(1), .seconds(8), .seconds(12), .seconds(64), .seconds(1)])
    }

    @Test("A candidate's next round is twice as long after a late answer")
    func candidate() throws {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2])
        desk.begin()
        func nextRound() throws -> Duration {
            desk.now = try #require(desk.summary.timerStartedAt) + .seconds(2)
            desk.step([.tick])
            return (desk.state.electionTimer.deadline ?? .zero) - desk.now
        }
        let first = desk.rules.round
        for _ in 0..<5 { #expect(try nextRound() <= .seconds(2)) }
        desk.step([.reply(.vote(VoteReply(phase: .preVote, round: first, term: 3, isGranted: true)), from: 2)])
        #expect((.seconds(2)...(.seconds(4))).contains(try nextRound()))
    }

    @Test("A follower returns to the usual timeouts only when its leader has committed an entry of its term")
    func follower() {
        let desk = Desk(FollowerRules(), term: 3, log: [1, 3], leader: 2, lastContact: .zero)
        desk.state.pace.stretch()
        for commit in [1, 2] as [LogIndex] {
            let beat = HeartbeatRequest(
                term: 3, leader: 2, stream: StreamID(1), round: 1, commit: commit, leaderCommit: commit)
            for _ in 0..<2 { desk.step([desk.request(.heartbeat(beat))]) }
            let factor = desk.state.pace.factor
            #expect(factor == (commit == 2 ? 1 : 2))
        }
    }

    @Test("A leader that never got an answer waits twice as long next time", arguments: [false, true])
    func leader(wasAnswered: Bool) {
        let desk = LeaderRulesTests.leader(isSettled: wasAnswered)
        desk.now += .seconds(2)
        #expect(desk.step([.tick]).transition == .become(.follower))
        let factor = desk.state.pace.factor
        #expect(factor == (wasAnswered ? 1 : 2))
    }

    @Test("A follower does not campaign while its vote for another is on its way to the disk")
    func voteInProgress() {
        let desk = Desk(FollowerRules(), term: 2, log: [1, 2])
        desk.begin()
        for _ in 0..<2 { desk.state.pace.noteWrite(took: .seconds(3)) }
        let vote = VoteRequest(phase: .vote, term: 3, candidate: 2, lastLog: LogID(2, 2), round: 1)
        desk.step([desk.request(.vote(vote))])
        desk.now += .seconds(2)
        #expect(desk.step([.tick]).transition == .stay)
        desk.step([.durable(desk.lastWrite!)])
        desk.now += .seconds(2)
        #expect(desk.step([.tick]).transition == .become(.candidate(isTransfer: false)))
    }
}
