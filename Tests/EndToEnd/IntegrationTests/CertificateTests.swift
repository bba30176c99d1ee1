import Foundation
import NIOPosix
import Raft
import RaftClient
import RaftTransport
import TestSupport
import Testing

@testable import RaftCommand

/// Certificates are renewed, replaced and revoked while the cluster serves.
@Suite("Certificates of a cluster of processes", .long, .processes, .serialized)
struct CertificateTests {
    private struct Status: Decodable {
        struct Node: Decodable {
            let id: Int?
            let role: String?
            let term: UInt64?
            let certificateDaysLeft: Int?
        }
        let term: UInt64
        let leader: Int?
        let nodes: [Node]
    }

    private func cluster(electionTimeout: Duration = .milliseconds(400)) async throws -> ServedCluster {
        let cluster = try await ServedCluster(3, electionTimeout: electionTimeout)
        try await cluster.require("cert", "revoke")
        for id in 1...3 {
            try await cluster.start(
                id, data: "data-\(id)", "--bootstrap", "--members", cluster.members, "--crl", "crl.pem")
        }
        try await cluster.putUntilDone("a", "1")
        return cluster
    }

    private func status(_ cluster: ServedCluster) async throws -> Status {
        try JSONDecoder().decode(Status.self, from: Data(try await cluster.require("status", "-o", "json").utf8))
    }

    /// Waits until the nodes have reloaded their files by themselves.
    private func taken(_ cluster: ServedCluster, _ ids: [Int] = [1, 2, 3], times count: Int) async throws {
        for id in ids {
            try await eventually("node \(id) has loaded its certificates \(count) times") {
                cluster.log(of: id).components(separatedBy: "loaded certificate raft://test/peer/\(id)").count - 1
                    >= count
            }
        }
    }

    /// Prints how long after the list was written the connection ended. The promise is two seconds on a machine that is
    /// not busy.
    private func note(_ who: String, since start: ContinuousClock.Instant) {
        let milliseconds = (ContinuousClock.now - start) / .milliseconds(1)
        print("revocation: \(who) was disconnected \(Int(milliseconds)) ms after the list was written")
    }

    private func takenCount(_ cluster: ServedCluster, _ id: Int) -> Int {
        cluster.log(of: id).components(separatedBy: "loaded certificate raft://test/peer/\(id)").count - 1
    }

    /// A client in this process, like an application's.
    private func client(_ cluster: ServedCluster, _ name: String = "client-app") throws -> (KeyValueClient, TLSContext)
    {
        let tls = try TLSContext(
            TLSFiles(
                certificate: cluster.file("\(name).pem"), key: cluster.file("\(name)-key.pem"),
                ca: cluster.file("ca.pem"), crl: cluster.file("crl.pem")))
        var options = RaftClientOptions()
        options.timeout = .seconds(30)
        options.connectTimeout = options.timeout
        let client = KeyValueClient(
            endpoints: cluster.addresses.sorted { $0.key < $1.key }.map(\.value), tls: tls,
            group: MultiThreadedEventLoopGroup.singleton, options: options)
        return (client, tls)
    }

    private func text(_ cluster: ServedCluster, _ name: String) throws -> String {
        try String(contentsOfFile: cluster.file(name), encoding: .utf8)
    }

