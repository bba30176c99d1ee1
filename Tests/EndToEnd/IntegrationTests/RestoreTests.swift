import Foundation
import TestSupport
import Testing

/// Backs up a real cluster and restores a new cluster from the backup.
@Suite("Saving and restoring snapshots", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct RestoreTests {
    @Test("Backups of a quiet cluster leave two snapshots, and a start removes those that an earlier release has left")
    func oldSnapshots() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        func snapshotCount() throws -> Int {
            try FileManager.default.contentsOfDirectory(atPath: cluster.file("data-1/snapshots")).count
        }
        for round in 1...5 {
            try await cluster.putUntilDone("a", "\(round)")
            try await cluster.require("snapshot", "save", "backup", "--replace")
            try await eventually("the old snapshots are gone") { try snapshotCount() <= 2 }
            try await cluster.shell("mkdir -p all && cp data-1/snapshots/* all")
        }
        try await cluster.stop(1)
        try await cluster.shell("cp all/* data-1/snapshots")
        #expect(try snapshotCount() >= 5)
        try await cluster.start(1, data: "data-1")
        try await eventually("the start has removed them") { try snapshotCount() == 2 }
        #expect(try await cluster.require("status").contains("no member that answers makes regular backups"))
    }

    @Test("A new leader that cannot commit gives no backup, because it may not have applied all acknowledged writes")
    func leaderWithoutCommit() async throws {
        let cluster = try await ServedCluster(3)
        for (id, zone) in [(1, "east"), (2, "west"), (3, "west")] {
            try await cluster.start(id, data: "data-\(id)", "--bootstrap", "--members", cluster.members, "--zone", zone)
        }
        try await cluster.putUntilDone("a", "1")
        try await eventually("writes need both zones") { try await cluster.run("member", "copies", "2").code == 0 }
        try await eventually("node 1 leads") { try await cluster.run("leader", "transfer", "1").code == 0 }
        try await cluster.stop(1, SIGKILL)
        try await eventually("the new leader refuses") {
            let ending = try await cluster.run("snapshot", "save", "backup", "--timeout", "4s")
            try #require(ending.code != 0, "\(ending.text)")
            return ending.errors.contains("cannot confirm that it has every acknowledged write")
                && ending.errors.contains("`raft member copies`")
        }
        #expect(!FileManager.default.fileExists(atPath: cluster.file("backup")))
        let forced = try await cluster.run(
            "snapshot", "save", "partial", "--endpoint", cluster.addresses[2]!, "--timeout", "10s")
        #expect(forced.code == 0 && forced.errors.contains("may be acknowledged writes"), "\(forced.errors)")
        try await eventually("one zone is enough") { try await cluster.run("member", "copies", "1").code == 0 }
        try await eventually("a backup is saved") { try await cluster.run("snapshot", "save", "backup").code == 0 }
    }

    @Test("A restore writes nothing unless it says what it is, and names the cluster of a foreign backup")
    func refusals() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "backup")
        func restore(_ options: String) async throws -> RaftProgram.Ending {
            try await RaftProgram.shell(
                "$RAFT snapshot restore backup --id 1 --data new --members 1=127.0.0.1:9 \(options)",
                in: cluster.directory.path)
        }
        for (options, advice) in [
            ("--cluster test", "--supersede replaces"), ("--cluster prod --supersede", "give --from-cluster test"),
            ("--cluster prod --supersede --from-cluster staging", "give --from-cluster test"),
        ] {
            let refused = try await restore(options)
            #expect(refused.code != 0 && refused.errors.contains(advice), "\(refused.errors)")
            #expect(!FileManager.default.fileExists(atPath: cluster.file("new")))
        }
        #expect(try await restore("--cluster prod --supersede --from-cluster test").code == 0)
    }

    @Test("The backup of a drill replaces a cluster only if the operator names its generation")
    func backupOfDrill() async throws {
        let cluster = try await ServedCluster(1)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "backup")
        try await cluster.stop(1)
        let restore = "$RAFT snapshot restore --id 1 --cluster test --members \(cluster.members)"
        try await cluster.shell(restore + " backup --data drill --drill")
        try await cluster.start(1, data: "drill")
        try await cluster.putUntilDone("a", "2")
        try await cluster.require("snapshot", "save", "repaired")
        let line = restore + " repaired --data new --supersede"
        let refused = try await RaftProgram.shell(line, in: cluster.directory.path)
        #expect(refused.code == 1 && refused.errors.contains("Add --supersede-generation"), "\(refused.errors)")
        #expect(try await cluster.shell(line + " --supersede-generation abc").contains("abc"))
    }

    @Test(
        "The same restore, repeated member by member, replaces the first and stops its other members",
        arguments: [1, 2])
    func repeated(memberCount: Int) async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "backup")
        let ids = Array(1...memberCount)
        func restore(into name: String) async throws {
            for id in ids {
                try await cluster.stop(id)
                let options = "--id \(id) --cluster test --data \(name)-\(id) --members \(cluster.list(ids))"
                try await cluster.shell("$RAFT snapshot restore backup --supersede \(options)")
                try await cluster.start(id, data: "\(name)-\(id)")
            }
            try await cluster.putUntilDone(name, "1")
        }
        try await restore(into: "first")
        try await cluster.start(3, data: "first-3", "--join")
        try await cluster.require("member", "add", "3", cluster.addresses[3]!)
        try await eventually("node 3 votes") {
            _ = try await cluster.run("member", "promote", "3")
            return try await cluster.members().voters.contains(3)
        }
        try await cluster.putUntilDone("later", "1")
        try await cluster.stop(3)

        try await restore(into: "second")
        #expect(try await cluster.failure(3, data: "first-3").errors.contains("was superseded"))
        #expect(try await cluster.require("get", "a") == "1")
        #expect(try await cluster.run("get", "later").code == 3)
    }

    @Test(
        "A restored cluster has every write acknowledged before the backup, and refuses members of other clusters")
    func savesAndRestores() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        try await cluster.putUntilDone("large", String(repeating: "x", count: 100_000))
        #expect(try await cluster.require("snapshot", "save", "backup").contains("saved through"))
        let kept = try await cluster.run("snapshot", "save", "backup", "--endpoint", cluster.addresses[1]!)
        #expect(kept.code == 1 && kept.errors.contains("the file backup already exists"), "\(kept.errors)")
        try await cluster.require("snapshot", "save", "backup", "--replace", "-o", "json")
        // A snapshot from one particular node, whatever its role.
        for id in 1...3 {
            try await cluster.require("snapshot", "save", "backup-\(id)", "--endpoint", cluster.addresses[id]!)
        }
        let nobody = try await cluster.run("snapshot", "save", "x", "--endpoint", "127.0.0.1:1", "--timeout", "300ms")
        #expect(nobody.code == 4 && !FileManager.default.fileExists(atPath: cluster.file("x")), "\(nobody.errors)")
        let later = try await cluster.revision(of: "later", "2")
        let lease = try await cluster.require("lease", "grant", "10m").trimmingCharacters(in: .newlines)
        // A missing node does not prevent the others from building a snapshot.
        try await cluster.stop(1)
        let triggered = try await cluster.run("snapshot", "trigger", "-o", "json", "--timeout", "20s")
        #expect(triggered.code == 1 && triggered.text.matches(of: /"index":/).count == 2, "\(triggered.text)")
        #expect(triggered.errors.contains(cluster.addresses[1]!), "\(triggered.errors)")
        for id in 1...3 { try await cluster.stop(id) }

        func restore(_ id: Int, _ file: String, into data: String) async throws -> RaftProgram.Ending {
            try await cluster.run(
                "snapshot", "restore", "--supersede", file, "--id", "\(id)", "--cluster", "test", "--data", data,
                "--members",
                cluster.members)
        }
        // Invalid files first.
        var bytes = try Data(contentsOf: URL(fileURLWithPath: cluster.file("backup")))
        bytes[50_000] ^= 1
        try bytes.write(to: URL(fileURLWithPath: cluster.file("damaged")))
        let damaged = try await restore(1, "damaged", into: "new-1")
        #expect(damaged.code == 1 && damaged.errors.contains("does not match"), "\(damaged.errors)")
        let foreign = try await restore(1, "ca.pem", into: "new-1")
        #expect(foreign.code == 1 && foreign.errors.contains("not a saved snapshot"), "\(foreign.errors)")
        #expect(try await restore(9, "backup", into: "new-1").code == 2)
        #expect(try await restore(1, "backup", into: "data-1").code == 1, "it is not empty")

        var marks: Set<Substring> = []
        for id in 1...3 {
            let restored = try await restore(id, "backup", into: "new-\(id)")
            #expect(restored.code == 0, "\(restored.errors)")
            marks.insert(try #require(restored.text.firstMatch(of: /cluster generation id ([0-9a-f]+)/)).output.1)
        }
        #expect(marks.count == 1)
        for id in 1...3 { try await cluster.start(id, data: "new-\(id)") }
        try await cluster.putUntilDone("new", "3")
        #expect(try await cluster.run("get", "a").text == "1")
        #expect(try await cluster.run("get", "large").text.count == 100_000)
        #expect(try await cluster.run("get", "later").code == 3, "it was written after the backup")
        try await cluster.expectNothingFits(revisions: [1, later], lease: lease)
        try await eventually("every member is bound to its new incarnation") {
            let members = try await cluster.members()
            return members.voters == [1, 2, 3] && members.members.allSatisfy { $0.incarnation != nil }
        }

        // A member of the old cluster stops, and one that is restored with another list waits for partners of its own.
        try await cluster.stop(3)
        #expect(try await cluster.failure(3, data: "data-3").errors.contains("was superseded"))
        let other = "restore backup --supersede --id 3 --cluster test --data other-3 --members \(cluster.list([2, 3]))"
        try await cluster.shell("$RAFT snapshot \(other)")
        try await cluster.start(3, data: "other-3")
        try await eventually("node 3 is refused") {
            (1...3).contains { cluster.log(of: $0).contains("belongs to another cluster of the name test") }
        }
        try await cluster.putUntilDone("still", "1")
        try await cluster.stop(3)
        try await cluster.start(3, data: "new-3")
        try await cluster.putUntilDone("end", "4")
    }
}
