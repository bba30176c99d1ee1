import Raft
import Testing

@testable import RaftGroups

@Suite("Hosts with full disks")
struct FullHostTests {
    @Test("A write is refused for good only if the hosts with room are no majority of its group")
    func refusal() {
        var status = HostStatus()
        #expect(status.lackOfRoom(forVoters: []) == nil)
        status.fullHosts = [1, 2]
        #expect(status.lackOfRoom(forVoters: [1, 2, 3])?.isQuorumFull == true)
        #expect(status.lackOfRoom(forVoters: [1, 3, 4]) == nil)
    }
}