    @Test("A watch and the renewal of a lease go on after the authority was replaced")
    func runningCommands() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        let lease = try await cluster.require("lease", "grant", "20s").filter(\.isNumber)
        let programs = try [["watch", "a"], ["lease", "keep-alive", lease]].map {
            try RaftProgram.start($0 + ["--context", "context.json"], in: cluster.directory.path)
        }
        func untilWatched(_ value: String) async throws {
            try await eventually("the watch prints \(value)") {
                guard programs.allSatisfy(\.isRunning) else { throw Unexpected(programs.map(\.errors).joined()) }
                try await cluster.putUntilDone("a", value)
                return programs[0].output.contains(value)
            }
        }
        try await untilWatched("before")
        try await cluster.require("cert", "ca", "--name", "second", "--cert", "ca2.pem", "--key", "ca2-key.pem")
        try (text(cluster, "ca.pem") + text(cluster, "ca2.pem"))
            .write(toFile: cluster.file("ca.pem"), atomically: true, encoding: .utf8)
        try await taken(cluster, [1], times: 1)
        for name in ["client-app", "peer-1"] {
            try await cluster.require(
                "cert", "rotate", "--cert", "\(name).pem", "--key", "\(name)-key.pem", "--ca", "ca2.pem", "--ca-key",
                "ca2-key.pem")
        }
        try text(cluster, "ca2.pem").write(toFile: cluster.file("ca.pem"), atomically: true, encoding: .utf8)
        try await cluster.stop(1)
        try await cluster.start(1, data: "data-1")
        try await untilWatched("after")
    }

    @Test("All certificates and the authority are replaced during writes, and no node campaigns")
    func rotation() async throws {
        // Long enough that a busy machine does not make a follower campaign. Only the steps of this test could.
        let cluster = try await cluster(electionTimeout: .seconds(8))
        let (client, tls) = try client(cluster)
        let before = try await status(cluster)
        let isOver = Locked(false)
        let failures = Locked<[String]>([])
        async let writes = {
            var count: UInt64 = 0
            while !isOver.withLock({ $0 }) {
                do {
                    _ = try await client.put(Array("key".utf8), Array("\(count)".utf8))
                    count += 1
                } catch { failures.withLock { $0.append("\(error)") } }
            }
            return count
        }()

        // Each node's own certificate, one after the other.
        for id in 1...3 {
            try await cluster.require("cert", "rotate", "--cert", "peer-\(id).pem", "--key", "peer-\(id)-key.pem")
            try await taken(cluster, [id], times: 1)
        }
        // A second authority. Its list is added first, and then the authority itself beside the old one.
        try await cluster.require("cert", "ca", "--name", "second", "--cert", "ca2.pem", "--key", "ca2-key.pem")
        try await cluster.require("cert", "revoke", "--ca", "ca2.pem", "--ca-key", "ca2-key.pem")
        try await taken(cluster, times: 2)
        let both = try text(cluster, "ca.pem") + text(cluster, "ca2.pem")
        try both.write(toFile: cluster.file("ca.pem"), atomically: true, encoding: .utf8)
        try await taken(cluster, times: 3)
        _ = try tls.reload()
        // All certificates are issued by the new authority while both are trusted.
        let holders = (1...3).map { "peer-\($0)" } + ["client-app", "admin-ops"]
        for name in holders {
            try await cluster.require(
                "cert", "rotate", "--cert", "\(name).pem", "--key", "\(name)-key.pem", "--ca", "ca2.pem", "--ca-key",
                "ca2-key.pem")
        }
        try await taken(cluster, times: 4)
        _ = try tls.reload()
        #expect(failures.withLock { $0 } == [], "a write failed")
        // The old authority is removed.
        try text(cluster, "ca2.pem").write(toFile: cluster.file("ca.pem"), atomically: true, encoding: .utf8)
        try await taken(cluster, times: 5)
        _ = try tls.reload()
        try await cluster.putUntilDone("b", "2")
        isOver.withLock { $0 = true }
        let count = await writes
        let after = try await status(cluster)
        // The removal ends the link of each of the two followers, which may be forwarding the client's current write.
        let failed = failures.withLock { $0 }
        #expect(failed.count <= 2 && failed.allSatisfy { $0.contains("the link closed before the reply") }, "\(failed)")
        #expect(count > 0)
        #expect(after.term == before.term && after.leader == before.leader, "somebody campaigned")
        #expect(after.nodes.allSatisfy { $0.certificateDaysLeft ?? 0 >= 363 })
        await client.close()
    }

    @Test("A revoked client and then a revoked node are disconnected at once, and all others continue")
    func revocation() async throws {
        // No write is repeated here, so none may meet an election caused by a busy machine.
        let cluster = try await cluster(electionTimeout: .seconds(4))
        try await cluster.require("cert", "issue", "--cluster", "test", "--role", "client", "--name", "mallory")
        let (victim, _) = try client(cluster, "client-mallory")
        let (bystander, _) = try client(cluster)
        _ = try await victim.put([1], [1])
        let verdict = try await cluster.run(
            "cert", "verify", "client-mallory.pem", "--cluster", "test", "--crl", "crl.pem")
        #expect(verdict.code == 0, "\(verdict.text)")
        try await cluster.writeList("client-mallory.pem")
        let listed = ContinuousClock.now
        try await eventually("the revoked client is disconnected") {
            do {
                _ = try await victim.put([1], [2])
                return false
            } catch { return (error as? RaftClientError)?.code == .notAuthorized }
        }
        note("a revoked client that was writing", since: listed)
        let judged = try await cluster.run(
            "cert", "verify", "client-mallory.pem", "--cluster", "test", "--crl", "crl.pem")
        #expect(judged.code == 1 && judged.text.contains("NO   is not revoked"))
        // A node writes this line after it has ended the connection.
        try await eventually("a node logs it") {
            (1...3).contains { cluster.log(of: $0).contains("ended a connection of raft://test/client/mallory") }
        }
        _ = try await bystander.put([1], [3])

        // A follower, so that no election is needed.
        let before = try await status(cluster)
        let follower = try #require(before.nodes.first { $0.role == "follower" }?.id)
        let others = (1...3).filter { $0 != follower }
        let leader = try #require(before.leader)
        // A revoked member that reads the list first closes its own connections, and leaves none for the leader to end.
        // So it is paused while the list arrives. The list is made beforehand, because a long pause ends them too.
        try FileManager.default.copyItem(atPath: cluster.file("crl.pem"), toPath: cluster.file("next-crl.pem"))
        try await cluster.writeList("peer-\(follower).pem", "--crl", "next-crl.pem")
        cluster.programs[follower]?.signal(SIGSTOP)
        defer { cluster.programs[follower]?.signal(SIGCONT) }
        try #require(rename(cluster.file("next-crl.pem"), cluster.file("crl.pem")) == 0)
        let removed = ContinuousClock.now
        try await eventually("the leader has ended the revoked node's connections") {
            cluster.log(of: leader).contains("ended a connection of raft://test/peer/\(follower): certificate")
        }
        note("a revoked member", since: removed)
        cluster.programs[follower]?.signal(SIGCONT)
        // It campaigns now, but the others refuse its connections.
        for id in others {
            try await eventually("node \(id) refuses the revoked node") {
                cluster.log(of: id).split(separator: "\n").contains {
                    $0.contains("refused a connection") && $0.contains("CN=peer \(follower) ") && $0.contains("revoked")
                }
            }
        }
        try await eventually("the revoked node reports it") {
            cluster.log(of: follower).contains("this node's own certificate")
        }
        _ = try await bystander.put([1], [4])
        let count = takenCount(cluster, others[0])
        cluster.programs[others[0]]?.signal(SIGHUP)
        try await eventually("SIGHUP is heard") { self.takenCount(cluster, others[0]) > count }
        #expect(cluster.log(of: others[0]).contains("(SIGHUP)"))
        // An administrator requests this reload. The revoked node accepts no caller that checks revocation.
        let asked = try await cluster.run("cert", "reload")
        #expect(asked.text.contains("raft://test/peer/\(others[0]) until"), "\(asked.errors)")
        await victim.close()
        await bystander.close()
    }

    @Test("A running node reports unusable files and keeps its old ones, and a starting node refuses them")
    func broken() async throws {
        let cluster = try await cluster()
        let good = try text(cluster, "peer-1-key.pem")
        try "nothing".write(toFile: cluster.file("peer-1-key.pem"), atomically: true, encoding: .utf8)
        chmod(cluster.file("peer-1-key.pem"), 0o600)
        try await eventually("node 1 reports the unusable file") {
            cluster.log(of: 1).contains("kept the certificates in use")
        }
        try await cluster.putUntilDone("a", "2")
        let shown = try await cluster.require("status")
        #expect(shown.contains("node 1: it kept its old certificates: key file"))
        let asked = try await cluster.run("cert", "reload")
        #expect(asked.code == 1 && asked.text.contains("kept the certificates in use"))
        try good.write(toFile: cluster.file("peer-1-key.pem"), atomically: true, encoding: .utf8)
        chmod(cluster.file("peer-1-key.pem"), 0o600)
        try await taken(cluster, [1], times: 1)
        #expect(try await !cluster.require("status").contains("kept its old"))
        try "nothing".write(toFile: cluster.file("crl.pem"), atomically: true, encoding: .utf8)
        try await cluster.stop(2)
        let refused = try await cluster.failure(2, data: "data-2", "--crl", "crl.pem")
        #expect(refused.code == 1 && refused.errors.contains("crl.pem holds no list"))
    }
}
