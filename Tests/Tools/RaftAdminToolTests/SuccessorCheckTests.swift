import Raft
import RaftCommandLine
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("Taking the vote of a leader")
struct SuccessorCheckTests {
    @Test("It is refused only if broken links leave the new voters no connected majority")
    func links() throws {
        func obstacles(_ request: MembershipRequest, of current: [NodeID]) throws -> [BrokenLink] {
            let voters = try #require(SuccessorCheck.voters(current, after: request))
            return SuccessorCheck.obstacles(among: voters, succeeding: 1, unreached: [1: [], 2: [3, 5], 3: [], 4: []])
        }
        let broken = [BrokenLink(from: 2, to: 3)]
        for request in [MembershipRequest.remove(1), .demote(1), .replaceVoters([2, 3], keepingOthers: true)] {
            #expect(try obstacles(request, of: [1, 2, 3]) == broken)
        }
        #expect(try obstacles(.remove(1), of: [1, 2, 3, 4]).isEmpty)
        #expect(try obstacles(.remove(1), of: [1, 2, 3, 5]) == broken)
        // The leader itself judges a silent voter.
        #expect(try obstacles(.remove(1), of: [1, 2, 5]).isEmpty)
    }

    @Test("A running host is not replaced if only it links the voters of a group")
    func replacingTheHub() throws {
        func table(unreached: [NodeID]) -> GroupTable {
            let lists = ([1, 2, 3, 4] as [NodeID]).map { id in
                var replica = GroupList.Replica(of: "g")
                replica.role = id == 1 ? "leader" : "follower"
                replica.leader = 1
                replica.voters = [1, 2, 3]
                var list = GroupList(host: id)
                list.replicas = id == 4 ? [] : [replica]
                list.unreachableHosts = id == 1 ? [] : unreached.filter { $0 != id }
                return list
            }
            return GroupTable(lists.map { ("host \($0.host)", .success($0)) })
        }
        let moves = [HostRetirement.Move(name: "g", source: 1, target: 4)]
        try table(unreached: [3]).checkLinks(after: moves)
        #expect(throws: Failure.self) { try table(unreached: [2, 3, 4]).checkLinks(after: moves) }
    }
}
