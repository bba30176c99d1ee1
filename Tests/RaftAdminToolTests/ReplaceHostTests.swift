import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("raft group replace-host")
struct ReplaceHostTests {
    private func host(_ id: NodeID, _ groups: [String: [NodeID]], moving: String? = nil) -> GroupTable.Answer {
        var list = GroupList(host: id)
        for (name, voters) in groups {
            var replica = GroupList.Replica(of: name)
            if !voters.isEmpty { (replica.role, replica.term, replica.voters) = ("follower", 1, voters) }
            if name == moving { replica.movingFrom = id }
            list.replicas.append(replica)
        }
        return ("host:\(id)", .success(list))
    }

    @Test("It selects lost replicas, interrupted repairs, and groups of which no replica runs")
    func selection() {
        let table = GroupTable([
            host(1, ["intact": [1, 3], "lost": [1, 3], "interrupted": [1], "elsewhere": [1]]),
            host(3, ["intact": [1, 3], "interrupted": [], "stopped": []], moving: "interrupted"),
        ])
        #expect(ReplaceHost.groups(from: 3, to: 3, in: table) == ["interrupted", "lost", "stopped"])
        #expect(ReplaceHost.groups(from: 3, to: 4, in: table) == ["intact", "lost", "stopped"])
    }
}
