import RaftProtocol
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("raft dev")
struct DevTests {
    private let cluster = DevNodes(layout: DevLayout(directory: "/d", addresses: ["a:1", "a:2", "a:3"]))

    private func status(of id: NodeID, leader: NodeID, term: Term = 1) -> MemberStatus {
        MemberStatus(
            id: id, cluster: "dev", role: id == leader ? "leader" : "follower", term: term,
            leader: LeaderHint(id: leader, address: nil), last: .zero, commit: 0, applied: 0, snapshot: 0, members: [],
            peers: [], stopReason: nil)
    }

    private func report(nodes: Int, restarts: Bool) -> String {
        let layout = DevLayout(directory: "/d", addresses: (1...nodes).map { "127.0.0.1:\($0)" })
        let roles = ["leader"] + Array(repeating: "follower", count: nodes - 1)
        return DevReport(
            layout: layout, roles: roles, processes: [1: 77], restarts: restarts, program: "raft", color: false
        ).text
    }

    @Test("The hint to kill the leader says what would happen in this cluster")
    func killHint() {
        #expect(
            report(nodes: 3, restarts: true).contains(
                "kill -9 77    # the leader; a new one takes over, and this one comes back\n"))
        #expect(
            report(nodes: 3, restarts: false).contains("a new one takes over, and this one stays down (--no-restart)"))
        // Two nodes have no majority without one of them.
        #expect(report(nodes: 2, restarts: true).contains("nothing is served until it comes back"))
        #expect(report(nodes: 1, restarts: true).contains("nothing is served until it comes back"))
        #expect(report(nodes: 1, restarts: false).contains("nothing is served any more (--no-restart)"))
    }

    @Test("The line about a restarted node names its process and the leader")
    func back() {
        let statuses = [nil, nil, status(of: 3, leader: 3)]
        #expect(cluster.report(statuses, back: 2, process: 9) == "node 2 is back (process 9); node 3 leads")
        #expect(cluster.report(statuses, back: 3, process: 9) == "node 3 is back (process 9); it leads")
    }

    @Test("The leader is the node that says so in the newest term, or an added member that a follower names")
    func leader() {
        #expect(cluster.leader(in: [nil, status(of: 2, leader: 1), nil]) == nil)
        #expect(cluster.leader(in: [status(of: 1, leader: 1), status(of: 2, leader: 2, term: 2), nil]) == 2)
        #expect(cluster.leader(in: [nil, status(of: 2, leader: 4), nil]) == 4)
    }

    @Test("An environment variable that the nodes would refuse is refused before any node starts")
    func inherited() throws {
        try DevNodes.checkInherited { _ in nil }
        // Variables that `raft dev` overrides with flags are not checked.
        try DevNodes.checkInherited { $0 == "RAFT_ID" ? "x" : nil }
        #expect(throws: Failure(.usage, "RAFT_HEARTBEAT: \"600\" has no unit; write 600ms or 600s")) {
            try DevNodes.checkInherited { $0 == "RAFT_HEARTBEAT" ? "600" : nil }
        }
        let failure = #expect(throws: Failure.self) {
            try DevNodes.checkInherited { $0 == "RAFT_ELECTION_TIMEOUT" ? "150ms" : nil }
        }
        #expect(failure?.message.contains("is not above twice --heartbeat 100 ms") == true)
    }
}
