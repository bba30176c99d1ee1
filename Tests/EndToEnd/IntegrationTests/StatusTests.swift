import Foundation
import TestSupport
import Testing

@Suite("What the status shows of real processes", .processes, .timeLimit(.minutes(20)))
struct StatusTests {
    @Test("The status of hosts has their zones and warns of a majority in one, also while a host is down")
    func hosts() async throws {
        let hosts = try await ServedCluster(3, electionTimeout: .seconds(2))
        hosts.program = "CounterExample"
        for (id, zone) in [(1, "paris"), (2, "paris"), (3, "oslo")] {
            try await hosts.start(id, data: "data-\(id)", "--bootstrap", "--members", hosts.members, "--zone", zone)
        }
        try await eventually("all are ready", limit: .seconds(180)) {
            (1...3).allSatisfy { hosts.log(of: $0).contains("ready: every group") }
        }
        try await hosts.stop(3)

        try await eventually("both commands warn") {
            var texts: [String] = []
            for command in ["status", "status -o json", "group list", "group list -o json"] {
                let ending = try await RaftProgram.run(
                    command.components(separatedBy: " ") + ["--context", "context.json"], in: hosts.directory.path)
                texts.append(ending.code == 0 ? ending.text : "")
            }
            return texts.allSatisfy { $0.contains("zone paris has 2 of the 3 voters") }
        }
        for id in 1...2 { try await hosts.stop(id) }
        #expect(try await hosts.run("status", "--timeout", "1s").code == 4)
    }

    @Test("A quiet follower of the server applies a write without waiting for a heartbeat")
    func quietFollower() async throws {
        struct Status: Decodable {
            struct Node: Decodable { let applied: Int? }
            let nodes: [Node]
        }
        // Heartbeats are two minutes apart.
        let cluster = try await ServedCluster(2, electionTimeout: .seconds(960))
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "0")
        try await cluster.start(2, data: "data-2", "--join")
        try await cluster.require("member", "add", "2", cluster.addresses[2] ?? "")

        // A member that has just joined hears of commits in any case, so one round would show nothing.
        for round in 1...4 {
            let put = try await cluster.require("put", "a", "\(round)", "-o", "json", "--context", "only-1.json")
            let revision = try #require(put.firstMatch(of: /"revision":(\d+)/).flatMap { Int($0.1) })
            try await eventually("both have applied revision \(revision)") {
                let text = try await cluster.require("status", "-o", "json")
                let nodes = try JSONDecoder().decode(Status.self, from: Data(text.utf8)).nodes
                return nodes.count { $0.applied ?? 0 >= revision } == 2
            }
            try await Task.sleep(for: .seconds(1))
        }
        for id in [2, 1] { try await cluster.stop(id, SIGKILL) }
    }
}
