import Foundation
import TestSupport
import Testing

/// Adds and removes members of a real cluster.
@Suite("Members of a cluster of processes", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct MemberTests {
    struct Members: Decodable {
        struct Row: Decodable {
            let id: Int
            let address: String
            let voter: Bool
            let leader: Bool
            let incarnation: String?
            let zone: String?
            let heardMillisecondsAgo: Int?
        }
        let entry: String
        let changing: Bool
        let members: [Row]
        var voters: [Int] { members.filter(\.voter).map(\.id) }
        var learners: [Int] { members.filter { !$0.voter }.map(\.id) }
    }

    func members(_ cluster: DevCluster) async throws -> Members {
        let ending = try await cluster.run("member", "list", "-o", "json")
        guard ending.code == 0 else { throw Unexpected("member list: \(ending.code) \(ending.errors)") }
        return try JSONDecoder().decode(Members.self, from: ending.output)
    }

    /// Starts an additional node on a port that the kernel chose.
    func join(_ id: Int, _ cluster: DevCluster, data: String) async throws -> (program: RunningProgram, address: String)
    {
        let dev = cluster.data
        if !FileManager.default.fileExists(atPath: "\(cluster.directory.path)/peer-\(id).pem") {
            let issue = try await RaftProgram.run(
                [
                    "cert", "issue", "--cluster", "dev", "--role", "peer", "--name", "\(id)", "--ca",
                    "\(dev)/certificates/ca.pem", "--ca-key", "\(dev)/certificates/ca-key.pem",
                ], in: cluster.directory.path)
            guard issue.code == 0 else { throw Unexpected("cert issue: \(issue.errors)") }
        }
        let program = try RaftProgram.start(
            [
                "serve", "--id", "\(id)", "--cluster", "dev", "--listen", "127.0.0.1:0", "--data", data, "--cert",
                "peer-\(id).pem", "--key", "peer-\(id)-key.pem", "--ca", "\(dev)/certificates/ca.pem", "--join",
            ], environment: ["RAFT_ELECTION_TIMEOUT": "400ms", "RAFT_HEARTBEAT": "50ms"], in: cluster.directory.path)
        var address = ""
        try await eventually("node \(id) listens") {
            guard program.isRunning else { throw Unexpected("node \(id) ended: \(program.errors)") }
            guard let line = program.errors.split(separator: "\n").first(where: { $0.contains("listens on ") }) else {
                return false
            }
            address = String(line.split(separator: " ").first { $0.hasPrefix("127.0.0.1:") }!.dropLast())
            return true
        }
        return (program, address)
    }

    @Test("A node joins, gets a vote and replaces another, which learns that it was removed; no write is lost")
    func growsAndShrinks() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let (four, address) = try await join(4, cluster, data: cluster.directory.file("four"))
        let added = try await cluster.run("member", "add", "4", address, "--wait", "--timeout", "30s")
        #expect(added.code == 0, "\(added.errors)")
        #expect(added.text.contains("learner"))
        #expect(!added.text.contains("cannot be reached") && !added.text.contains(/learner +\?/), "\(added.text)")
        #expect(try await members(cluster).learners == [4])
        #expect(try await cluster.run("member", "add", "4", address).code == 0, "it is a member already")

        let seen = try await members(cluster).entry
        #expect(try await cluster.run("member", "promote", "4", "--if-entry", "1@9").code == 1)
        let promoted = try await cluster.run("member", "promote", "4", "--if-entry", seen, "--timeout", "30s")
        #expect(promoted.code == 0, "\(promoted.errors)")
        #expect(try await members(cluster).voters == [1, 2, 3, 4])
        let again = try await cluster.run("member", "promote", "4")
        #expect(again.code == 1 && again.errors.contains("node 4 is not a learner"))

        // The leader itself is removed.
        let leader = try await cluster.leader()
        #expect(try await cluster.run("member", "remove", "\(leader)", "--timeout", "30s").code == 0)
        try await cluster.putUntilDone("b", "2")
        try await eventually("node \(leader) says that it was removed") {
            let status = try await cluster.run("status")
            return status.text.contains("node \(leader) was removed")
        }
        let rest = try await members(cluster)
        #expect(rest.voters == [1, 2, 3, 4].filter { $0 != leader } && !rest.changing)
        #expect(rest.members.allSatisfy { $0.incarnation != nil })
        #expect(try await cluster.run("member", "remove", "9").code == 1)
        #expect(try await cluster.run("member", "remove", "x").code == 2)
        #expect(try await cluster.run("get", "a").text == "1")
        four.signal(SIGTERM)
        #expect(try await four.ending().code == 0)
    }

    @Test("A node is added with a zone, which stays set if the wait for it times out")
    func addsWithZone() async throws {
        let cluster = try await DevCluster()
        try await eventually("zones can be recorded") { try await cluster.run("member", "zone", "1", "a").code == 0 }
        let (four, address) = try await join(4, cluster, data: cluster.directory.file("four"))
        #expect(try await cluster.run("member", "add", "4", address, "--zone", "").code == 2)
        #expect(try await cluster.run("member", "add", "4", address, "--zone", "b", "--if-entry", "1@9").code == 1)
        #expect(try await members(cluster).learners.isEmpty)

        let added = try await cluster.run("member", "add", "4", address, "--zone", "b", "--wait", "--timeout", "30s")
        #expect(added.code == 0, "\(added.errors)")
        #expect(try await members(cluster).members.map(\.zone) == ["a", nil, nil, "b"])

        four.signal(SIGTERM)
        #expect(try await four.ending().code == 0)
        #expect(try await cluster.run("member", "remove", "4", "--timeout", "30s").code == 0)
        let late = try await cluster.run("member", "add", "5", address, "--zone", "c", "--wait", "--timeout", "5s")
        #expect(late.code == 5 && late.errors.contains("node 5 is listed as a member"), "\(late.errors)")
        #expect(try await members(cluster).members.map(\.zone) == ["a", nil, nil, "c"])
    }

    @Test(
        "The wait for a new member outlasts a change of leader, and ends when the member catches up or is removed",
        arguments: [false, true])
    func waitsUnderNextLeader(isRemoved: Bool) async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let (four, address) = try await join(4, cluster, data: cluster.directory.file("four"))
        four.signal(SIGSTOP)
        defer { four.signal(SIGKILL) }
        let (context, directory) = (cluster.context, cluster.directory.path)
        async let waiting = RaftProgram.run(
            ["member", "add", "4", address, "--wait", "--timeout", "60s", "--context", context], in: directory)
        try await eventually("node 4 is a learner") { try await !members(cluster).learners.isEmpty }
        try await eventually("leadership has moved") { try await cluster.run("leader", "transfer").code == 0 }
        if isRemoved {
            #expect(try await cluster.run("member", "remove", "4", "--timeout", "30s").code == 0)
        } else {
            four.signal(SIGCONT)
        }
        let added = try await waiting
        #expect(added.code == (isRemoved ? 5 : 0) && !added.errors.contains("in time"), "\(added.errors)")
        #expect(try await members(cluster).learners.isEmpty == isRemoved)
    }

    @Test("Demoting the leader prints the members with their new leader")
    func demotesLeader() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let leader = try await cluster.leader()
        let demoted = try await cluster.run("member", "demote", "\(leader)", "--timeout", "30s")
        #expect(demoted.code == 0, "\(demoted.errors)")
        let row = demoted.text.split(separator: "\n").first { $0.hasPrefix("\(leader) ") }
        #expect(row?.contains("learner") == true, "\(demoted.text)")
    }

    @Test("The list of members and the status warn of a mistyped address until it is corrected")
    func mistypedAddress() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let addresses = try await members(cluster).members.map(\.address)
        for (wrong, reason) in [(addresses[0], "node 1 answers there"), ("127.0.0.1:9", "nobody answers there")] {
            #expect(try await cluster.run("member", "move", "2", wrong, "--timeout", "30s").code == 0)
            try await eventually("the list says that \(reason)") {
                let list = try await cluster.run("member", "list")
                return list.code == 0 && list.errors.contains("node 2 has the address \(wrong), but \(reason)")
                    && list.errors.contains("`raft member move 2 \(addresses[1])`")
            }
            try await eventually("the status says so, too") {
                try await cluster.run("status").errors.contains("node 2 has the address \(wrong)")
            }
        }
        #expect(try await cluster.run("member", "move", "2", addresses[1], "--timeout", "30s").code == 0)
        try await eventually("the warning is gone") { try await cluster.run("member", "list").errors.isEmpty }
    }

    @Test("A member that lost its disk returns after it is removed, added with an empty directory and promoted")
    func replacesLostDisk() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("a", "1")
        let (first, address) = try await join(4, cluster, data: cluster.directory.file("four"))
        #expect(try await cluster.run("member", "add", "4", address, "--wait", "--timeout", "30s").code == 0)
        first.signal(SIGKILL)
        _ = try await first.ending()
        let (second, newAddress) = try await join(4, cluster, data: cluster.directory.file("four-again"))
        try await eventually("another incarnation of node 4 is refused") {
            let log = try (1...3).map { try String(contentsOfFile: "\(cluster.data)/node-\($0).log", encoding: .utf8) }
            // The leader dials the first node's address. Nothing listens there, or another process has taken the port.
            return log.contains {
                $0.contains("node 4 cannot be reached") || $0.contains("lost the connection to node 4")
            }
        }
        #expect(try await cluster.run("member", "remove", "4", "--timeout", "30s").code == 0)
        let added = try await cluster.run("member", "add", "4", newAddress, "--wait", "--timeout", "30s")
        #expect(added.code == 0, "\(added.errors) \(second.errors)")
        #expect(try await cluster.run("member", "promote", "4", "--timeout", "30s").code == 0)
        #expect(try await members(cluster).voters == [1, 2, 3, 4])
        #expect(try await cluster.run("get", "a").text == "1")
    }
}
