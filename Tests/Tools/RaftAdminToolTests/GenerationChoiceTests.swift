import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("The one generation that a command talks to")
struct GenerationChoiceTests {
    private typealias Answer = (endpoint: String, result: Result<MemberStatus, RaftClientError>)

    private func answer(_ endpoint: String, _ generation: UInt64?, leads: Bool = false, refusal: String? = nil)
        -> GenerationChoice.Answer
    {
        .init(endpoint: endpoint, generation: generation, hasLeader: leads, refusal: refusal)
    }

    private func node(_ id: NodeID, _ role: String, term: Term, generation: UInt64, members: [NodeID: String])
        -> Result<MemberStatus, RaftClientError>
    {
        var status = MemberStatus(
            id: id, cluster: "dev", role: role, term: term, leader: nil, last: LogID(term: term, index: 12),
            commit: 10, applied: 9, snapshot: 0,
            members: members.sorted { $0.key < $1.key }.map { .init(id: $0.key, address: $0.value, isVoter: true) },
            peers: [], stopReason: nil)
        status.safeguards = Safeguards()
        status.safeguards?.generation = generation
        return .success(status)
    }

    @Test("A refused generation is left out, even if it alone has a leader")
    func refused() {
        let choice = GenerationChoice([answer("old", 5, leads: true, refusal: "superseded"), answer("new", 6)])
        #expect(choice.outsiders == ["old": "superseded"] && choice.conflict == nil)
    }

    @Test("Of unrelated generations the one with a leader is used, and an empty node fits it")
    func unrelated() {
        let choice = GenerationChoice([answer("stray", 5), answer("new", 6, leads: true), answer("empty", nil)])
        #expect(Array(choice.outsiders.keys) == ["stray"] && choice.conflict == nil)
        let both = GenerationChoice([answer("one", 5, leads: true), answer("other", 6, leads: true)])
        #expect(both.outsiders.isEmpty && both.conflict?.contains("5 at one, and 6 at other") == true)
    }

    @Test("An old host that the restore does not name is left out with those that it names")
    func unnamedHost() {
        let choice = GenerationChoice([
            answer("named", 0, refusal: "superseded"), answer("added", 0, leads: true), answer("new", 6, leads: true),
        ])
        #expect(choice.outsiders.keys.sorted() == ["added", "named"] && choice.conflict == nil)
    }

    @Test("A superseded leader with a higher term is shown, but neither leads nor lets the new voter stop")
    func supersededLeader() {
        let old: [NodeID: String] = [1: "h:1", 2: "h:2", 3: "h:3"]
        let answers: [Answer] = [
            ("h:1", node(1, "leader", term: 9, generation: 5, members: old)),
            ("h:2", node(2, "follower", term: 9, generation: 5, members: old)),
            ("h:4", node(3, "leader", term: 4, generation: 6, members: [3: "h:4"])),
        ]
        let choice = GenerationChoice(["h:1", "h:2"].map { answer($0, 5, refusal: "superseded") })
        let status = ClusterStatus(cluster: "dev", answers: answers, choice: choice)
        #expect(status.leader == 3 && status.term == 4)
        #expect(status.refusal(ofStopping: [3]) != nil)
        #expect(status.notes.contains("node 1: h:1: superseded"))
        #expect(status.json.text.contains(#""id":1,"address":"h:1","role":"leader","term":9"#))
    }

    @Test("A member is asked although a node of another generation has answered with its id")
    func sameID() {
        let answers: [Answer] = [
            ("h:1", node(1, "follower", term: 9, generation: 5, members: [1: "h:1"])),
            ("n:2", node(2, "follower", term: 4, generation: 6, members: [1: "n:1", 2: "n:2"])),
        ]
        #expect(ClusterStatus.missing(answers) == ["n:1"])
    }

    @Test("No host is chosen for a backup while a recovered group has an old namesake")
    func recoveredGroup() {
        let hosts = [1, 2].map { (id: UInt64) -> GroupTable.Answer in
            var (list, replica) = (GroupList(host: NodeID(id)), GroupList.Replica(of: "a"))
            replica.generation = id
            list.replicas = [replica]
            return ("h:\(id)", .success(list))
        }
        let failure = #expect(throws: Failure.self) { try GroupBackup.maker(nil, in: GroupTable(hosts)) }
        #expect(failure?.message.contains("two groups a") == true)
    }

    @Test("A superseded host neither hides the new one with its id nor speaks for a group")
    func supersededHost() {
        func host(generation: UInt64, term: UInt64) -> Result<GroupList, RaftClientError> {
            var (list, replica) = (GroupList(host: 1), GroupList.Replica(of: "a"))
            replica.role = "leader"
            replica.leader = 1
            replica.voters = [1]
            replica.term = term
            list.replicas = [replica]
            if generation == 0 { list.problem = "start it with --join" }
            list.safeguards = Safeguards()
            list.safeguards?.generation = generation
            return .success(list)
        }
        let table = GroupTable(
            [("old:1", host(generation: 0, term: 9)), ("new:1", host(generation: 6, term: 4))],
            choice: GenerationChoice([answer("old:1", 0, refusal: "superseded")]))
        #expect(table.endpoint(of: 1) == "new:1" && table.rows.map(\.replica.term) == [4])
        let text = table.statusText(color: false)
        #expect(text.contains("old:1: superseded; start it with --join") && text.contains("the generations differ"))
    }
}
