import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// Starts the released program `Poll`, with new certificates and addresses.
struct Poll {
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

    /// The numbers of the votes after which the state machine knew of that many members.
    static func votes(at node: RunningProgram, among memberCount: Int) -> [Int] {
        node.errors.matches(of: /vote (\d+) among (\d+) members/).filter { Int($0.2) == memberCount }
            .compactMap { Int($0.1) }
    }

    /// Waits for two further votes of each node, and returns the highest number.
    @discardableResult
    static func awaitVotes(at nodes: [RunningProgram], among memberCount: Int) async throws -> Int {
        for node in nodes {
            let wanted = votes(at: node, among: memberCount).count + 2
            try await eventually("each node votes") { votes(at: node, among: memberCount).count >= wanted }
        }
        return try #require(nodes.flatMap { votes(at: $0, among: memberCount) }.max())
    }

    static func kill(_ nodes: [RunningProgram]) async throws {
        for node in nodes { node.signal(SIGKILL) }
        for node in nodes { _ = try await node.ending() }
    }
}
