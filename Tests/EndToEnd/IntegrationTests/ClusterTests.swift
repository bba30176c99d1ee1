import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftTransport
import TestSupport
import Testing

/// Real processes over real mTLS, used as a person would use `raft` in a terminal.
@Suite("A cluster of processes", .processes, .serialized, .timeLimit(.minutes(20)))
struct ClusterTests {
    @Test("raft auth limits a client to its prefixes, until the rules are disabled", .long)
    func permissions() async throws {
        let cluster = try await DevCluster()
        #expect(try await cluster.run("put", "other/a", "1").code == 0)
        // The members agree on their version first.
        for _ in 1...100 where try await cluster.run("auth", "grant", "dev", "own/", "write").code != 0 {
            try await Task.sleep(for: .milliseconds(200))
        }
        #expect(try await cluster.run("auth", "grant", "dev", "own/fixed/", "read").code == 0)
        #expect(try await cluster.run("get", "other/a").code == 6, "a grant confines its user at once")
        #expect(try await cluster.run("auth", "enable").code == 0)
        #expect(try await cluster.run("auth", "list").text.contains("own/fixed/"))
        #expect(try await cluster.run("put", "own/a", "1").code == 0)
        #expect(try await cluster.run("get", "own/fixed/a").code == 3)
        for refused in [("put", "own/fixed/a", "1"), ("range", "o", "--count"), ("delete", "o", "--prefix")] {
            #expect(try await cluster.run(refused.0, refused.1, refused.2).code == 6, "\(refused)")
        }
        #expect(try await cluster.run("auth", "disable").code == 0)
        #expect(try await cluster.run("get", "other/a").text == "1")
    }

    @Test("Every command works and exits with its own code")
    func commands() async throws {
        let cluster = try await DevCluster()
        let put = try await cluster.run("put", "a", "1")
        #expect(put.code == 0, "\(put.errors)")
        let get = try await cluster.run("get", "a")
        #expect(get.code == 0)
        #expect(get.text == "1")

        let absent = try await cluster.run("get", "nothing")
        #expect(absent.code == 3)
        #expect(absent.errorsWithoutWaiting == "raft: key \"nothing\" does not exist\n")
        #expect(absent.text == "")

        #expect(try await cluster.run("cas", "a", "--expect", "1", "2").code == 0)
        let failed = try await cluster.run("cas", "a", "--expect", "1", "3")
        #expect(failed.code == 3)
        #expect(failed.errors.contains("it was last changed at revision"))
        #expect(try await cluster.run("cas", "a", "--expect-absent", "3").code == 3)
        #expect(try await cluster.run("cas", "new", "--expect-absent", "3").code == 0)
        let value = try await cluster.run("get", "a", "-o", "json")
        struct Value: Decodable { let value: String, revision: Int }
        let decoded = try JSONDecoder().decode(Value.self, from: value.output)
        #expect(decoded.value == "2")
        #expect(try await cluster.run("cas", "a", "--expect-revision", "\(decoded.revision)", "4").code == 0)
        #expect(try await cluster.run("cas", "a", "--expect-revision", "\(decoded.revision)", "5").code == 3)

        #expect(try await cluster.run("delete", "a").code == 0)
        #expect(try await cluster.run("delete", "a").code == 3)

        for (key, value) in [("r/1", "x"), ("r/2", "y"), ("r/3", "z"), ("s", "w")] {
            #expect(try await cluster.run("put", key, value).code == 0)
        }
        struct Entries: Decodable {
            struct Entry: Decodable { let key: String, value: String }
            let entries: [Entry]
            let more: Bool
        }
        func keys(_ ending: RaftProgram.Ending) throws -> [String] {
            try JSONDecoder().decode(Entries.self, from: ending.output).entries.map(\.key)
        }
        #expect(try keys(try await cluster.run("range", "r/", "-o", "json")) == ["r/1", "r/2", "r/3"])
        #expect(try keys(try await cluster.run("range", "--from", "r/2", "--to", "s", "-o", "json")) == ["r/2", "r/3"])
        let limited = try await cluster.run("range", "r/", "--limit", "2", "-o", "json")
        #expect(try keys(limited) == ["r/1", "r/2"])
        #expect(try JSONDecoder().decode(Entries.self, from: limited.output).more)
        #expect(try await cluster.run("range", "r/").text.hasPrefix("KEY  REVISION  VALUE\nr/1  "))

        try await eventually("the status shows a leader and two followers") {
            try await cluster.status().nodes.compactMap { $0.role }.sorted() == ["follower", "follower", "leader"]
        }
        #expect(try await cluster.stop().code == 0)
    }

