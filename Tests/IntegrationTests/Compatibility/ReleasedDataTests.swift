import Foundation
import TestSupport
import Testing

/// Each archive in `Tests/Compatibility/Data` has the data directories of a cluster `dev` of three members, and `keys.jsonl`, the
/// output of its `raft kv export`. The data was written by the release that introduced the cluster version in the name.
@Suite("Data of earlier releases", .processes, .timeLimit(.minutes(10)))
struct ReleasedDataTests {
    private static let folder = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
        .appending(path: "ReleasedData")

    @Test("A cluster continues with all its keys, also after its version is raised", arguments: ["version-1"])
    func continues(name: String) async throws {
        let cluster = try await ServedCluster(3, name: "dev")
        let unpacked = try await RaftProgram.shell(
            "tar -xzf \"$ARCHIVE\"", environment: ["ARCHIVE": Self.folder.appending(path: "\(name).tar.gz").path()],
            in: cluster.directory.path)
        #expect(unpacked.code == 0, "\(unpacked.errors)")
        let keys = try String(contentsOfFile: cluster.file("keys.jsonl"), encoding: .utf8)

        for id in 1...3 {
            try await cluster.start(
                id, data: "node-\(id)", "--members", cluster.members, "--hold-cluster-version")
        }
        #expect(try await cluster.require("kv", "export") == keys)
        try await cluster.putUntilDone("new", "1")
        #expect(try await cluster.require("cluster", "version").hasPrefix("cluster version 1\n"))

        try await eventually("every member has its new address, and the version is raised") {
            let members = try await cluster.require("member", "list")
            guard cluster.addresses.values.allSatisfy(members.contains) else { return false }
            return try await cluster.run("cluster", "version", "2").code == 0
        }
        #expect(try await cluster.require("cluster", "version").hasPrefix("cluster version 2\n"))
        try await cluster.require("snapshot", "trigger")
        for id in 1...3 { try await cluster.stop(id) }
        for id in 1...3 { try await cluster.start(id, data: "node-\(id)") }
        #expect(try await cluster.require("get", "new") == "1")
        try await cluster.require("delete", "new")
        #expect(try await cluster.require("kv", "export") == keys)
    }
}
