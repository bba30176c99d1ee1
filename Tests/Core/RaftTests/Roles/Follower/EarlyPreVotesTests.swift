import Testing

@testable import Raft

@Suite("A follower is ready for the end of its leader")
struct EarlyPreVotesTests {
    private let desk = Desk(FollowerRules(), term: 5, log: [1, 5], leader: 2, lastContact: .seconds(100))

    init() { desk.begin() }

    private func preVote(round: UInt64 = 8) -> Message {
        desk.request(.vote(VoteRequest(phase: .preVote, term: 6, candidate: 3, lastLog: LogID(2, 5), round: round)))
    }

    private func answer(isGranted: Bool, round: UInt64 = 8) -> Act {
        .reply(.vote(VoteReply(phase: .preVote, round: round, term: isGranted ? 6 : 5, isGranted: isGranted)))
    }

    private func heartbeat() -> [Act] {
        desk.now += .ms(100)
        let request = HeartbeatRequest(term: 5, leader: 2, stream: StreamID(1), round: 1, commit: 0, leaderCommit: 0)
        return desk.step([desk.request(.heartbeat(request))]).acts
    }

    @Test("A candidate's latest pre-vote waits for the check of the leader, and is granted if that is gone")
    func granted() {
        desk.step([.connectionBroke(from: 2)])
        desk.expect(preVote(round: 7))
        desk.expect(preVote())
        let acts = desk.step([.found(Suspicion(leader: 2, term: 5, since: desk.now))]).acts
        #expect(acts == [.note(.info), answer(isGranted: true)])
    }

    @Test("It is refused when the leader is heard again, and later ones do not wait")
    func refused() {
        desk.step([.connectionBroke(from: 2), preVote()])
        #expect(heartbeat().last == answer(isGranted: false))
        desk.expect(preVote(round: 9), .stay, [answer(isGranted: false, round: 9)])
    }

    @Test("If the check has no result, it is answered at the election timeout")
    func noResult() {
        desk.step([.connectionBroke(from: 2), preVote()])
        desk.now += .seconds(2)
        #expect(desk.step([.tick]).acts == [answer(isGranted: true)])
    }

    @Test("Once per second it asks for connections to the other followers")
    func connections() {
        let acts = (0...30).flatMap { _ in heartbeat() }
        #expect(acts.count { $0 == .prepareConnections(to: [3]) } == 3)
    }
}
