import Raft
import RaftCommandLine
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("The cluster version of hosts")
struct HostVersionTests {
    private func table(_ versions: [UInt16], isOfActors: Bool = true) -> GroupTable {
        var list = GroupList(host: 1)
        list.fixedGroupCount = isOfActors ? UInt64(versions.count) : 0
        for (position, version) in versions.enumerated() {
            var replica = GroupList.Replica(of: "g\(position)")
            replica.role = "leader"
            replica.leader = 1
            replica.voters = [1]
            replica.clusterVersion = UInt64(version)
            list.replicas.append(replica)
        }
        return GroupTable([("h:1", .success(list))])
    }

    @Test("A service that lacks guarantees says which, and is not in trouble")
    func lacking() {
        let table = table([2, 5, ClusterVersion.ofActors.rawValue])
        let json = JSON.object(table.fields(limit: .max)).text
        for text in [table.statusText(color: false), table.text(limit: 1, color: false), json] {
            #expect(text.contains("2 groups have only cluster version 2") && text.contains("can be lost"))
        }
        #expect(table.statusText(color: false).hasSuffix("in trouble: 0\n"))
        #expect(self.table([5]).versionNote?.contains("can be lost") == false)
    }

    @Test("Nothing is said about the newest version, an unknown one, or hosts without actors")
    func complete() {
        #expect(table([0, ClusterVersion.ofActors.rawValue]).versionNote == nil)
        #expect(table([2], isOfActors: false).versionNote == nil)
    }
}
