import Testing

@testable import Raft

@Suite("The configurations of rejoining members and standbys")
struct MembershipRepairTests {
    private let start: ClusterConfiguration

    init() throws {
        start = try ClusterConfiguration(
            voterSets: [[1, 2, 3]],
            members: (1...4).map { .init(id: NodeID($0), address: "n:\($0)", incarnation: Incarnation(rawValue: $0)) })
    }

    /// The next configuration, as a follower reads it.
    private func next(_ outcome: MembershipChange.Outcome) throws -> ClusterConfiguration {
        if case .refused(let error) = outcome { throw error }
        let next: ClusterConfiguration? = if case .next(let next) = outcome { next } else { nil }
        let read = try ClusterConfiguration(decoding: try #require(next).encoded)
        #expect(read == next)
        return read
    }

    private func ask(_ request: StandbyRequest) throws -> ClusterConfiguration {
        try next(MembershipChange.outcome(of: .standby(request), in: start) { _ in nil })
    }

    @Test("A voter keeps its binding until it has lost its vote, and needs no new cluster version to get it back")
    func voter() throws {
        let joint = try next(MembershipChange.rejoining(3, in: start))
        let demoted = try #require(MembershipChange.end(of: joint, requestedVoters: nil))
        #expect(demoted.voters == [1, 2] && demoted.member(3) == start.member(3))
        let open = try next(MembershipChange.rejoining(3, in: demoted))
        #expect(open.member(3) == .init(id: 3, address: "n:3", isPromotedWhenReady: true))
        #expect(open.removed == [.init(id: 3, incarnation: Incarnation(rawValue: 3))] && open.policy.version == .first)
        #expect(MembershipChange.undoing(joint, before: start) == start)
    }

    @Test("A learner rejoins as a learner")
    func learner() throws {
        #expect(try next(MembershipChange.rejoining(4, in: start)).member(4) == .init(id: 4, address: "n:4"))
    }

    @Test("A standby and a voter swap their roles, unless the change is taken back")
    func swap() throws {
        let marked = try ask(.mark(4, true))
        let joint = try next(MembershipChange.replacing(3, by: 4, in: marked))
        let end = try #require(MembershipChange.end(of: joint, requestedVoters: nil))
        #expect(end.voters == [1, 2, 4] && end.members.filter(\.isStandby).map(\.id) == [3])
        #expect(MembershipChange.undoing(joint, before: nil) == marked)
    }

    @Test("Settings for standbys are checked, and need cluster version 4")
    func settings() throws {
        for request in [StandbyRequest.mark(4, true), .delay(.seconds(1)), .pause(true)] {
            #expect(try ask(request).policy.version == .standbys)
        }
        for request in [StandbyRequest.mark(1, true), .mark(9, true), .delay(.zero), .delay(.seconds(Int64.max))] {
            #expect(throws: RaftError.self) { try ask(request) }
        }
    }

    @Test("A node stops only for a missing entry of its own incarnation")
    func oldCopy() {
        let desk = LeaderRulesTests.leader()
        let (own, last) = (desk.state.incarnation, desk.state.log.last.index)
        func loss(_ node: NodeID, _ incarnation: Incarnation, _ index: LogIndex) -> RaftError? {
            desk.state.learn([StoredIndex(node: node, incarnation: incarnation, index: index)], from: 2)
        }
        #expect(loss(1, own, last) == nil && loss(2, own, last.next) == nil)
        #expect(loss(1, Incarnation(rawValue: ~own.rawValue), last.next) == nil)
        #expect(loss(1, own, last.next)?.corruption == .oldCopy)
    }
}
