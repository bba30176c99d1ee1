import Testing

@testable import Raft

@Suite("Whether members may stop")
struct StopRulesTests {
    /// Node 1 leads, and each node has its own zone.
    private func group(_ count: UInt64 = 3, unreached: [NodeID: [NodeID]] = [:]) -> StopRules.Group {
        let members = (1...count).map { number in
            var member = StopRules.Member(NodeID(number))
            member.zone = "zone-\(number)"
            member.unreached = unreached[member.id] ?? []
            return member
        }
        return StopRules.Group(leader: 1, members: members)
    }

    private func obstacle(_ ids: Set<NodeID>, _ group: StopRules.Group) -> StopRules.Obstacle? {
        StopRules.obstacle(toStopping: ids, in: group)
    }

    @Test("A majority of the voters must be left, to which a learner does not belong")
    func majority() {
        #expect(obstacle([1, 2], group(5)) == nil)
        #expect(obstacle([1, 2], group(4)) == .tooFewVoters(leftCount: 2))
        var group = group()
        group.members[2].isVoter = false
        #expect(obstacle([3], group) == nil)
        #expect(obstacle([2], group) == .tooFewVoters(leftCount: 1))
    }

    @Test("Nobody may stop without a leader, or while the voters change")
    func unsettled() {
        var group = group()
        group.isJoint = true
        #expect(obstacle([3], group) == .votersChange)
        group.leader = nil
        #expect(obstacle([3], group) == .noLeader)
    }

    @Test("A member with a fault does not count and is not ready, but may stop itself")
    func faults() {
        func check(_ text: String, _ change: (inout StopRules.Member) -> Void) {
            var group = group()
            change(&group.members[1])
            let refusal = StopRules.refusal(ofStopping: [3], in: group)
            #expect(refusal?.hasSuffix("1 would be left; node 2 \(text)") == true)
            #expect(obstacle([2], group) == nil)
            #expect(StopRules.unreadiness(of: 2, in: group) == "it \(text)")
        }
        check("does not answer") { $0.answers = false }
        check("has a full disk") { $0.isFull = true }
        check("does not serve: it starts") { $0.problem = "it starts" }
        check("has a state that differs") { $0.differs = true }
        check("cannot be reached by the leader") { $0.isReachedByLeader = false }
        check("does not follow the leader") { $0.followsLeader = false }
        check("stores nothing") { $0.stall = "stores nothing" }
        check("is catching up") { $0.isCaughtUp = false }
    }

    @Test("A member that differs on purpose counts as a vote, while an open voter keeps the state that answered")
    func intendedDifference() {
        var group = group()
        group.members[1].differs = true
        #expect(obstacle([3], group) == .tooFewVoters(leftCount: 1))
        group.members[1].differsOnPurpose = true
        #expect(obstacle([3], group) == nil)
        #expect(obstacle([1], group) == nil)
        group.members[2].differs = true
        group.members[2].differsOnPurpose = true
        #expect(obstacle([1], group) == .tooFewVoters(leftCount: 0))
    }

    @Test("A closed leader may stop although a member is behind, which it could never fill")
    func closedLeader() {
        var group = group()
        group.members[1].differs = true
        group.members[2].isCaughtUp = false
        #expect(obstacle([2], group) == .tooFewVoters(leftCount: 1))
        group.members[0].differs = true
        #expect(obstacle([1], group) == nil && obstacle([2], group) == nil)
        group.members[2].answers = false
        #expect(obstacle([1], group) == .tooFewVoters(leftCount: 1))
    }

    @Test("A voter with every acknowledged write must be left")
    func data() {
        var group = group(4)
        group.members[2].isWitness = true
        group.members[3].isVoter = false
        #expect(obstacle([1], group) == nil)
        group.holders = [1]
        #expect(obstacle([1], group) == .noData)
        group.holders = nil
        group.members[1].isWitness = true
        #expect(obstacle([1], group) == .noData)
    }

    @Test("Enough zones must be left; a witness is none, and a learner only if the voters reach it")
    func zones() {
        var group = group(4)
        group.durableZones = 2
        group.members[2].isWitness = true
        group.members[3].isVoter = false
        #expect(obstacle([1], group) == nil)
        #expect(obstacle([1, 4], group) == .tooFewZones(leftCount: 1))
        group.members[1].unreached = [4]
        #expect(obstacle([1], group) == .brokenLinks([BrokenLink(from: 2, to: 4)]))
        group.members[1].unreached = []
        group.members[3].unreached = [2]
        #expect(obstacle([1], group) == .brokenLinks([BrokenLink(from: 4, to: 2)]))
    }

    @Test(
        "The others must reach each other in both directions",
        arguments: [BrokenLink(from: 2, to: 3), BrokenLink(from: 3, to: 2)])
    func direction(link: BrokenLink) {
        let group = group(unreached: [link.from: [link.to]])
        #expect(obstacle([1], group) == .brokenLinks([link]))
        #expect(obstacle([2], group) == nil && obstacle([3], group) == nil)
    }

    @Test("Any connected majority with the data is enough, but not one voter that alone reaches a majority")
    func connectedMajority() {
        #expect(obstacle([1], group(5, unreached: [2: [3, 4]])) == nil)
        #expect(obstacle([1], group(5, unreached: [5: [2, 3]])) == nil)
        #expect(obstacle([1], group(5, unreached: [3: [4, 5], 4: [5]])) != nil)
        var group = group(5, unreached: [2: [3, 4]])
        group.holders = [1, 2]
        #expect(obstacle([1], group) != nil)
    }

    @Test("A broken link makes the followers at its ends unready, if it keeps another member from stopping")
    func readiness() {
        func unready(_ group: StopRules.Group) -> [NodeID] {
            group.members.map(\.id).filter { StopRules.unreadiness(of: $0, in: group) != nil }
        }
        #expect(unready(group(unreached: [2: [3]])) == [2, 3])
        #expect(unready(group(unreached: [2: [1]])) == [2])
        #expect(unready(group(5, unreached: [2: [3]])) == [])
        var group = group(5, unreached: [2: [3, 5], 4: [5]])
        group.members[4].answers = false
        #expect(unready(group) == [2, 3, 5])
    }
}
