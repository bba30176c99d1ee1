import Raft
import RaftCommandLine
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("What nodes and hosts answer decides whether one may stop")
struct StopCheckTests {
    /// Node 1 leads. Like earlier releases, none reports links.
    private func nodes(_ change: (inout [MemberStatus]) -> Void) throws -> ClusterStatus {
        let ids: [NodeID] = [1, 2, 3]
        var statuses = ids.map { id in
            MemberStatus(
                id: id, cluster: "dev", role: id == 1 ? "leader" : "follower", term: 1,
                leader: LeaderHint(id: 1, address: nil), last: .zero, commit: 0, applied: 0, snapshot: 0,
                members: ids.map { .init(id: $0, address: "h:\($0)", isVoter: true) }, peers: [], stopReason: nil)
        }
        statuses[0].peers = ids.dropFirst().map { .init(id: $0, matchIndex: 0, isReachable: true, steadyFor: .zero) }
        statuses[0].failureTolerance = 1
        change(&statuses)
        return ClusterStatus(
            cluster: "dev",
            answers: try statuses.map { ("h:\($0.id)", .success(try MemberStatus(decoding: $0.encoded()))) })
    }

    private func hosts(_ change: (inout [GroupList]) -> Void) throws -> GroupTable {
        var lists = ([1, 2, 3] as [NodeID]).map { id in
            var replica = GroupList.Replica(of: "a")
            replica.role = id == 1 ? "leader" : "follower"
            replica.term = 2
            replica.leader = 1
            replica.voters = [1, 2, 3]
            var list = GroupList(host: id)
            list.replicas = [replica]
            return list
        }
        change(&lists)
        return GroupTable(try lists.map { ("h:\($0.host)", .success(try GroupList(decoding: $0.encoded()))) })
    }

    @Test("A host counts for the zone that its group records, and for none while its own differs")
    func recordedZones() throws {
        func table(own: [String?], recorded: [String?]) throws -> GroupTable {
            try hosts { lists in
                for at in lists.indices {
                    lists[at].zone = own[at]
                    lists[at].replicas[0].recordedZone = recorded[at]
                    lists[at].replicas[0].durableZones = 2
                }
            }
        }
        let none: [String?] = [nil, nil, nil]
        #expect(try table(own: none, recorded: ["x", "y", "z"]).refusal(ofStopping: [1]) == nil)
        #expect(try table(own: ["x", "y", "z"], recorded: none).refusal(ofStopping: [1]) == nil, "as 0.6.0 answers")
        let corrected = try table(own: ["x", "y", "z"], recorded: ["x", "y", "y"])
        #expect(corrected.refusal(ofStopping: [1])?.contains("copies in 2 zones") == true)
        #expect(corrected.rows.first?.problem?.hasPrefix("host 3 is in zone z, but is recorded in y") == true)
    }

