import Raft
import RaftCommandLine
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
}
