import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// Each archive in `Tests/Data/Compatibility/Data` has the data directories of a cluster `dev` of three members, and `keys.jsonl`, the
/// output of its `raft kv export`. The data was written by the release that introduced the cluster version in the name.
@Suite("Data of earlier releases", .processes, .timeLimit(.minutes(20)))
struct ReleasedDataTests {
    static let folder = Repository.file("Tests/Data/Compatibility/Data")

    /// - Returns: The exported keys.
    private func unpack(_ version: Int, for cluster: ServedCluster) async throws -> String {
        let archive = Self.folder.appending(path: "version-\(version).tar.gz").path()
        let unpacked = try await RaftProgram.shell(
            "tar -xzf \"$ARCHIVE\"", environment: ["ARCHIVE": archive], in: cluster.directory.path)
        #expect(unpacked.code == 0, "\(unpacked.errors)")
        return try String(contentsOfFile: cluster.file("keys.jsonl"), encoding: .utf8)
    }

    /// Those releases exported none.
    private func withoutLeases(_ lines: String) -> String { lines.replacing(#/,"lease":"\d+"/#, with: "") }

    @Test("The backup of 0.2.0 is restored with all its keys")
    func backup() async throws {
        let cluster = try await ServedCluster(1, name: "dev")
        let keys = try await unpack(2, for: cluster)
        #expect(try await withoutLeases(cluster.require("kv", "export", "--backup", "backup")) == keys)
        try await cluster.require(
            "snapshot", "restore", "--supersede", "backup", "--data", "restored", "--id", "1", "--cluster", "dev",
            "--members",
            cluster.members)
        try await cluster.start(1, data: "restored")
        #expect(try await withoutLeases(cluster.require("kv", "export")) == keys)
    }

    @Test("A cluster continues with all its keys, also after its versions are raised", .long, arguments: [1, 2])
    func continues(version: Int) async throws {
        let cluster = try await ServedCluster(3, name: "dev")
        let keys = try await unpack(version, for: cluster)
        for id in 1...3 {
            try await cluster.start(
                id, data: "node-\(id)", "--members", cluster.members, "--hold-cluster-version")
        }
        #expect(try await withoutLeases(cluster.require("kv", "export")) == keys)
        try await cluster.putUntilDone("new", "1")
        #expect(try await cluster.require("cluster", "version").hasPrefix("cluster version 7\n"))

        try await eventually("every member has its new address, and the version is raised") {
            let members = try await cluster.require("member", "list")
            guard cluster.addresses.values.allSatisfy(members.contains) else { return false }
            return try await cluster.run("cluster", "version", "8").code == 0
        }
        #expect(try await cluster.require("cluster", "version").hasPrefix("cluster version 8\n"))
        try await cluster.require("snapshot", "trigger")
        for id in 1...3 { try await cluster.stop(id) }
        for id in 1...3 { try await cluster.start(id, data: "node-\(id)") }
        #expect(try await cluster.require("get", "new") == "1")
        try await cluster.require("delete", "new")
        #expect(try await withoutLeases(cluster.require("kv", "export")) == keys)
    }
}