    @Test("No node or host may stop while the leader, or a member that is needed, has two sets of voters")
    func changingVoters() throws {
        #expect(try nodes { $0[0].isJoint = true }.refusal(ofStopping: [3]) == "the voters are changing")
        #expect(
            try hosts { $0[0].replicas[0].isJoint = true }.refusal(ofStopping: [3])
                == "group a: the voters are changing")
        #expect(try nodes { $0[1].isJoint = true }.refusal(ofStopping: [1])?.contains("node 2 is catching up") == true)
        let behind = try hosts { $0[1].replicas[0].isJoint = true }
        #expect(behind.refusal(ofStopping: [1])?.contains("host 2 is catching up") == true)
    }

    @Test("The network is not blamed for a node that is silent because its disk is full")
    func fullNode() throws {
        let silent = try nodes { $0[0].links = MemberLinks(reached: [2], unreached: [3]) }
        #expect(silent.brokenLinks == [BrokenLink(from: 1, to: 3)])
        let full = try nodes { statuses in
            statuses[0].links = MemberLinks(reached: [2], unreached: [3])
            statuses[2].logShortage = "no room"
        }
        #expect(full.brokenLinks.isEmpty)
    }

    @Test("Each problem of a node keeps the leader from stopping")
    func problemsOfNodes() throws {
        func check(_ text: String, _ change: (inout [MemberStatus]) -> Void) throws {
            #expect(try nodes(change).refusal(ofStopping: [1])?.contains(text) == true, "\(text)")
        }
        #expect(try nodes { _ in }.refusal(ofStopping: [1]) == nil)
        try check("node 3 does not answer") { $0.removeLast() }
        try check("full disk") { $0[1].logShortage = "no room" }
        try check("it failed") { $0[1].stopReason = "it failed" }
        try check("it starts") { $0[1].unavailableReason = "it starts" }
        try check("does not follow") { $0[1].leader = nil }
        try check("node 2 does not reach node 3") { $0[1].links = MemberLinks(untested: [3]) }
        try check("differs") { $0[0].differingMembers = [2] }
        try check("is too old") { $0[0].peers[0].incompatibility = "is too old" }
        try check("stores nothing") { $0[0].peers[0].stall = "stores nothing" }
        try check("cannot be reached") { $0[0].peers[0] = .init(id: 2, matchIndex: 0, isReachable: false) }
        try check("catching up") { $0[0].peers[0] = .init(id: 2, matchIndex: 0, isReachable: true) }
        try check("changing") { $0[0].isJoint = true }
        try check("every acknowledged write") { $0[0].copies = CopyStatus(holders: [1], usualCount: 2) }
        try check("every acknowledged write") { for at in 1...2 { $0[0].members[at].isWitness = true } }
        try check("2 zones") { $0[0].policy.durableZones = 2 }
    }

    @Test("Each problem of a host or its replica keeps the leader's host from stopping")
    func problemsOfHosts() throws {
        func check(_ text: String, _ change: (inout [GroupList]) -> Void) throws {
            #expect(try hosts(change).refusal(ofStopping: [1])?.contains(text) == true, "\(text)")
        }
        #expect(try hosts { _ in }.refusal(ofStopping: [1]) == nil)
        #expect(try hosts { _ in }.refusal(ofStopping: [2, 3]) != nil)
        #expect(try hosts { $0[0].replicas[0].problem = "host 3 is down" }.refusal(ofStopping: [3]) == nil)
        try check("host 3 does not answer") { $0.removeLast() }
        try check("it hangs") { $0[1].problem = "it hangs" }
        try check("no room") { $0[1].replicas[0].problem = "no room" }
        try check("no replica") { $0[1].replicas = [] }
        try check("no replica") { $0[1].replicas[0].generation = 7 }
        try check("does not follow") { $0[1].replicas[0].term = 1 }
        try check("does not follow") { $0[1].replicas[0].leader = nil }
        try check("does not follow") { $0[1].replicas[0].role = "learner" }
        try check("catching up") { $0[1].replicas[0].movingFrom = 4 }
        try check("catching up") { $0[0].replicas[0].applied = .max }
        try check("host 2 does not reach host 3") { $0[1].unreachableHosts = [3] }
    }

    private func closedNodes(_ ids: [Int], _ change: (inout [MemberStatus]) -> Void = { _ in }) throws -> ClusterStatus
    {
        try nodes { statuses in
            for id in ids {
                statuses[id - 1].isClosed = true
                statuses[id - 1].unavailableReason = "it differs\nat entry 7"
            }
            change(&statuses)
        }
    }

    private func closedHosts(_ ids: [Int], _ change: (inout [GroupList]) -> Void = { _ in }) throws -> GroupTable {
        try hosts { lists in
            for id in ids {
                lists[id - 1].replicas[0].closure = "it differs\nat entry 7"
                lists[id - 1].replicas[0].problem = "it differs"
            }
            change(&lists)
        }
    }

    @Test("A closed node or host may stop, but not one whose matching state is needed")
    func closedMembers() throws {
        let cases: [(closed: [Int], mayStop: [NodeID])] = [
            ([3], [3]), ([2, 3], [2, 3]), ([1, 3], [1, 3]), ([1, 2, 3], [1, 2, 3]),
        ]
        let all: [NodeID] = [1, 2, 3]
        for (closed, mayStop) in cases {
            let cluster = try closedNodes(closed)
            let table = try closedHosts(closed)
            #expect(all.filter { cluster.refusal(ofStopping: [$0]) == nil } == mayStop, "nodes \(closed)")
            #expect(all.filter { table.refusal(ofStopping: [$0]) == nil } == mayStop, "hosts \(closed)")
        }
    }

    @Test("A stop of writes is shown as one line, by the leader's word, and keeps nobody from stopping")
    func writeStop() throws {
        let cluster = try nodes { $0[0].writeStop = "stopped\nat 7" }
        #expect(cluster.notes.first?.hasPrefix("stopped") == true && !cluster.notes.joined().contains("\n"))
        #expect(cluster.json.text.contains(#""writeStop":"stopped\nat 7""#))
        #expect(cluster.refusal(ofStopping: [1]) == nil)
        let table = try hosts { $0[0].replicas[0].writeStop = "stopped\nat 7" }
        #expect(table.rows.first?.problem == "stopped\nat 7" && table.refusal(ofStopping: [1]) == nil)
        #expect(!table.text(limit: 1, color: false).contains("stopped\n"))
        let stale = try nodes { $0[2].writeStop = "stopped" }.differences
        #expect(stale.writeStop == nil && stale.mayBlockWrites)
        #expect(
            try closedHosts([1, 2, 3]).rows.first?.problem?.hasPrefix("the leader, host 1, serves nothing") == true)
        #expect(try !closedHosts([3]).rows[0].differences.mayBlockWrites)
    }

    @Test("An acceptance names the voters that do not answer, and is refused where it is useless")
    func acceptance() throws {
        func refusal(_ survey: DifferenceSurvey, _ id: NodeID) -> Failure? {
            do { _ = try survey.groups(toAcceptOn: id) } catch { return error }
            return nil
        }
        func survey(_ closed: [Int], version: ClusterVersion = .newest) throws -> DifferenceSurvey {
            let cluster = try closedNodes(closed) { statuses in
                statuses.removeLast()
                statuses[1].supportedVersion = version
            }
            return DifferenceSurvey(cluster)
        }
        let closed = try survey([1, 2])
        let plan = closed.plan(toAccept: try closed.groups(toAcceptOn: 2), on: 2).joined()
        #expect(plan.contains("node 3 does not answer") && plan.contains("at entry 7") && !plan.contains("\n"))
        #expect(refusal(closed, 3)?.code == .unavailable && refusal(closed, 4)?.code == .absent)
        #expect(try refusal(survey([]), 2)?.code == .refused)
        #expect(try refusal(survey([], version: .first), 2)?.message.contains("upgrade it") == true)
        #expect(try refusal(DifferenceSurvey(closedHosts([2])), 2)?.message.contains("gets a matching state") == true)
        #expect(try refusal(DifferenceSurvey(closedHosts([1, 2, 3])), 2) == nil)
    }

    @Test("The status and the list of groups name broken links, but none to a member that is down")
    func shown() throws {
        let cluster = try nodes {
            $0[1].links = MemberLinks(unreached: [3, 4])
            $0[2].links = MemberLinks(unreached: [2], untested: [1])
        }
        #expect(cluster.notes.contains("nodes 2 and 3 do not reach each other"))
        #expect(cluster.notes.contains("until that is repaired, nodes 1, 2 must not stop or fail"))
        #expect(cluster.json.text.contains(#""brokenLinks":[{"from":2,"to":3},{"from":3,"to":2}]"#))
        let table = try hosts { $0[1].unreachableHosts = [3, 4] }
        #expect(table.text(limit: 1, color: false).contains("host 2 does not reach host 3\n"))
        #expect(JSON.object(table.fields(limit: 1)).text.contains(#""brokenLinks":[{"from":2,"to":3}]"#))
    }
}
