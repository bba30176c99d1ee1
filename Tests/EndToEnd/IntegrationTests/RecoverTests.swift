import Foundation
import TestSupport
import Testing

/// A real cluster loses its quorum for good and continues from one member's data.
@Suite("Recovery of a cluster of processes", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct RecoverTests {
    @Test(
        "59: after losing two of three members a cluster recovers from the third, grows again and stops the old ones"
    )
    func recovers() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        let found = try await cluster.require("get", "a", "-o", "json")
        let put = try #require(found.firstMatch(of: /"revision":(\d+)/).flatMap { Int($0.1) })
        let running = try await cluster.run("recover", "plan", "--data", "data-1")
        #expect(running.code == 1 && running.errors.contains("in use by process"), "\(running.errors)")
        // All acknowledged writes must be on the member that will survive.
        try await eventually("node 1 has applied it") {
            let built = try await cluster.run(
                "snapshot", "trigger", "-o", "json", "--endpoint", cluster.addresses[1]!)
            return built.code == 0 && (built.text.firstMatch(of: /"index":(\d+)/).flatMap { Int($0.1) } ?? 0) >= put
        }
        // This write is in node 1's log, but no snapshot shows that it is committed.
        let late = try await cluster.revision(of: "late", "1")
        try await eventually("node 1 has applied it, too") {
            try await cluster.run("get", "late", "--local", "--context", "only-1.json").code == 0
        }
        try await cluster.stop(1)
        // Only the other nodes have this write.
        let lost = try await cluster.revision(of: "lost", "1")
        let lease = try await cluster.require("lease", "grant", "10m").trimmingCharacters(in: .newlines)
        for id in 2...3 { try await cluster.stop(id, SIGKILL) }
        try FileManager.default.removeItem(atPath: cluster.file("data-2"))
        // This directory is found again when it is too late.
        try FileManager.default.moveItem(atPath: cluster.file("data-3"), toPath: cluster.file("found-3"))

        let plan = try await cluster.run("recover", "plan", "--data", "data-1")
        #expect(plan.code == 0 && plan.text.contains("never start again"), "\(plan.errors)")
        let needless = try await cluster.run("recover", "plan", "--data", "data-1", "--compare", "found-3")
        #expect(needless.code == 1, "two of three members still have a quorum: \(needless.text)")
        func apply(_ options: String..., input: String = "") async throws -> RaftProgram.Ending {
            try await RaftProgram.run(
                ["recover", "apply", "--data", "data-1", "--into", "again-1"] + options, input: Data(input.utf8),
                in: cluster.directory.path)
        }
        let asked = try await apply(input: "prod\n")
        #expect(asked.code == 1 && asked.errors.contains("nothing was changed"), "\(asked.errors)")
        #expect(!FileManager.default.fileExists(atPath: cluster.file("again-1")))
        let applied = try await apply(input: "test\n")
        #expect(applied.code == 0, "\(applied.errors)")
        let again = try await apply("--yes")
        #expect(again.code == 0 && again.text.contains("nothing is left to do"), "\(again.errors)")
        let old = try await cluster.failure(1, data: "data-1")
        #expect(old.code == 1 && old.errors.contains("/again-1, so"), "\(old.errors)")

        try await cluster.start(1, data: "again-1")
        try await cluster.putUntilDone("b", "2")
        #expect(try await cluster.run("get", "a").text == "1")
        // Revisions and leases of the old cluster do not exist in the new one, and its clients are told so.
        try await cluster.expectNothingFits(revisions: [put, late, lost], lease: lease)
        #expect(try await cluster.run("get", "late").text == "1")
        #expect(try await cluster.run("get", "lost").code == 3)
        #expect(try await cluster.run("cas", "late", "2", "--expect-revision", "\(late)").code == 3)
        for id in 2...3 {
            try await cluster.start(id, data: "again-\(id)", "--join")
            // If the leader changes meanwhile the outcome is unknown, and both commands can be repeated.
            try await eventually("node \(id) has a vote") {
                let added = try await cluster.run("member", "add", "\(id)", cluster.addresses[id]!, "--wait")
                if added.code == 0 { _ = try await cluster.run("member", "promote", "\(id)") }
                return try await cluster.members().voters.contains(id)
            }
        }
        #expect(try await cluster.members().voters == [1, 2, 3])
        try await cluster.putUntilDone("c", "3")

        try await cluster.stop(3)
        let returned = try await cluster.failure(3, data: "found-3")
        #expect(returned.code == 1 && returned.errors.contains("was superseded"), "\(returned.errors)")
        try await cluster.require("log", "verify", "--data", "found-3")
        try await cluster.putUntilDone("d", "4")
        try await cluster.start(3, data: "again-3")
        // The others have no majority without it.
        try await cluster.stop(2)
        try await cluster.putUntilDone("e", "5")
        for (key, value) in [("a", "1"), ("b", "2"), ("c", "3"), ("d", "4"), ("e", "5")] {
            #expect(try await cluster.run("get", key).text == value)
        }
    }

    @Test("A member that the survivor knows to be revoked does not hold up a recovery")
    func revoked() async throws {
        let cluster = try await ServedCluster(2)
        try await cluster.bootstrap([1, 2])
        try await cluster.putUntilDone("a", "1")
        try await cluster.stop(2)
        _ = try await cluster.run("cert", "revoke", "peer-2.pem", "--force", "--context", ".")
        try await eventually("node 1 has stored the list") {
            FileManager.default.fileExists(atPath: cluster.file("data-1/revocations"))
        }
        try await cluster.stop(1)
        try await cluster.start(2, data: "data-2")
        let plan = try await RaftProgram.shell(
            "RAFT_CERT=peer-1.pem RAFT_KEY=peer-1-key.pem RAFT_CA=ca.pem $RAFT recover plan --data data-1",
            in: cluster.directory.path)
        #expect(plan.code == 0, "\(plan.errors)")
    }

    @Test("A recovery is refused beside a leader or a newer log, and counts a member that hangs as lost")
    func asks() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("a", "1")
        try await eventually("node 3 has it") {
            try await cluster.run("get", "a", "--local", "--context", "only-3.json").code == 0
        }
        try await cluster.stop(3)
        try await cluster.putUntilDone("b", "2")
        func recover(_ options: String, hasCertificate: Bool = true) async throws -> RaftProgram.Ending {
            let variables = hasCertificate ? "RAFT_CERT=peer-3.pem RAFT_KEY=peer-3-key.pem RAFT_CA=ca.pem" : ""
            return try await RaftProgram.shell(
                "\(variables) $RAFT recover \(options) --data data-3", in: cluster.directory.path)
        }
        let apply = "apply --into again-3 --yes --accept-loss"
        let unasked = try await recover(apply, hasCertificate: false)
        #expect(unasked.code == 1 && unasked.errors.contains("Set RAFT_CERT"), "\(unasked.errors)")
        let led = try await recover(apply)
        #expect(led.code == 1 && led.errors.contains("recovery refused: node"), "\(led.errors)")
        let drill = try await recover("plan --drill", hasCertificate: false)
        #expect(drill.code == 0, "\(drill.errors)")

        try await cluster.stop(1, SIGKILL)
        try await eventually("the newer log of node 2 is named") {
            try await recover("plan --accept-loss").errors.contains("recover from node 2")
        }
        #expect(!FileManager.default.fileExists(atPath: cluster.file("again-3")))
        cluster.programs[2]?.signal(SIGSTOP)
        let alone = try await recover(apply)
        #expect(alone.code == 0 && alone.text.contains("nodes [1, 2]: no answer"), "\(alone.errors)")
        try await cluster.stop(2, SIGKILL)
    }

    @Test(
        "An empty cluster does not begin beside the backups of a lost one, and never removes them", arguments: [1, 2])
    func backupsOfLostCluster(memberCount: Int) async throws {
        let cluster = try await ServedCluster(memberCount)
        let ids = Array(1...memberCount)
        let folder = cluster.file("backups")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        func backups() throws -> Set<String> {
            Set(try FileManager.default.contentsOfDirectory(atPath: folder).filter { $0.hasSuffix(".snapshot") })
        }
        let settings = ["RAFT_BACKUP": folder, "RAFT_EVERY": "1s", "RAFT_KEEP": "1"]
        cluster.environment = settings
        try await cluster.bootstrap(ids)
        try await cluster.putUntilDone("a", "1")
        try await eventually("there is a backup") { try !backups().isEmpty }
        for id in ids { try await cluster.stop(id) }
        let old = try backups()

        let bootstrap = try await cluster.failure(1, data: "new-1", "--bootstrap", "--members", cluster.members)
        #expect(bootstrap.code == 1 && bootstrap.errors.contains("has run before"), "\(bootstrap.errors)")
        // The folder is named only at the second start.
        cluster.environment = [:]
        for id in ids { try await cluster.start(id, data: "new-\(id)", "--bootstrap", "--members", cluster.members) }
        for number in 1...10 { try await cluster.putUntilDone("b", "\(number)") }
        for id in ids { try await cluster.stop(id) }
        cluster.environment = settings
        for id in ids { try await cluster.start(id, data: "new-\(id)") }
        var seen: Set<String> = []
        try await eventually("the new cluster has removed a backup of its own") {
            try await cluster.putUntilDone("c", "1")
            let present = try backups()
            seen.formUnion(present.subtracting(old))
            return !seen.isSubset(of: present)
        }
        #expect(try old.isSubset(of: backups()))
    }

    @Test(
        "Commands use the generation that has superseded the other, and refuse to choose", .exhaustive,
        arguments: [true, false])
    func twoGenerations(supersedes: Bool) async throws {
        let cluster = try await ServedCluster(2)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("a", "1")
        try await cluster.require("snapshot", "save", "first", "--timeout", "60s")
        // The old cluster gets the higher term. It is first in the context, and never meets the new one.
        for _ in 1...3 {
            try await cluster.stop(1)
            try await cluster.start(1, data: "data-1")
            try await cluster.putUntilDone("a", "1")
        }
        var generation = ""
        if supersedes {
            let restored = try await cluster.shell(
                "$RAFT snapshot restore first --id 2 --cluster test --data data-2 --members \(cluster.list([2])) --supersede"
            )
            generation = String(try #require(restored.firstMatch(of: /generation id (\w+)/)).1)
            try await cluster.start(2, data: "data-2")
        } else {
            try await cluster.bootstrap([2])
        }
        try await eventually("the new cluster serves") {
            try await cluster.run("put", "b", "2", "--context", "only-2.json").code == 0
        }

        let status = try await cluster.require("status", "--timeout", "60s")
        #expect(status.contains("the generations differ"), "\(status)")
        #expect(status.contains(supersedes ? "has superseded; stop that node" : "two generations have a leader"))
        let save = try await cluster.run("snapshot", "save", "second", "--timeout", "60s")
        guard supersedes else {
            let change = try await cluster.run("member", "zone", "1", "oslo", "--timeout", "60s")
            for refused in [save, change] {
                #expect(refused.code == 1 && refused.errors.contains("two generations"), "\(refused.errors)")
            }
            return
        }
        #expect(try await cluster.require("snapshot", "inspect", "second").contains(generation), "\(save.errors)")
        #expect(try await cluster.run("member", "may-stop", "1", "--timeout", "60s").code == 3)
        try await cluster.require("member", "zone", "2", "oslo", "--timeout", "60s")
        // A node that is named is still reached.
        try await cluster.require("snapshot", "save", "old", "--endpoint", cluster.addresses[1]!, "--timeout", "60s")
        #expect(try await !cluster.require("snapshot", "inspect", "old").contains(generation))
    }
}
