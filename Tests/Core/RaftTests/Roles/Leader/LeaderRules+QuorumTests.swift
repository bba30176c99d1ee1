import Testing

@testable import Raft

@Suite("Membership changes that would lose the quorum")
struct LeaderRulesQuorumTests {
    typealias Membership = LeaderRulesMembershipTests
    typealias LeaderDesk = Desk<LeaderRules>

    /// A leader whose members answer, except `silent`, which have not answered for more than an election timeout.
    static func leader(
        _ voters: [NodeID] = [1, 2, 3], learners: [NodeID] = [], silent: [NodeID]
    ) -> LeaderDesk {
        let desk = Membership.leader(voters: voters, learners: learners)
        let others = (voters + learners).filter { $0 != 1 }
        for peer in learners { Membership.meet(peer, desk) }
        Membership.settle(desk, others)
        _ = Membership.pass(.ms(1100), desk, answering: others.filter { !silent.contains($0) })
        return desk
    }

    static func ask(_ request: MembershipRequest, _ desk: LeaderDesk, isForced: Bool = false) -> Caller {
        let caller = Caller()
        let order = PendingMembershipChange(request: .membership(request), isForced: isForced, call: caller.completion)
        desk.step([.changeMembership(order)])
        return caller
    }

    @Test(
        "With one of three voters down, that voter can be removed, but no live one can",
        arguments: [
            .remove(2), .demote(2), .remove(1), .demote(1), .replaceVoters([1, 3], keepingOthers: true),
            .replaceVoters([3], keepingOthers: false),
        ] as [MembershipRequest])
    func living(_ request: MembershipRequest) {
        let desk = Self.leader(silent: [3])
        let before = desk.state.log.last
        let refused = Self.ask(request, desk)
        #expect(refused.error?.code == .quorumAtRisk && refused.error?.outcome == .nothingHappened)
        #expect(refused.error?.message.contains("node 3 has not answered for 1.1 seconds") == true)
        #expect(desk.state.log.last == before)
        #expect(Self.ask(.remove(3), desk).error == nil)
        #expect(desk.state.membership.current?.isJoint == true)
    }

    @Test("For a new leader, members that have not answered it count as silent")
    func newLeader() {
        let desk = LeaderRulesTests.leader(open: [2])
        #expect(Self.ask(.remove(2), desk).error?.message.contains("node 3 has not answered in this term") == true)
    }

    @Test("A silent learner is not promoted, even if its stream is open")
    func silentLearner() {
        let desk = Self.leader(learners: [4], silent: [4])
        let error = Self.ask(.promote(4), desk).error
        #expect(error?.code == .learnerLags && error?.message.contains("has not answered for") == true)
        #expect(Self.ask(.promote(4), Self.leader(learners: [4], silent: [])).error == nil)
    }

    @Test("Changes that affect no vote are accepted, so that a member that moved can be found")
    func otherChanges() {
        let desk = Self.leader(silent: [2, 3])
        #expect(Self.ask(.changeAddress(2, to: "b:2"), desk).error == nil)
        #expect(desk.state.membership.current?.address(of: 2) == "b:2")
    }

    @Test("A forced change that cannot be committed is reverted in time, and its caller is told")
    func takenBack() {
        let desk = Self.leader(silent: [3])
        let caller = Self.ask(.remove(2), desk, isForced: true)
        #expect(desk.state.membership.current?.voterSets == [[1, 2, 3], [1, 3]])
        let (transition, _) = Membership.pass(.ms(950), desk, answering: [2])
        #expect(transition == .stay && desk.state.membership.current?.voterSets == [[1, 2, 3]])
        Membership.settle(desk, 2)
        #expect(caller.error?.code == .quorumAtRisk && caller.error?.outcome == .nothingHappened)
        #expect(desk.isConfigurationCommitted && desk.state.membership.current?.removed.isEmpty == true)
    }

    @Test("The leader that began a change can revert it on request before it is committed")
    func redirected() {
        let desk = Self.leader(silent: [3])
        let (first, second) = (Self.ask(.remove(2), desk, isForced: true), Self.ask(.redirect(to: [1, 2, 3]), desk))
        #expect(first.error?.code == .changeRedirected)
        #expect(desk.state.membership.current?.voterSets == [[1, 2, 3]])
        Membership.settle(desk, 2)
        #expect(second.answerCount == 1 && second.error == nil)
    }

    @Test("A leader does not revert an earlier leader's change before an entry of its own term is committed")
    func inherited() {
        let desk = Membership.leader(voters: [1, 2, 3], nextVoters: [4, 5, 6], isSettled: false)
        let (transition, _) = Membership.pass(.seconds(4), desk, answering: [2, 3])
        #expect(transition == .become(.follower))
        #expect(desk.state.membership.current?.isJoint == true)
    }

    @Test("A learner whose promotion was reverted still waits for promotion")
    func wishKept() throws {
        func configuration(_ sets: [[NodeID]], isPromoted: Bool) throws -> ClusterConfiguration {
            try ClusterConfiguration(
                voterSets: sets,
                members: [1, 2, 3].map {
                    .init(id: $0, address: "node-\($0)", isPromotedWhenReady: isPromoted && $0 == 3)
                })
        }
        let before = try configuration([[1, 2]], isPromoted: true)
        let joint = try configuration([[1, 2], [1, 2, 3]], isPromoted: false)
        #expect(MembershipChange.undoing(joint, before: before) == before)
        #expect(try MembershipChange.undoing(joint, before: nil) == configuration([[1, 2]], isPromoted: false))
    }

    @Test("Addresses confirmed from the operator's list are written to the log, the leader's own last")
    func newAddresses() {
        let desk = Membership.leader { $0.addresses = [1: "new:1", 2: "new:2", 3: "new:3"] }
        desk.step([.foundElsewhere(2, at: "new:2")])
        _ = Membership.pass(.ms(100), desk, answering: [2, 3])
        #expect(desk.state.membership.current?.members.map(\.address) == ["node-1", "new:2", "node-3"])
        Membership.settle(desk, 2, 3)
        desk.step([.foundElsewhere(3, at: "new:3")])
        _ = Membership.pass(.ms(100), desk, answering: [2, 3])
        #expect(desk.state.membership.current?.members.map(\.address) == ["new:1", "new:2", "new:3"])
    }
}
