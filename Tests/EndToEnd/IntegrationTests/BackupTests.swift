import Foundation
import TestSupport
import Testing

/// Regular backups, health checks and `raft top` on real clusters.
@Suite("Running a cluster for years", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct BackupTests {
    private struct Inspected: Decodable {
        let index: Int
        let keys: Int
    }

    /// A complete backup that includes an entry, copied out of its member's folder; nil if there is none yet.
    private func backup(through index: Int, in cluster: ServedCluster) async throws -> Inspected? {
        for id in cluster.addresses.keys.sorted() {
            let folder = cluster.file("backups-\(id)")
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) where name.hasSuffix(".snapshot") {
                try? FileManager.default.removeItem(atPath: cluster.file("kept"))
                // The member may remove it at any time.
                try? FileManager.default.copyItem(atPath: "\(folder)/\(name)", toPath: cluster.file("kept"))
                let ending = try await cluster.run("snapshot", "inspect", "kept", "-o", "json")
                guard ending.code == 0 else { continue }
                let found = try JSONDecoder().decode(Inspected.self, from: ending.output)
                if found.index >= index { return found }
            }
        }
        return nil
    }

    @Test("A regular backup that was made under load is restored key for key")
    func restores() async throws {
        let cluster = try await ServedCluster(3)
        for id in 1...3 {
            try FileManager.default.createDirectory(
                atPath: cluster.file("backups-\(id)"), withIntermediateDirectories: false)
            try await cluster.start(
                id, data: "data-\(id)", "--bootstrap", "--members", cluster.members, "--backup", "backups-\(id)",
                "--every", "1s", "--keep", "2")
        }
        for number in 1...20 {
            try await cluster.putUntilDone("key-\(number)", String(repeating: "\(number) ", count: 500))
        }
        let last = try await cluster.revision(of: "key-last", "1")
        let original = try await cluster.require("range", "key-", "-o", "json")
        var loadCount = 0
        var found: Inspected?
        try await eventually("a backup includes the last key") {
            loadCount += 1
            try await cluster.putUntilDone("load-\(loadCount)", "1")
            found = try await self.backup(through: last, in: cluster)
            return found != nil
        }
        #expect(try #require(found).keys >= 21)
        let status = try await cluster.require("status")
        #expect(status.contains(/the newest backup is \d+ s old, on node \d/), "\(status)")
        for id in 1...3 {
            try await cluster.stop(id)
            let names = try FileManager.default.contentsOfDirectory(atPath: cluster.file("backups-\(id)"))
            // The stop may come before an old one is removed.
            #expect(names.count { $0.hasSuffix(".snapshot") } <= 3, "\(names)")
        }

        let restored = try await cluster.run(
            "snapshot", "restore", "--supersede", "kept", "--id", "1", "--cluster", "test", "--data", "new-1",
            "--members",
            cluster.list([1]))
        #expect(restored.code == 0, "\(restored.errors)")
        try await cluster.start(1, data: "new-1")
        #expect(try await cluster.require("range", "key-", "-o", "json") == original)
    }

    @Test("A folder that does not exist is reported, and does no harm")
    func missingFolder() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.start(
            1, data: "data-1", "--bootstrap", "--members", cluster.members, "--backup", "none", "--every", "1s")
        try await cluster.putUntilDone("a", "1")
        try await eventually("the log and the status say so") {
            try await cluster.require("status").contains("node 1 makes no backups: there is no folder none")
                && cluster.log(of: 1).contains("there is no folder none")
        }
        try await cluster.putUntilDone("a", "2")
    }

    @Test("A node is alive as soon as it runs, ready when it has a leader, and serves on without one")
    func health() async throws {
        let cluster = try await ServedCluster(2)
        func health(_ arguments: String...) async throws -> Int32 {
            try await RaftProgram.run(
                ["health"] + arguments, environment: ["RAFT_HEALTH": cluster.file("health")], in: cluster.directory.path
            ).code
        }
        #expect(try await health("--live") == 4)
        try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.members, "--health", "health")
        #expect(try await health("--live") == 0)
        #expect(try await health() == 4, "one of two members has no majority")
        try await cluster.start(2, data: "data-2", "--bootstrap", "--members", cluster.members)
        try await eventually("node 1 is ready") { try await health() == 0 }
        // Without certificates and by its path.
        #expect(try await cluster.run("health", "health").text == "ready\n")
        try await cluster.stop(2, SIGKILL)
        try await eventually("node 1 has no leader any more") {
            try await cluster.require("status").contains("no leader")
        }
        let status = try await cluster.run("status")
        #expect(status.text.hasPrefix("no leader; ") && status.errorsWithoutWaiting.isEmpty, "\(status)")
        #expect(try await health() == 4)
        #expect(try await health("--serving") == 0)
        try await cluster.stop(1)
        #expect(try await health("--live") == 4)
    }

    @Test("raft top prints one picture for scripts, and names it where there is no terminal")
    func top() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.start(1, data: "data-1", "--bootstrap", "--members", cluster.members, "--zone", "paris")
        try await cluster.putUntilDone("a", "1")
        var picture = ""
        try await eventually("the leader has recorded the zone") {
            picture = try await cluster.require("top", "--once", "--interval", "200ms")
            return picture.contains(" paris ")
        }
        #expect(picture.hasPrefix("cluster test, term ") && picture.contains("WRITE/S") && picture.contains(" leader "))
        let json = try await cluster.require("top", "--once", "--interval", "200ms", "-o", "json")
        #expect(json.contains(#""role":"leader","zone":"paris","writesPerSecond":"#))
        let live = try await cluster.run("top")
        #expect(live.code == 2 && live.errors.contains("raft top --once"), "\(live.errors)")
    }
}