    @Test("Values are returned byte for byte up to the size limit, and a larger put is refused", .long)
    func values() async throws {
        let cluster = try await DevCluster()
        let binary = Data((0..<70_000).map { UInt8(truncatingIfNeeded: $0 &* 7) })
        #expect(try await cluster.run("put", "binary", "-", input: binary).code == 0)
        #expect(try await cluster.run("get", "binary").output == binary)
        #expect(try await cluster.run("put", "empty", "-").code == 0)
        let empty = try await cluster.run("get", "empty")
        #expect(empty.code == 0)
        #expect(empty.output.isEmpty)

        let largest = Data(repeating: 0xA5, count: 1_572_864)
        #expect(try await cluster.run("put", "large", "-", input: largest).code == 0)
        #expect(try await cluster.run("get", "large").output == largest)
        let tooLarge = try await cluster.run("put", "large", "-", input: largest + [1])
        #expect(tooLarge.code == 1)
        #expect(tooLarge.errors.contains("the value has 1572865 bytes, the limit is 1572864"))
        let enormous = try await cluster.run("put", "large", "-", input: Data(repeating: 1, count: 5 << 20))
        #expect(enormous.code == 1, "\(enormous.errors)")
        #expect(try await cluster.run("get", "large").output == largest)

        #expect(try await cluster.run("put", String(repeating: "k", count: 511), "v").code == 0)
        #expect(try await cluster.run("put", String(repeating: "k", count: 8193), "v").code == 1)
        #expect(try await cluster.run("put", "", "v").code == 1)
    }

    @Test("Every put acknowledged to the client library survives three kills of the leader", .long)
    func acknowledgedSurvive() async throws {
        let cluster = try await DevCluster()
        let certificates = cluster.data + "/certificates"
        let tls = try TLSContext(
            certificate: certificates + "/client.pem", key: certificates + "/client-key.pem",
            ca: certificates + "/ca.pem")
        let client = KeyValueClient(
            endpoints: try cluster.endpoints(), tls: tls, group: MultiThreadedEventLoopGroup.singleton)
        let kills = 3
        let isOver = Locked(false)
        let acknowledged = try await withThrowingTaskGroup(of: [[UInt8]: UInt64].self) { group in
            for writer in 0..<8 {
                group.addTask {
                    var done: [[UInt8]: UInt64] = [:]
                    var serial = 0
                    while !isOver.withLock({ $0 }) {
                        serial += 1
                        let key = Array("w\(writer)/\(serial)".utf8)
                        do {
                            done[key] = try await client.put(key, key).revision
                        } catch let error as RaftClientError {
                            // The outcome is unknown, or nothing happened. In both cases nothing was acknowledged.
                            guard error.code == .outcomeUnknown || error.code == .unavailable else { throw error }
                        }
                    }
                    return done
                }
            }
            for _ in 0..<kills {
                let leader = try await cluster.leader()
                let pid = try #require(cluster.processID(of: leader))
                kill(pid, SIGKILL)
                try await cluster.putUntilDone("after-kill", "1")
                try await cluster.waitUntilAllCaughtUp(writing: true)
            }
            isOver.withLock { $0 = true }
            return try await group.reduce(into: [:]) { $0.merge($1) { $1 } }
        }
        #expect(acknowledged.count > 100)
        #expect(Set(acknowledged.values).count == acknowledged.count)
        var found: [[UInt8]: UInt64] = [:]
        var from: [UInt8] = Array("w".utf8)
        while true {
            let page = try await client.range(from: from)
            for entry in page.entries { found[entry.key] = entry.revision }
            guard page.hasMore, let last = page.entries.last else { break }
            from = last.key + [0]
        }
        let lost = acknowledged.filter { found[$0.key] != $0.value }
        #expect(lost.isEmpty, "\(lost.count) of \(acknowledged.count)")
        await client.close()
    }

