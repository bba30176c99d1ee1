import Raft
import Testing

@testable import RaftServer

@Suite("Leadership that follows the writes")
struct LeaderPlacementRulesTests {
    /// Node 1 leads in zone a. Nodes 2 and 3 are in b, and 4 is in c. The period is 30 seconds.
    private struct Leader {
        var rules = LeaderPlacementRules(period: .seconds(30))
        var observation: LeaderPlacementRules.Observation

        init(
            learners: [NodeID] = [], preferredZone: String? = nil,
            change: (inout [ClusterConfiguration.Member]) -> Void = { _ in }
        ) throws {
            var members = zip(1...4 as ClosedRange<UInt64>, ["a", "b", "b", "c"]).map {
                ClusterConfiguration.Member(id: NodeID($0), address: "node:\($0)", zone: $1)
            }
            change(&members)
            let configuration = try ClusterConfiguration(
                voterSets: [members.map(\.id).filter { !learners.contains($0) }], members: members,
                policy: .init(preferredZone: preferredZone))
            observation = .init(
                now: .zero, leader: 1, term: 1, last: 1, configuration: configuration, steady: [2, 3, 4])
            _ = rules.move(observation)
        }

        /// Lets windows of ten seconds pass, each with these writes, and returns the target at the end of each.
        mutating func windows(_ count: Int, _ writes: [NodeID: UInt32], total: Int = 90) -> [NodeID?] {
            (0..<count).map { _ in
                for (member, count) in writes { rules.noteWrites(count, near: member) }
                observation.now += .seconds(5)
                #expect(rules.move(observation) == nil)
                observation.now += .seconds(5)
                observation.last = observation.last.advanced(by: total)
                return rules.move(observation)?.target
            }
        }
    }

    @Test("Leadership moves when one zone has had two thirds of the writes for the whole period")
    func moves() throws {
        var leader = try Leader()
        #expect(leader.windows(3, [4: 60]) == [nil, nil, 4])
    }

    @Test("The writes near all members of a zone count together, and a steady one of them is chosen")
    func zone() throws {
        var leader = try Leader()
        leader.observation.steady = [4]
        #expect(leader.windows(3, [2: 30, 3: 30]) == [nil, nil, nil])
        leader.observation.steady = [3, 4]
        #expect(leader.windows(1, [2: 30, 3: 30]) == [3])
    }

    @Test(
        "Smaller shares, the leader's own zone and unknown members move nothing",
        arguments: [[4: 59], [2: 45, 4: 45], [1: 90], [9: 90]] as [[NodeID: UInt32]])
    func stays(writes: [NodeID: UInt32]) throws {
        var leader = try Leader()
        #expect(leader.windows(6, writes).allSatisfy { $0 == nil })
    }

    @Test("Reports move nothing while the log hardly grows")
    func idle() throws {
        var leader = try Leader()
        #expect(leader.windows(6, [4: .max], total: 9).allSatisfy { $0 == nil })
    }

    @Test("The period begins again after a window with other writes, and in each term")
    func again() throws {
        var leader = try Leader()
        for other in [[2: 90], [:]] as [[NodeID: UInt32]] {
            #expect(leader.windows(2, [4: 90]) + leader.windows(1, other) == [nil, nil, nil])
        }
        #expect(leader.windows(2, [4: 90]) == [nil, nil])
        leader.observation.term = 3
        #expect(leader.rules.move(leader.observation) == nil)
        #expect(leader.windows(3, [4: 90]) == [nil, nil, 4])
    }

    @Test("Leadership goes to no learner, witness or member that must never lead")
    func unfit() throws {
        for var leader in [
            try Leader(learners: [4]), try Leader { $0[3].isWitness = true }, try Leader { $0[3].preference = .never },
        ] {
            #expect(leader.windows(4, [4: 90]).allSatisfy { $0 == nil })
        }
    }

    @Test("A preferred zone or member has precedence")
    func preferred() throws {
        for var leader in [try Leader(preferredZone: "a"), try Leader { $0[0].preference = .preferred }] {
            #expect(leader.windows(4, [4: 90]).allSatisfy { $0 == nil })
        }
    }
}
