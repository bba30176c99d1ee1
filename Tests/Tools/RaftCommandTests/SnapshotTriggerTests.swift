import Raft
import RaftClient
import Testing

@testable import RaftAdminTool

@Suite("The hosts that count for a snapshot of one group")
struct SnapshotTriggerTests {
    private typealias Reply = (endpoint: String, result: Result<SnapshotTrigger.Reply, RaftClientError>)

    private func built(on host: NodeID, members: [NodeID] = [2, 3], through index: LogIndex = 40) -> Reply {
        let last = LogID(term: 3, index: index)
        let snapshot = SnapshotSummary(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: last, byteCount: 9)
        // A context file may have other addresses than the members use.
        let status = MemberStatus(
            id: host, cluster: "bank/accounts", role: "follower", term: 3, leader: nil, last: last, commit: index,
            applied: index, snapshot: index,
            members: members.map { .init(id: $0, address: "peer:\($0)", isVoter: true) },
            peers: [], stopReason: nil)
        return ("\(host)", .success(.init(snapshot: snapshot, status: status)))
    }

    private func failed(on host: NodeID) -> Reply {
        ("\(host)", .failure(RaftClientError(.unavailable, "node \(host) has stopped")))
    }

    private func counted(_ replies: Reply...) -> [String] { SnapshotTrigger.withoutBystanders(replies).map(\.endpoint) }

    @Test("A host from which the group has moved does not count, whether its replica has stopped or still runs")
    func moved() {
        #expect(counted(failed(on: 1), built(on: 2), built(on: 3)) == ["2", "3"])
        #expect(counted(built(on: 1, members: [1, 2], through: 30), built(on: 2), built(on: 3)) == ["2", "3"])
    }

    @Test("While a member has no snapshot, every failure counts")
    func missingMember() {
        #expect(counted(failed(on: 1), built(on: 2), failed(on: 3)) == ["1", "2", "3"])
        #expect(counted(built(on: 1, members: [1, 2], through: 30), built(on: 2), failed(on: 3)) == ["1", "2", "3"])
        #expect(counted(failed(on: 2), failed(on: 3)) == ["2", "3"])
    }
}