    @Test("With two of three nodes dead no write is acknowledged", .long)
    func minority() async throws {
        let cluster = try await DevCluster(["--no-restart"])
        try await cluster.putUntilDone("a", "1")
        try await cluster.waitUntilAllCaughtUp()
        let leader = try await cluster.leader()
        let left = leader == 1 ? 2 : 1
        for node in 1...3 where node != left {
            kill(try #require(cluster.processID(of: node)), SIGKILL)
        }
        try await eventually("both are gone") {
            (1...3).allSatisfy { $0 == left || cluster.processID(of: $0) == nil }
        }
        let put = try await cluster.run("put", "a", "2", "--timeout", "2s")
        #expect([4, 5].contains(put.code), "\(put.code) \(put.errors)")
        #expect(try await cluster.run("get", "a", "--timeout", "2s").code == 4)
        let local = try await cluster.run("get", "a", "--local")
        #expect(local.code == 0)
        #expect(local.text == "1")
        let status = try await cluster.status()
        #expect(status.leader == nil)
        #expect(status.nodes.filter(\.reachable).map(\.id) == [left])
        #expect(status.nodes.map(\.id) == [1, 2, 3])
        #expect(cluster.program.errors.contains("it stays down (--no-restart)"))
        let stop = try await cluster.stop()
        #expect(stop.code == 0, "\(stop.errors)")
    }

    @Test("A leader without followers does not acknowledge a write and reports an unknown outcome", .long)
    func lonelyLeader() async throws {
        let cluster = try await DevCluster(["--no-restart"])
        try await cluster.putUntilDone("a", "1")
        let leader = try await cluster.leader()
        for node in 1...3 where node != leader { kill(try #require(cluster.processID(of: node)), SIGKILL) }
        let put = try await cluster.run("put", "a", "2", "--timeout", "3s")
        #expect([4, 5].contains(put.code), "\(put.code) \(put.errors)")
        #expect(try await cluster.run("get", "a", "--timeout", "2s").code == 4)
    }

    @Test("After a restart in the same directory the data is there, and a different number of nodes is refused", .long)
    func startAgain() async throws {
        let cluster = try await DevCluster()
        try await cluster.putUntilDone("kept", "yes")
        let second = try await RaftProgram.run(["dev", "--data", cluster.data], in: cluster.directory.path)
        #expect(second.code == 1)
        #expect(second.errors.contains("another `raft dev` is running in"))
        #expect(try await cluster.stop().code == 0)
        for node in 1...3 { #expect(cluster.processID(of: node) == nil) }

        for arguments in [["--nodes", "5"], ["--base-port", "1"]] {
            let refused = try await RaftProgram.run(
                ["dev", "--data", cluster.data] + arguments, in: cluster.directory.path)
            #expect(refused.code == 1)
            #expect(refused.errors.contains("holds a cluster"))
        }
        try await cluster.startAgain()
        #expect(try await cluster.run("get", "kept").text == "yes")
    }

    @Test("Killing raft dev also ends all its nodes", .long)
    func killDev() async throws {
        let cluster = try await DevCluster()
        cluster.program.signal(SIGKILL)
        try await eventually("every node has ended") { (1...3).allSatisfy { cluster.processID(of: $0) == nil } }
        try await cluster.startAgain()
        try await cluster.putUntilDone("a", "1")
    }

    @Test("If a node cannot start, raft dev ends with the node's reason", .long)
    func nodeCannotStart() async throws {
        let cluster = try await DevCluster()
        #expect(try await cluster.stop().code == 0)
        chmod(cluster.data + "/certificates/node-2-key.pem", 0o644)
        let ending = try await RaftProgram.run(["dev", "--data", cluster.data], in: cluster.directory.path)
        #expect(ending.code == 1)
        #expect(ending.errors.contains("node 2 does not start (exit code 1): "), "\(ending.errors)")
        // The reason appears once, and not as an error of another program.
        #expect(ending.errors.components(separatedBy: "node 2").count == 2, "\(ending.errors)")
        #expect(ending.errors.components(separatedBy: "raft: ").count == 2, "\(ending.errors)")
        #expect(ending.errors.contains("node-2-key.pem"), "\(ending.errors)")
        for node in 1...3 { #expect(cluster.processID(of: node) == nil) }
    }

    @Test("A certificate with the wrong role is refused with that reason")
    func wrongRole() async throws {
        let cluster = try await DevCluster()
        let context = try String(contentsOfFile: cluster.context, encoding: .utf8)
        let object = try #require(try JSONSerialization.jsonObject(with: Data(context.utf8)) as? [String: Any])
        var other = object
        other["client"] = object["admin"]
        other["admin"] = object["client"]
        let file = cluster.data + "/other.json"
        try JSONSerialization.data(withJSONObject: other).write(to: URL(fileURLWithPath: file))
        for arguments in [["put", "a", "1"], ["get", "a"], ["get", "a", "--local"], ["range"], ["status"]] {
            let ending = try await RaftProgram.run(arguments + ["--context", file], in: cluster.directory.path)
            #expect(ending.code == 6, "\(arguments): \(ending.errors)")
        }
        #expect(try await cluster.run("get", "a").code == 3)
    }
}
