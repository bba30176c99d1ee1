import Testing

@testable import Raft

@Suite("Whom a round for reads asks")
struct ReadStreakTests {
    typealias Leaders = LeaderRulesTests

    private func asked(_ desk: Desk<LeaderRules>, by messages: [Message]) -> [NodeID] {
        desk.step(messages).acts.compactMap { if case .heartbeat(let peer, _) = $0 { peer } else { nil } }
    }

    private func read(_ desk: Desk<LeaderRules>) -> [NodeID] { asked(desk, by: [.read(PendingCall())]) }

    private func isServed(_ desk: Desk<LeaderRules>, after peers: NodeID...) -> Bool {
        desk.step(peers.map { Leaders.beats($0, round: desk.rules.reads.round) }).acts == [.serveReads(1, at: 3)]
    }

    /// A leader whose last read node 3 has confirmed first.
    private func leader() -> Desk<LeaderRules> {
        let desk = Leaders.leader()
        #expect(read(desk) == [2, 3] && isServed(desk, after: 3))
        return desk
    }

    @Test("Reads that follow each other closely ask the first to answer, and a read after a pause asks all")
    func streak() {
        let desk = leader()
        #expect(!isServed(desk, after: 2))
        for _ in 0..<3 { #expect(read(desk) == [3] && isServed(desk, after: 3)) }
        desk.now += .ms(2)
        #expect(read(desk) == [2, 3] && isServed(desk, after: 2))
        #expect(read(desk) == [2])
    }

    @Test("A peer that falls silent delays one read, by the leader's patience")
    func silence() {
        let desk = leader()
        #expect(read(desk) == [3])
        #expect(desk.rules.deadline(desk.state) == desk.now + ReadStreak.patience)
        desk.now += ReadStreak.patience
        #expect(asked(desk, by: [.tick]) == [2, 3] && isServed(desk, after: 2))
        #expect(desk.rules.deadline(desk.state) == desk.rules.nextHeartbeat)
        #expect(read(desk) == [2])
    }

    @Test("After a regular heartbeat, all are asked again")
    func regularHeartbeat() {
        let desk = leader()
        desk.rules.nextHeartbeat = desk.now
        desk.step([.tick])
        #expect(read(desk) == [2, 3])
    }

    @Test("Only as many are asked as a quorum needs, and no learner")
    func quorums() {
        let five = Leaders.leader(voters: [1, 2, 3, 4, 5], open: [2, 3, 4, 5])
        #expect(read(five) == [2, 3, 4, 5] && isServed(five, after: 3, 4, 5))
        #expect(read(five) == [3, 4] && !isServed(five, after: 3) && isServed(five, after: 4))

        let desk = Leaders.leader(voters: [1, 3, 4], learners: [2], open: [2, 3, 4])
        #expect(read(desk).sorted() == [2, 3, 4] && isServed(desk, after: 2, 3, 4))
        #expect(read(desk) == [3])
    }
}
