import Raft
import RaftCommandLine
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("The commands for a lost zone")
struct LostZoneTests {
    /// Five hosts, of which 1 and 4 are silent. The first voter of each group leads.
    private func table(_ groups: [String: [NodeID]], fixedCount: UInt64 = 0, namesHosts: Bool = true) -> GroupTable {
        let ids: [NodeID] = [1, 2, 3, 4, 5]
        let answers = ids.map { id -> GroupTable.Answer in
            guard id != 1, id != 4 else { return ("host:\(id)", .failure(RaftClientError(.unavailable, "silent"))) }
            var list = GroupList(host: id)
            list.knownHosts = namesHosts ? ids : []
            list.unreachableHosts = [1, 4]
            list.fixedGroupCount = fixedCount
            for (name, voters) in groups where voters.contains(id) {
                var replica = GroupList.Replica(of: name)
                replica.role = voters.first == id ? "leader" : "follower"
                replica.leader = voters.first
                replica.voters = voters
                list.replicas.append(replica)
            }
            return ("host:\(id)", .success(list))
        }
        return GroupTable(answers)
    }

    @Test("Hosts that are retired together do not wait for each other", arguments: [false, true])
    func together(namesHosts: Bool) {
        let table = table(["a": [2, 3, 5]], namesHosts: namesHosts)
        #expect(table.doubtAboutGroups(besides: [1, 4]) == nil)
        #expect(table.doubtAboutGroups(besides: [1]) != nil)
        #expect(table.doubtAboutGroups(besides: [1, 2]) != nil)
    }

    @Test("A silent host hides nothing if the leaders of all groups of actors answer")
    func actors() {
        #expect(table(["a": [2, 3, 5]], fixedCount: 1).doubtAboutGroups(besides: [1]) == nil)
        #expect(table(["a": [2, 3, 5]], fixedCount: 2).doubtAboutGroups(besides: [1]) != nil)
        #expect(table(["a": [4, 3, 5]], fixedCount: 1).doubtAboutGroups(besides: [1]) != nil)
    }

    @Test("Two voters of a group move to different hosts, and an unknown id is refused although hosts are silent")
    func moves() throws {
        let table = table(["a": [2, 1, 4]])
        #expect(try HostRetirement.moves(from: [1, 4], in: table).map(\.target) == [3, 5])
        let tooMany = #expect(throws: Failure.self) { try HostRetirement.moves(from: [1, 4, 5], in: table) }
        #expect(tooMany?.code == .refused)
        let typo = #expect(throws: Failure.self) { try HostRetirement.moves(from: [11], in: table) }
        #expect(typo?.code == .absent)
    }

    @Test("A recovery takes only the groups without a majority, and none while another host is silent")
    func recovery() throws {
        let table = table(
            ["half": [1, 2, 3, 4], "sound": [1, 2, 3], "recovered": [5], "gone": [1, 4]], fixedCount: 4)
        #expect(try ServiceRecovery.steps(without: [1, 4], in: table) == [.init(name: "half", survivors: [2, 3])])
        #expect(ServiceRecovery.rest(in: table) != nil)
        let refusal = #expect(throws: Failure.self) { try ServiceRecovery.steps(without: [1, 2], in: table) }
        #expect(refusal?.code == .refused)
    }

    @Test("Hosts that are merely cut off do not count as lost")
    func cutOff() throws {
        var lists = table(["a": [2, 3, 5], "b": [1, 4, 5]]).lists
        func current() -> GroupTable { GroupTable(lists.map { ("host:\($0.host)", .success($0)) }) }
        #expect(current().leader(of: "a", cutOffFrom: 5) == nil)
        lists[2].unreachableHosts = [1, 2, 3, 4]
        #expect(current().leader(of: "a", cutOffFrom: 5) == 2)
        #expect(throws: Failure.self) { try ServiceRecovery.steps(without: [1, 2, 3, 4], in: current()) }

        #expect(try ServiceRecovery.steps(without: [1, 4], in: current()).map(\.name) == ["b"])
        lists[0].unreachableHosts = [1]
        #expect(throws: Failure.self) { try ServiceRecovery.steps(without: [1, 4], in: current()) }
    }

    @Test(
        "A recovery goes on to the next survivor only after a refusal",
        arguments: [RaftClientError.Code.refused, .unavailable])
    func nextSurvivor(code: RaftClientError.Code) async {
        let host = try? await ServiceRecovery.recover(.init(name: "a", survivors: [2, 3])) {
            host throws(RaftClientError) in
            if host == 2 { throw RaftClientError(code, "no") }
        }
        #expect(host == (code == .refused ? 3 : nil))
    }

    @Test("The arguments for one group and for all do not mix")
    func arguments() throws {
        #expect(try ReplaceHost.parse(["1,4"]).old.ids == [1, 4])
        #expect(try GroupRecover.parse(["--lost", "1,4"]).lost?.ids == [1, 4])
        #expect(try MemberCopies.parse(["1", "--all-groups"]).allGroups)
        #expect(throws: (any Error).self) { try ReplaceHost.parse(["1,4", "5"]) }
        #expect(throws: (any Error).self) { try GroupRecover.parse(["a", "--lost", "1"]) }
        #expect(throws: (any Error).self) { try GroupRecover.parse(["a"]) }
        #expect(throws: (any Error).self) { try MemberCopies.parse(["1", "--all-groups", "--group", "a"]) }
    }
}
