import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// A plain state machine at cluster version 7, with sessions of `write`. The ledger has the numbers of acknowledged votes.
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
        try await eventually("the cluster has version 7") {
            try await poll.raft("cluster", "version").text.hasPrefix("cluster version 7\n")
        }
        let lastInBackup = try await awaitVotes(at: nodes, among: 3)
        try await eventually("every member has a snapshot") { try await poll.raft("snapshot", "trigger").code == 0 }
        try await eventually("there is a backup") { try await poll.raft("snapshot", "save", "backup").code == 0 }
        let last = try await awaitVotes(at: nodes, among: 3)
        try await kill(nodes)
        try await archive.pack("backup data-?", Ledger(lastInBackup: lastInBackup, last: last), of: poll.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        let poll = try Poll()
        let ledger: Ledger = try await archive.unpack(into: poll.directory)
        let nodes = try (1...3).map { try poll.serve($0, data: "data-\($0)", ["--members", poll.members]) }
        try await awaitVotes(at: nodes, among: 3)
        try await kill(nodes)
        #expect(nodes.flatMap { votes(at: $0, among: 3) }.allSatisfy { $0 > ledger.last })

        let restore = try await poll.raft(
            "snapshot", "restore", "backup", "--data", "restored", "--id", "1", "--cluster", DevLayout.cluster,
            "--members", "1=\(poll.layout.addresses[0])")
        try #require(restore.code == 0, "\(restore.errors)")
        let restored = try poll.serve(1, data: "restored", [])
        try await awaitVotes(at: [restored], among: 1)
        try await kill([restored])
        #expect(votes(at: restored, among: 1).allSatisfy { $0 > ledger.lastInBackup })
    }

    /// The numbers of the votes after which the state machine knew of that many members.
    private static func votes(at node: RunningProgram, among memberCount: Int) -> [Int] {
        node.errors.matches(of: /vote (\d+) among (\d+) members/).filter { Int($0.2) == memberCount }
            .compactMap { Int($0.1) }
    }

    /// Waits for two further votes of each node, and returns the highest number.
    @discardableResult
    private static func awaitVotes(at nodes: [RunningProgram], among memberCount: Int) async throws -> Int {
        for node in nodes {
            let wanted = votes(at: node, among: memberCount).count + 2
            try await eventually("each node votes") { votes(at: node, among: memberCount).count >= wanted }
        }
        return try #require(nodes.flatMap { votes(at: $0, among: memberCount) }.max())
    }

    private static func kill(_ nodes: [RunningProgram]) async throws {
        for node in nodes { node.signal(SIGKILL) }
        for node in nodes { _ = try await node.ending() }
    }
}

/// Starts the released program `Poll`, with new certificates and addresses.
private struct Poll {
    let directory: TemporaryDirectory
    let layout: DevLayout

    init() throws {
        directory = try TemporaryDirectory()
        layout = try DevLayout.make(directory.file("cluster"), addresses: Ports.free(3).map { "127.0.0.1:\($0)" })
    }

    var members: String { zip(1..., layout.addresses).map { "\($0)=\($1)" }.joined(separator: ",") }

    func serve(_ id: Int, data: String, _ flags: [String]) throws -> RunningProgram {
        try RaftProgram.start(
            layout.serveArguments(id, data: data) + flags, program: "ReleasedPoll", in: directory.path)
    }

    func raft(_ arguments: String...) async throws -> RaftProgram.Ending {
        try await RaftProgram.run(arguments, environment: ["RAFT_CONTEXT": layout.contextFile], in: directory.path)
    }
}
