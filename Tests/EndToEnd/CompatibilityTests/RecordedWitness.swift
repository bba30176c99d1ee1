import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// Two voters and a witness, which has stood in for the first voter. So only the second one has the last votes. The ledger
/// is the number of the last acknowledged vote.
enum RecordedWitness {
    private static let places = [
        1: ["--zone", "paris"], 2: ["--zone", "berlin"], 3: ["--zone", "rome", "--witness"],
    ]

    private static func serve(_ id: Int, of poll: Poll, _ flags: String...) throws -> RunningProgram {
        try poll.serve(id, data: "data-\(id)", ["--members", poll.members] + places[id, default: []] + flags)
    }

    static func record(_ archive: RecordedData.Archive) async throws {
        let poll = try Poll()
        let nodes = try (1...3).map { try serve($0, of: poll, "--bootstrap") }
        try await untilWitnessAnswers(in: poll)
        try await Poll.awaitVotes(at: [nodes[0], nodes[1]], among: 3)
        try await eventually("every member has a snapshot") { try await poll.raft("snapshot", "trigger").code == 0 }
        try await Poll.kill([nodes[0]])
        let last = try await Poll.awaitVotes(at: [nodes[1]], among: 3)
        try await Poll.kill([nodes[1], nodes[2]])
        try await archive.pack("data-?", last, of: poll.directory)
    }

    static func verify(_ archive: RecordedData.Archive) async throws {
        let poll = try Poll()
        let last: Int = try await archive.unpack(into: poll.directory)
        let nodes = try (1...3).map { try serve($0, of: poll) }
        try await Poll.awaitVotes(at: [nodes[0], nodes[1]], among: 3)
        try await untilWitnessAnswers(in: poll)
        try await Poll.kill(nodes)
        #expect(nodes.flatMap { Poll.votes(at: $0, among: 3) }.allSatisfy { $0 > last })
    }

    private static func untilWitnessAnswers(in poll: Poll) async throws {
        try await eventually("the witness is recorded, and answers") {
            let members = try await poll.raft("member", "list", "-o", "json").text
            return members.contains(/"id":3,[^}]*"witness":true,[^}]*"reachable":true/)
        }
    }
}
