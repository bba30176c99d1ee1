import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("Finding members with a wrong address")
struct AddressCheckTests {
    /// The address of node N is `nN:1`.
    private func doubtful(_ answers: (endpoint: String, id: NodeID)...) -> [ClusterStatus.Node] {
        AddressCheck.doubtful(
            ClusterStatus(
                cluster: "test", answers: answers.map { ($0, .success(MemberViewTests.status($1, "follower"))) }))
    }

    @Test("Only a member that has not answered at its address is asked again")
    func asksAgain() {
        #expect(doubtful(("n1:1", 1), ("old:1", 2), ("alias:1", 3), ("n3:1", 3)).map(\.id) == [2])
    }

    @Test("A client that reaches every member through another endpoint asks nobody")
    func outside() {
        #expect(doubtful(("gateway:1", 1), ("gateway:2", 2)).isEmpty)
    }

    @Test("A second name of a member is no reason for a warning")
    func alias() throws {
        let member = try #require(doubtful(("n1:1", 1), ("alias:1", 2)).first)
        #expect(AddressCheck.warning(member, found: 2) == nil)
        #expect(AddressCheck.warning(member, found: 1)?.contains("n2:1, but node 1 answers there") == true)
    }
}
