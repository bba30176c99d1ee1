import Raft
import RaftCommandLine
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("The zones of hosts")
struct HostZoneTests {
    /// Hosts from 1 on, with these zones. The first voter of each group leads.
    private func table(_ zones: [String?], _ groups: [String: [NodeID]], moving: String? = nil) -> GroupTable {
        let answers = zones.enumerated().map { position, zone -> GroupTable.Answer in
            var list = GroupList(host: NodeID(UInt64(position + 1)))
            list.zone = zone
            for (name, voters) in groups where voters.contains(list.host) {
                var replica = GroupList.Replica(of: name)
                replica.role = voters.first == list.host ? "leader" : "follower"
                replica.leader = voters.first
                replica.voters = voters
                if name == moving, voters.last == list.host { replica.movingFrom = voters.first }
                list.replicas.append(replica)
            }
            return ("h:\(list.host)", .success(list))
        }
        return GroupTable(answers)
    }

    @Test("A zone that holds the majority of some groups is named once, and is no trouble")
    func majority() {
        let table = table(["a", "a", "b", "c"], ["x": [1, 2, 3], "y": [1, 2, 4], "z": [1, 3, 4]])
        let warning = "zone a has 2 of the 3 voters of 2 groups, such as x, so there is no majority without it"
        #expect(table.zoneRisks.count == 1)
        let json = JSON.object(table.fields(limit: .max)).text
        for text in [table.statusText(color: false), table.text(limit: 1, color: false), json] {
            #expect(text.contains(warning))
        }
        #expect(json.contains(#""zone":"c""#))
        #expect(table.statusText(color: false).hasSuffix("groups: 3, in trouble: 0\n"))
    }

    @Test("Half of the voters are enough for the warning, unless the group is moving")
    func half() {
        #expect(table(["a", "a", "b", "c"], ["x": [1, 2, 3, 4]]).zoneRisks.count == 1)
        #expect(table(["a", "a", "b", "c"], ["x": [1, 2, 3, 4]], moving: "x").zoneRisks.isEmpty)
    }

    @Test("Spread voters, a sole voter, and hosts without a known zone cause no warning")
    func noRisk() {
        #expect(table(["a", "b", "c"], ["x": [1, 2, 3], "y": [1]]).zoneRisks.isEmpty)
        #expect(table([nil, nil, "c"], ["x": [1, 2, 3]]).zoneRisks.isEmpty)
        #expect(table(["a"], ["x": [1, 2, 3]]).zoneRisks.isEmpty)
    }

    @Test("The status has a column of zones, and the list of groups keeps its columns")
    func columns() {
        let table = table(["a", "a", nil], [:])
        #expect(
            table.statusText(color: false).hasPrefix(
                """
                HOST  ADDRESS  ZONE  GROUPS  LEADS  STATE
                1     h:1      a     0       0      ok
                2     h:2      a     0       0      ok
                3     h:3      -     0       0      ok

                """))
        let list = table.text(limit: 1, color: false)
        #expect(list.hasPrefix("HOST  ADDRESS  ZONE  GROUPS  LEADS  STATE\n"))
    }
}
