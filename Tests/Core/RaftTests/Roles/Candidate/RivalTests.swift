import Testing

@testable import Raft

@Suite("Candidates whose pre-votes cross")
struct RivalTests {
    private let desk = Desk(CandidateRules(), me: 2, term: 5, log: [1, 5])

    init() { desk.begin() }

    @discardableResult
    private func meet(_ rival: NodeID, logEnd: LogID = LogID(2, 5)) -> [Act] {
        let request = VoteRequest(phase: .preVote, term: 6, candidate: rival, lastLog: logEnd, round: 1)
        return desk.step([desk.request(.vote(request))]).acts
    }

    /// Grants the pre-vote, and returns whether the candidate then votes for itself.
    private func goesOn(with voter: NodeID) -> Bool {
        let reply = VoteReply(phase: .preVote, round: desk.rules.round, term: 6, isGranted: true)
        desk.step([.reply(.vote(reply), from: voter)])
        return desk.summary.hardState.votedFor == 2
    }

    @Test("With equal logs only the one with the lower id goes on", arguments: [1, 3] as [NodeID])
    func equalLogs(rival: NodeID) {
        meet(rival)
        #expect(goesOn(with: rival) == (rival == 3))
    }

    @Test("A rival with a newer log goes first, whatever its id")
    func newerLog() {
        meet(3, logEnd: LogID(3, 5))
        #expect(!goesOn(with: 1))
    }

    @Test("A rival with an older log is asked again at once, because it hears no leader any more")
    func olderLog() {
        let again = VoteRequest(phase: .preVote, term: 6, candidate: 2, lastLog: LogID(2, 5), round: desk.rules.round)
        #expect(meet(1, logEnd: LogID(1, 1)).last == Act(.requestVotes([1, 3], again)))
        #expect(goesOn(with: 1))
    }

    @Test("A rival that cannot win costs only one round")
    func onlyOnce() {
        meet(1)
        desk.now += .seconds(2)
        desk.step([.tick])
        meet(1)
        #expect(goesOn(with: 3))
    }

    @Test("With derived timers the wait for a leader is short, and a round outlasts the longest round trip")
    func derivedTimers() throws {
        let timing = ClusterTiming.needed(for: [.ms(40), .ms(60)], leaseWindow: nil, within: .ms(400)...(.seconds(9)))
        let desk = try Places.leader(policy: .init(timing: timing))
        for _ in 0..<50 {
            desk.state.resetElectionTimer()
            let wait = desk.state.electionTimer.deadline! - desk.now
            #expect(wait >= .ms(400) && wait < .ms(534))
            desk.state.shortenElectionTimeout()
            desk.state.startRoundTimer()
            let round = desk.state.electionTimer.deadline! - desk.now
            #expect(round > .ms(100))
        }
    }
}
