import Testing

@testable import Raft

@Suite("Candidates that lack entries of a witness")
struct OutdatedCandidatesTests {
    /// Node 3 is a witness that knows of entry 4. Node 2 was the leader, and has stopped.
    private func witness() -> Desk<FollowerRules> {
        let desk = Desk(FollowerRules(), me: 3, term: 2, log: [1, 1, 2, 2], leader: 2) {
            $0.environment.isWitness = true
        }
        desk.begin()
        return desk
    }

    private func ask(_ desk: Desk<FollowerRules>, from candidate: NodeID = 1, last: LogID = LogID(2, 1)) -> [String] {
        let request = VoteRequest(
            phase: .preVote, term: 3, candidate: candidate, lastLog: last, round: 1, isTransfer: false)
        desk.step([desk.request(.vote(request))])
        return desk.effects.compactMap { if case .note(let note) = $0 { note.text } else { nil } }
    }

    @Test("A witness says which log is too short, through which entry, and which voter must be started")
    func reported() throws {
        let desk = witness()
        #expect(ask(desk) == [])
        #expect(desk.noLeaderReason == nil, "another voter may still win")
        let timeout = desk.state.timing.electionTimeout.upperBound
        var lines: [String] = []
        for _ in 0..<10 {
            desk.now += timeout
            lines += ask(desk)
        }
        let reason = try #require(desk.noLeaderReason)
        #expect(
            reason
                == "the log of node 3 ends at 4@2, but that of node 1 ends at 2@1, so node 3 must not vote for it; start node 2 at node-2 to get the missing entries"
        )
        #expect(lines.count == 1 && lines[0].hasPrefix("no leader can be elected: \(reason)"), "\(lines)")

        #expect(ask(desk, from: 2, last: LogID(4, 2)) == [])
        #expect(desk.noLeaderReason == nil, "node 2 can be elected")
    }

    @Test("The reason ends when a leader is heard, or when the candidate no longer asks")
    func ended() {
        for hearsLeader in [true, false] {
            let desk = witness()
            let timeout = desk.state.timing.electionTimeout.upperBound
            for _ in 0..<7 {
                _ = ask(desk)
                desk.now += timeout
            }
            #expect(desk.noLeaderReason != nil)
            if hearsLeader { desk.state.lastLeaderContact = desk.now } else { desk.now += timeout * 5 }
            #expect(desk.noLeaderReason == nil)
        }
    }

    @Test("A voter that can lead reports nothing, because it will campaign itself")
    func mayLead() {
        let desk = Desk(FollowerRules(), me: 3, term: 2, log: [1, 1, 2, 2])
        desk.begin()
        for _ in 0..<10 {
            #expect(ask(desk) == [])
            desk.now += desk.state.timing.electionTimeout.upperBound
        }
        #expect(desk.noLeaderReason == nil)
    }
}
