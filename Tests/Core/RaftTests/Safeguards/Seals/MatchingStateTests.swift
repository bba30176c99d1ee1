import TestSupport
import Testing

@testable import Raft

@Suite("While only the leader has the state that answered")
struct MatchingStateTests {
    /// The followers cannot restore the leader's snapshot, so they stay closed.
    private func stoppedCluster() throws -> SealLab {
        let odd = SealLab.Build(position: 1, restores: false)
        let lab = try SealLab([SealLab.Build(), odd, odd])
        try lab.claim()
        lab.pass(.seconds(3))
        try #require(lab.closed == [2, 3])
        return lab
    }

    @Test("It keeps its vote, but a closed member may lose its own")
    func removal() throws {
        let lab = try stoppedCluster()
        let leader = try #require(lab.leader)
        func remove(_ id: NodeID) throws -> RaftError? {
            let result: Result<Void, RaftError> = try lab.result {
                leader.membership.perform(
                    .membership(.remove(id)), ifUnchangedSince: nil, timeout: .seconds(5), completion: $0)
            }
            return result.failure
        }
        #expect(try remove(1)?.code == .quorumAtRisk)
        #expect(try remove(3) == nil)
    }

    @Test("An operator is not told that writes go on")
    func resume() throws {
        let lab = try stoppedCluster()
        let leader = try #require(lab.leader)
        let result: Result<Void, RaftError> = try lab.result { leader.resumeWrites(within: .seconds(5), $0) }
        #expect(result.failure?.message.contains("would stop again") == true)
        #expect(leader.status.leadsStoppedGroup && !leader.status.leadsWhileClosed)
        #expect(lab.nodes[2]?.status.closure?.contains("update this member") == true)
    }
}
