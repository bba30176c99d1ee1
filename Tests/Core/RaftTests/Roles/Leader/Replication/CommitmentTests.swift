import Testing

@testable import Raft

@Suite("The commit rule")
struct CommitmentTests {
    /// The index that node 1 would commit in term 4, with its whole log durable and these match indexes of the others.
    func index(
        log: [Term], matches: [LogIndex], commit: LogIndex = 0, nextVoters: [NodeID]? = nil
    ) -> LogIndex? {
        let voters = (0...matches.count).map { NodeID(UInt64($0 + 1)) }
        let desk = Desk(LeaderRules(), term: 4, log: log, commit: commit, voters: voters, nextVoters: nextVoters)
        let progress = matches.enumerated().map { offset, match in
            var progress = Progress(peer: NodeID(UInt64(offset + 2)), nextIndex: 1, now: .zero)
            progress.streamStarted(StreamID(1), nextIndex: match.next, now: .zero)
            progress.sent(last: match, bytes: 0, now: .zero)
            _ = progress.accepted(sequence: 1, through: match, now: .zero)
            return progress
        }
        return Commitment.index(desk.state.membership.current!, progress: progress, desk.state)
    }

    @Test("It is the highest index that a majority has, in any order of the peers (R03)")
    func majority() {
        #expect(index(log: [4, 4, 4, 4], matches: [1, 3]) == 3)
        #expect(index(log: [4, 4, 4, 4], matches: [3, 1]) == 3)
        #expect(index(log: [4, 4, 4, 4, 4], matches: [5, 1, 2, 3]) == 3)
        #expect(index(log: [4, 4, 4, 4, 4], matches: [1, 2, 3, 5]) == 3)
        #expect(index(log: [4, 4, 4, 4], matches: [1, 1, 1]) == 1, "two of four are no majority")
        #expect(index(log: [4, 4], matches: []) == 2)
    }

    @Test("It never goes below the commit index, and never commits an entry of an older term directly (Figure 8)")
    func terms() {
        #expect(index(log: [4, 4, 4], matches: [2, 2], commit: 2) == nil)
        #expect(index(log: [1, 2, 4], matches: [2, 2]) == nil)
        #expect(index(log: [1, 2, 4], matches: [2, 3]) == 3)
        #expect(index(log: [1, 2, 3], matches: [3, 3]) == nil)
    }

    /// The index that node 1 in zone a would commit in term 4, if entries are to be durable in so many zones.
    func index(
        in count: Int, _ peers: [(zone: String?, match: LogIndex)], learners: Int = 0, witness: NodeID? = nil,
        log: [Term] = [4, 4, 4, 4]
    ) throws -> LogIndex? {
        let members = (["a"] + peers.map(\.zone)).enumerated().map { offset, zone in
            let id = NodeID(UInt64(offset + 1))
            return ClusterConfiguration.Member(id: id, address: "n:\(id)", zone: zone, isWitness: id == witness)
        }
        let configuration = try ClusterConfiguration(
            voterSets: [members.dropLast(learners).map(\.id)], members: members, policy: .init(durableZones: count))
        let desk = Desk(LeaderRules(), term: 4, log: log, configuration: configuration)
        let progress = peers.enumerated().map { offset, peer in
            var progress = Progress(peer: NodeID(UInt64(offset + 2)), nextIndex: 1, now: .zero)
            progress.streamStarted(StreamID(1), nextIndex: peer.match.next, now: .zero)
            progress.facts.hasAnsweredHeartbeat = true
            progress.sent(last: peer.match, bytes: 0, now: .zero)
            _ = progress.accepted(sequence: 1, through: peer.match, now: .zero)
            return progress
        }
        return Commitment.index(configuration, progress: progress, desk.state)
    }

    @Test("With copies in two zones an entry waits for the second one, even if a majority has it")
    func zones() throws {
        #expect(try index(in: 1, [("a", 4), ("b", 0)]) == 4)
        #expect(try index(in: 2, [("a", 4), ("b", 0)]) == nil)
        #expect(try index(in: 2, [("a", 4), ("b", 3)]) == 3)
        #expect(try index(in: 2, [("a", 2), ("b", 4)]) == 4)
        #expect(try index(in: 2, [("b", 4), ("b", 0), ("c", 0)]) == nil, "a majority is needed besides")
        #expect(try index(in: 3, [("b", 4), ("b", 4), ("c", 2)]) == 2)
    }

    @Test("Learners count for their zone; witnesses and members without a zone count for none")
    func zonesOfOthers() throws {
        #expect(try index(in: 2, [("a", 4), ("a", 4), ("b", 3)], learners: 1) == 3)
        #expect(try index(in: 2, [("b", 1), ("c", 4)], witness: 3) == 1)
        #expect(try index(in: 2, [(nil, 4), (nil, 4)]) == nil)
        #expect(try index(in: 2, [("a", 4), (nil, 4), ("b", 2)]) == 2)
    }

    @Test("An older entry is not committed because another zone lags: it waits for one of this term (Figure 8)")
    func zonesAndTerms() throws {
        #expect(try index(in: 2, [("a", 3), ("b", 2)], log: [1, 2, 4]) == nil)
        #expect(try index(in: 2, [("a", 3), ("b", 3)], log: [1, 2, 4]) == 3)
    }

    @Test("A joint configuration needs a majority of each set, not of their union (R11)")
    func joint() {
        #expect(index(log: [4, 4], matches: [2, 2, 0, 0], nextVoters: [1, 4, 5]) == nil)
        #expect(index(log: [4, 4], matches: [2, 2, 1, 0], nextVoters: [1, 4, 5]) == 1)
        #expect(index(log: [4, 4], matches: [2, 2, 0, 2], nextVoters: [1, 4, 5]) == 2)
    }
}
