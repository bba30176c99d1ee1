import Logging
import TestSupport
import Testing

@testable import Raft

@Suite("Leadership transfer in a cluster", .live, .timeLimit(.minutes(20)))
struct RaftNodeLeadershipTests {
    @Test("60, M12: leadership moves to the chosen member, and an impossible transfer is refused with its own error")
    func transfers() async throws {
        let cluster = try await LocalCluster([1, 2, 3])
        _ = try await cluster.propose(1)
        func leader() throws -> RaftNode<Counter> {
            try #require(cluster.nodes.values.first { $0.status.role == .leader })
        }
        let first = try leader()
        let (me, target) = (first.status.id, NodeID(first.status.id == 1 ? 2 : 1))
        let itself = await #expect(throws: RaftError.self) { try await first.leadership.transfer(to: me) }
        #expect(itself?.code == .alreadyLeader)
        let stranger = await #expect(throws: RaftError.self) { try await first.leadership.transfer(to: 9) }
        #expect(stranger?.code == .unknownNode)
        let follower = try #require(cluster.nodes[target])
        let elsewhere = await #expect(throws: RaftError.self) { try await follower.leadership.transfer(to: me) }
        #expect(elsewhere?.code == .notLeader)

        try await first.leadership.prefer(target, .never, timeout: .seconds(60))
        #expect(first.leadership.preference(of: target) == .never)
        let banned = await #expect(throws: RaftError.self) { try await first.leadership.transfer(to: target) }
        #expect(banned?.code == .mayNotLead)
        try await first.leadership.prefer(target, .ordinary, timeout: .seconds(60))
        let term = first.status.currentTerm
        try await first.leadership.transfer(to: target)
        #expect(try await cluster.propose(1) == 2)
        // The caller is answered before the status is published, and another election may follow at once.
        try await first.until(within: .seconds(60)) { $0.currentTerm > term }
        await cluster.stop()
    }
}
