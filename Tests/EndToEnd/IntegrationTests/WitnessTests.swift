import Foundation
import TestSupport
import Testing

@Suite("A witness among the servers", .long, .processes, .timeLimit(.minutes(20)))
struct WitnessTests {
    /// Nodes 1 and 2 with data, and node 3 as a recorded witness.
    private func cluster() async throws -> ServedCluster {
        let cluster = try await ServedCluster(3)
        for id in 1...2 { try await cluster.start(id, data: "data-\(id)", "--bootstrap", "--members", cluster.members) }
        try await cluster.start(3, data: "data-3", "--bootstrap", "--members", cluster.members, "--witness")
        try await eventually("the witness is recorded") {
            try await cluster.require("member", "list").contains("witness")
        }
        try await cluster.putUntilDone("a", "1")
        return cluster
    }

    private func snapshots(of data: String, _ cluster: ServedCluster) throws -> [String] {
        let folder = cluster.file("\(data)/snapshots")
        return try FileManager.default.contentsOfDirectory(atPath: folder).sorted().map { "\(folder)/\($0)" }
    }

    @Test("A witness takes a snapshot without state, also one that an earlier release has refused and renamed")
    func takesSnapshot() async throws {
        let cluster = try await cluster()
        try await cluster.stop(3)
        // More entries than the log keeps before a snapshot. The total includes puts that an election discards.
        try await eventually("the log has 12,000 entries", limit: .seconds(180)) {
            try await cluster.require("bench", "put", "--total", "12000", "--clients", "64", "--value-size", "16")
            return try await cluster.revision(of: "a", "1") > 12_000
        }
        for id in 1...2 { try await cluster.require("snapshot", "trigger", "--endpoint", cluster.addresses[id]!) }
        try await cluster.start(3, data: "data-3", "--witness")
        try await eventually("the witness has applied the snapshot") {
            let status = try await cluster.require("status", "-o", "json")
            return status.matches(of: /"applied":(\d+)/).count { Int($0.1)! > 12_000 } == 3
        }
        try await cluster.stop(3)
        #expect(try await cluster.run("log", "verify", "--data", "data-3").code == 0)
        let wrong = try await cluster.failure(3, data: "data-3")
        #expect(wrong.code != 0 && wrong.errors.contains("start it with --witness"), "\(wrong.errors)")

        // The earlier release left a purged log, the renamed snapshot, and no state.
        let file = try #require(try snapshots(of: "data-3", cluster).last)
        try FileManager.default.moveItem(atPath: file, toPath: file + ".broken")
        try FileManager.default.removeItem(atPath: cluster.file("data-3/state"))
        let check = try await cluster.run("log", "verify", "--data", "data-3")
        #expect(check.code == 0 && check.text.contains("repairable"), "\(check.text)")
        try await cluster.start(3, data: "data-3", "--witness")
        #expect(try snapshots(of: "data-3", cluster) == [file])

        try await cluster.stop(2, SIGKILL)
        try await cluster.putUntilDone("a", "2")
    }

    @Test("A witness gives no backup, and starts again from a snapshot of its own, which has no state")
    func givesNoBackup() async throws {
        let cluster = try await cluster()
        let address = cluster.addresses[3]!
        let save = try await cluster.run("snapshot", "save", "backup", "--endpoint", address)
        #expect(save.code == 1 && save.errors.contains("node 3 is a witness and holds no data"), "\(save.errors)")
        #expect(!FileManager.default.fileExists(atPath: cluster.file("backup")))
        try await cluster.require("snapshot", "save", "backup", "--context", "only-3.json")
        #expect(try await cluster.require("snapshot", "inspect", "backup", "-o", "json").contains(#""keys":1,"#))

        try await eventually("the witness builds a snapshot without state") {
            try await cluster.require("snapshot", "trigger", "--endpoint", address, "-o", "json")
                .contains(#""bytes":0"#)
        }
        try await cluster.stop(3, SIGKILL)
        let file = try #require(try snapshots(of: "data-3", cluster).last)
        let inspect = try await cluster.run("snapshot", "inspect", file)
        #expect(inspect.code == 1 && inspect.errors.contains("a witness"), "\(inspect.errors)")
        let restore = try await cluster.run(
            "snapshot", "restore", "--drill", file, "--id", "1", "--cluster", "new", "--data", "new", "--members",
            "1=a:1")
        #expect(restore.code == 1 && restore.errors.contains("a witness"), "\(restore.errors)")
        #expect(try await cluster.run("snapshot", "inspect", "--data", "data-3", "--verify").code == 0)

        try await cluster.start(3, data: "data-3", "--witness")
        try await cluster.stop(2, SIGKILL)
        try await cluster.putUntilDone("a", "2")
    }

    @Test("The status says that writes are on one disk until the absent voter has caught up")
    func showsCopies() async throws {
        let cluster = try await cluster()
        try await cluster.stop(2, SIGKILL)
        try await cluster.putUntilDone("a", "2")
        let warning = "acknowledged writes are on one disk only (node 1), instead of 2; node 2 is absent"
        try await eventually("the status warns") { try await cluster.require("status").contains(warning) }
        #expect(try await cluster.require("member", "list").contains(warning))
        try await cluster.start(2, data: "data-2")
        try await eventually("both disks hold every write") {
            try await cluster.require("status", "-o", "json").contains(#""copies":{"reduced":false,"holders":[1,2]"#)
        }
    }

    @Test("A witness that is added like any member stores no value, and does not start again without --witness")
    func addsWitness() async throws {
        let cluster = try await ServedCluster(2)
        try await cluster.bootstrap([1])
        try await cluster.putUntilDone("card", "4111-1111-1111")
        try await cluster.start(2, data: "data-2", "--join", "--witness")
        try await cluster.require("member", "add", "2", cluster.addresses[2]!, "--wait", "--context", "only-1.json")
        try await eventually("the witness is recorded") {
            try await cluster.require("member", "list", "--context", "only-1.json").contains("witness without a vote")
        }
        try await cluster.stop(2)
        let directory = cluster.file("data-2")
        for file in try FileManager.default.subpathsOfDirectory(atPath: directory) {
            let bytes = FileManager.default.contents(atPath: "\(directory)/\(file)")
            #expect(bytes?.range(of: Data("4111-1111-1111".utf8)) == nil, "\(file)")
        }
        #expect(try await cluster.failure(2, data: "data-2").errors.contains("is a witness"))
    }

    @Test("A change of zones that would make writes wait is refused unless it is forced")
    func forcesZones() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        for (id, zone) in [("1", "a"), ("2", "b"), ("3", "b")] {
            try await eventually("zones are recorded") { try await cluster.run("member", "zone", id, zone).code == 0 }
        }
        try await cluster.require("member", "copies", "2", "--force")
        try await cluster.stop(3, SIGKILL)
        try await eventually("the leader misses node 3") {
            try await cluster.require("status").contains("0 more voters may fail")
        }
        // Longer than a member counts as in contact.
        try await Task.sleep(for: .seconds(2))
        let refused = try await cluster.run("member", "zone", "2", "a")
        #expect(refused.code == 1 && refused.errors.contains("--force"), "\(refused.errors)")
        #expect(try await cluster.run("member", "zone", "2", "a", "--force", "--timeout", "2s").code == 5)
        try await cluster.start(3, data: "data-3")
        try await cluster.putUntilDone("a", "1")
        #expect(try await cluster.members().members.map(\.zone) == ["a", "a", "b"])
    }
}
