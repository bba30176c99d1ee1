import Raft
import RaftCommandLine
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

    @Test("Without a new host it spreads the groups, and refuses to leave one with fewer voters")
    func retirement() throws {
        let groups: [String: [NodeID]] = ["a": [1, 2, 3], "b": [1, 2, 3]]
        let three = [host(1, groups), host(2, groups), host(3, groups)]
        let table = GroupTable(three + [host(4, [:]), host(5, [:])])
        #expect(try HostRetirement.moves(from: [3], in: table).map(\.target) == [4, 5])
        #expect(
            #expect(throws: Failure.self) { try HostRetirement.moves(from: [3], in: GroupTable(three)) }?.code
                == .refused
        )
        #expect(#expect(throws: Failure.self) { try HostRetirement.moves(from: [9], in: table) }?.code == .absent)
    }

    /// Hosts 1 to 3 have the group, and hosts 4 and 5 are empty.
    private func five(_ change: (inout [GroupList]) -> Void) throws -> GroupTable {
        var lists = try ([1, 2, 3, 4, 5] as [NodeID]).map {
            try host($0, $0 < 4 ? ["a": [1, 2, 3]] : [:]).result.get()
        }
        change(&lists)
        return GroupTable(lists.map { ("host:\($0.host)", .success($0)) })
    }

    @Test("A working host is not replaced by one that lacks one of its links")
    func brokenLink() throws {
        let table = try five { $0[3].unreachableHosts = [2] }
        let refusal = #expect(throws: Failure.self) { try table.checkMoves(of: ["a"], from: 1, to: 4) }
        #expect(refusal?.message.contains("host 4 does not reach host 2") == true)
        try table.checkMoves(of: ["a"], from: 2, to: 4)
        #expect(try HostRetirement.moves(from: [1], in: table).map(\.target) == [5])

        let lost = try five { lists in
            lists[3].unreachableHosts = [2]
            lists.removeFirst()
        }
        try lost.checkMoves(of: ["a"], from: 1, to: 4)
    }

    @Test("The last host of a zone that the copies need is replaced only from another zone")
    func lastOfZone() throws {
        func table(zones: [String]) throws -> GroupTable {
            try five { lists in
                for at in lists.indices { lists[at].zone = zones[at] }
                for at in 0..<3 { lists[at].replicas[0].durableZones = 2 }
            }
        }
        let crowded = try table(zones: ["x", "y", "y", "y", "y"])
        let refusal = #expect(throws: Failure.self) { try HostRetirement.moves(from: [1], in: crowded) }
        #expect(refusal?.message.contains("copies in 2 zones, and 1 would be left") == true)
        #expect(throws: Failure.self) { try crowded.checkMoves(of: ["a"], from: 1, to: 4) }
        #expect(try HostRetirement.moves(from: [1], in: table(zones: ["x", "y", "y", "y", "z"])).map(\.target) == [5])
    }

    @Test("A host may not stop while another one catches up, or its zone is needed for copies")
    func mayStop() throws {
        func obstacle(_ change: (inout GroupList.Replica, NodeID) -> Void) throws -> String? {
            let answers = try ([1, 2, 3] as [NodeID]).map { id -> GroupTable.Answer in
                var list = try host(id, ["a": [1, 2, 3]]).result.get()
                (list.zone, list.replicas[0].leader) = (id == 3 ? "west" : "east", 1)
                if id == 1 { list.replicas[0].role = "leader" }
                change(&list.replicas[0], id)
                return ("host:\(id)", .success(list))
            }
            return GroupTable(answers).refusal(ofStopping: [3])
        }
        #expect(try obstacle { _, _ in } == nil)
        let holding = try obstacle { replica, _ in
            replica.problem = "held"
            replica.onlyHolds = true
        }
        #expect(holding == nil)
        // A host that still serves must not get the build with which another one has trapped.
        for trapped: Set<NodeID> in [[2], [2, 3]] {
            let waiting = try obstacle { replica, id in
                replica.isTrapped = trapped.contains(id)
                replica.problem = replica.isTrapped ? "it waits" : nil
            }
            #expect((waiting == nil) == trapped.contains(3))
        }
        #expect(try obstacle { $0.isLacking = $1 == 2 }?.contains("1 would be left") == true)
        #expect(try obstacle { replica, _ in replica.durableZones = 2 }?.contains("copies in 2 zones") == true)
    }

    @Test("In a group without a leader, a host whose replica has stopped may stop to get another build")
    func stoppedReplicas() throws {
        let answers = try ([1, 2, 3] as [NodeID]).map { id -> GroupTable.Answer in
            var list = try host(id, ["a": [1, 2, 3]]).result.get()
            list.replicas[0].leader = nil
            list.replicas[0].role = id == 1 ? "candidate" : "stopped"
            list.replicas[0].problem = id == 1 ? nil : "entry 10@2 is not a command that this node can decode"
            return ("host:\(id)", .success(list))
        }
        let table = GroupTable(answers)
        #expect(table.refusal(ofStopping: [2]) == nil)
        #expect(table.refusal(ofStopping: [1]) == "group a: no leader")
    }

    @Test("A group that is only just being created keeps no host from stopping")
    func passingGroups() {
        func table(_ name: String, on ids: [NodeID] = [1, 2, 3]) -> GroupTable {
            GroupTable(ids.map { host($0, [name: [1, 2, 3]]) })
        }
        #expect(table("b").refusal(ofStopping: [3], after: table("a")) == nil)
        #expect(table("a").refusal(ofStopping: [3], after: table("a")) != nil)
        #expect(table("b", on: [1, 3]).refusal(ofStopping: [3], after: table("a")) != nil)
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
