import Foundation
import Raft
import RaftCommandLine
import TestSupport
import Testing

/// A plain state machine with sessions of `write`. The ledger has the numbers of acknowledged votes.
enum RecordedNodes {
    private struct Ledger: Codable {
        var lastInBackup: Int
        var last: Int
    }

    static func record(_ archive: RecordedData.Archive) async throws {
        let poll = try Poll()
        let nodes = try (1...3).map {
            try poll.serve($0, data: "data-\($0)", ["--members", poll.members, "--bootstrap"])
        }
        try await eventually("the cluster has the newest version") {
            try await poll.raft("cluster", "version").text.hasPrefix("cluster version \(ClusterVersion.newest)\n")
        }
        let lastInBackup = try await Poll.awaitVotes(at: nodes, among: 3)
        try await eventually("every member has a snapshot") { try await poll.raft("snapshot", "trigger").code == 0 }
        try await eventually("there is a backup") { try await poll.raft("snapshot", "save", "backup").code == 0 }
        let last = try await Poll.awaitVotes(at: nodes, among: 3)
        try await Poll.kill(nodes)
        try await archive.pack("backup data-?", Ledger(lastInBackup: lastInBackup, last: last), of: poll.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        let poll = try Poll()
        let ledger: Ledger = try await archive.unpack(into: poll.directory)
        let nodes = try (1...3).map { try poll.serve($0, data: "data-\($0)", ["--members", poll.members]) }
        try await Poll.awaitVotes(at: nodes, among: 3)
        try await Poll.kill(nodes)
        #expect(nodes.flatMap { Poll.votes(at: $0, among: 3) }.allSatisfy { $0 > ledger.last })

        let restore = try await poll.raft(
            "snapshot", "restore", "--supersede", "backup", "--data", "restored", "--id", "1", "--cluster",
            DevLayout.cluster,
            "--members", "1=\(poll.layout.addresses[0])")
        try #require(restore.code == 0, "\(restore.errors)")
        let restored = try poll.serve(1, data: "restored", [])
        try await Poll.awaitVotes(at: [restored], among: 1)
        try await Poll.kill([restored])
        #expect(Poll.votes(at: restored, among: 1).allSatisfy { $0 > ledger.lastInBackup })
    }
}
