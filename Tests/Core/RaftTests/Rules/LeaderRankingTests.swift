import Testing

@testable import Raft

@Suite("The ranking of voters")
struct LeaderRankingTests {
    private typealias Voter = LeaderRanking.Voter
    private typealias Flaw = @Sendable (inout Voter) -> Void

    /// What makes a voter lose by each criterion, from the most important one on.
    private static let flaws: [(criterion: LeaderRanking.Criterion, apply: Flaw)] = [
        (.commits, { $0.canCommit = false }), (.health, { $0.health = .slow }),
        (.permission, { $0.isPermitted = false }), (.links, { $0.missedCount = 1 }),
        (.preference, { $0.isPreferred = false }), (.writes, { $0.isAtWrites = false }),
    ]

    private func voter(_ id: NodeID, _ flaws: [Flaw] = []) -> Voter {
        var voter = Voter(id)
        (voter.isPreferred, voter.isAtWrites) = (true, true)
        for flaw in flaws { flaw(&voter) }
        return voter
    }

    private func advantage(of voter: Voter, over leader: Voter) -> LeaderRanking.Criterion? {
        LeaderRanking(leader: leader, candidates: [voter], distances: QuorumDistances(of: []) { _ in nil })
            .advantage(of: voter)
    }

    @Test("A criterion outweighs all later ones", arguments: flaws.indices)
    func order(at position: Int) {
        let worse = voter(1, [Self.flaws[position].apply])
        let better = voter(2, Self.flaws[(position + 1)...].map(\.apply))
        #expect(advantage(of: better, over: worse) == Self.flaws[position].criterion)
        #expect(advantage(of: worse, over: better) == nil)
    }

    @Test("A voter on probation takes over only from a leader with a fault", arguments: flaws.indices)
    func probation(at position: Int) {
        let (criterion, flaw) = Self.flaws[position]
        let doubted = voter(2, [{ $0.isOnProbation = true }])
        let isFault = [.commits, .health, .links].contains(criterion)
        #expect(advantage(of: doubted, over: voter(1, [flaw])) == (isFault ? criterion : nil))
        #expect(advantage(of: voter(1), over: doubted) == nil, "a leader on probation stays")
    }

    @Test("A voter that refuses commands takes over only to commit, or to repair the leader")
    func refusing() {
        let trapped = voter(2, [{ $0.health = .trapped }])
        #expect(advantage(of: trapped, over: voter(1, [{ $0.health = .full }])) == nil)
        #expect(advantage(of: trapped, over: voter(1, [{ $0.health = .awaitsRepair }])) == .health)
        #expect(advantage(of: trapped, over: voter(1, [{ $0.canCommit = false }])) == .commits)
    }

    @Test("A probation doubles with each fault after it, up to 64 minutes, and is forgotten an hour after its end")
    func doubling() throws {
        var (probations, now) = (Probations<NodeID>(), Instant.zero)
        func fault() throws -> Int64 {
            probations.begin(1, now: now)
            return (try #require(probations.end(of: 1, now: now)) - now).components.seconds
        }
        #expect(try fault() == 60)
        now += .seconds(59)
        #expect(try fault() == 60, "a fault during a probation only prolongs it")
        now += .seconds(60)
        for expected in [120, 240, 480, 960, 1920, 3840, 3840] as [Int64] {
            #expect(probations.subjects(now: now).isEmpty)
            #expect(try fault() == expected)
            now += .seconds(expected)
        }
        now += .seconds(3600)
        #expect(try fault() == 60)
    }

    @Test("A link flaps from its second failure on, until it has worked for a while")
    func flapping() {
        var (link, now) = (LinkRecord(), Instant.zero)
        func pass(_ seconds: Int, isSilent: Bool) -> Bool {
            for _ in 0..<seconds {
                now += .seconds(1)
                link.note(isSilent: isSilent, now: now, memory: .seconds(10))
            }
            return link.isFlapping
        }
        #expect(!pass(30, isSilent: true) && !pass(9, isSilent: false))
        #expect(pass(1, isSilent: true) && pass(9, isSilent: false))
        #expect(!pass(1, isSilent: false) && !pass(5, isSilent: true))
    }
}
