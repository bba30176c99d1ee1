import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// Scripts that were written for the released version: its commands, their exit codes, and the fields of their JSON.
@Suite(
    "Commands of the released version give the same exit codes and fields", .long, .processes, .timeLimit(.minutes(20)))
struct ReleasedCommandsTests {
    private static let value = ["key", "value", "revision", "created", "version", "lease"]
    private static let members = [
        "cluster", "leader", "entry", "changing", "mayFail", "members", "id", "address", "incarnation", "voter", "lag",
        "heardMillisecondsAgo", "reachable", "steady", "preference", "promotedWhenReady",
    ]
    private static let leader = ["cluster", "term", "leader", "address", "transfer", "members", "preference", "lag"]

    /// In this order, on a new cluster of three.
    private static let commands: [(line: String, code: Int32, fields: [String])] = [
        ("put a 1", 0, ["key", "revision", "previousRevision"]),
        ("put a 1 --previous", 0, ["key", "revision", "previousRevision", "previous"]),
        ("put --session a 2", 0, ["key", "revision", "previousRevision"]),
        ("put --forward a 3", 0, ["key", "revision", "previousRevision"]),
        ("get a", 0, value),
        ("get a --local", 0, value),
        ("get a --no-older-than 200ms", 0, value),
        ("get absent", 3, value),
        ("cas a 4 --expect 3", 0, ["key", "swapped", "revision", "previousRevision"]),
        ("cas a 4 --expect 3", 3, ["key", "swapped", "revision", "previousRevision"]),
        ("range a --limit 1", 0, ["entries", "more"] + value),
        ("watch a --limit 1 --from 1", 0, ["event", "key", "value", "revision", "created", "version", "ordinal"]),
        ("delete a --previous", 0, ["deleted", "revision", "previous"] + value),
        ("delete a", 3, ["key", "revision", "previousRevision"]),
        (
            "status", 0,
            [
                "cluster", "term", "leader", "mayFail", "nodes", "id", "address", "role", "commit", "applied", "last",
                "reachable", "snapshot", "diskFull", "certificateDaysLeft",
            ]
        ),
        ("member list", 0, members),
        ("member leases 900ms", 0, members),
        ("get a --lease", 3, value),
        ("member leases 0", 0, members),
        ("member remove 9", 1, []),
        ("leader show", 0, leader),
        ("leader prefer 2", 0, leader),
        ("leader prefer 2 ordinary", 0, leader),
        ("session list", 0, ["sessions", "applied", "expired", "refused", "repeated"]),
        ("snapshot trigger", 0, ["endpoint", "id", "index", "term", "bytes"]),
        ("snapshot save backup", 0, ["file", "id", "index", "term", "bytes"]),
        ("lease grant 10s", 0, ["lease"]),
        ("lease list", 0, ["lease", "milliseconds", "keys"]),
        ("put a", 2, []),
        ("nonsense", 2, []),
    ]

    @Test("RAFT_CODED_JSON=1 prints the dates of replies, states, timers and effects as 0.5.0 did")
    func codedJSON() async throws {
        let host = try await RecordedOutputs.startDiary(from: ReleasedDataTests.folder.appending(path: "0.6.0").path)
        func run(_ words: String, _ value: String) async throws -> CommandOutput {
            try await RecordedOutputs.run("export RAFT_CODED_JSON=\(value); diary actor \(words)", at: host)
        }
        let query = "send day monday appointments"
        let wrapped = try await run(query + " -o json", "0").text
        #expect(try await #"{"reply":\#(run(query, "1").text.dropLast())}\#n"# == wrapped)
        for words in [query, "show day monday"] {
            #expect(try await run(words, "1").text.contains(#""start":823080600"#))
            #expect(try await run(words, "0").text.contains(#""start":"2027-01-31T09:30:00Z""#))
            #expect(try await run(words, "maybe").code == 2)
        }
        #expect(try await run("show day friday", "1").text.matches(of: /823507200/).count == 2)
    }

    @Test
    func commands() async throws {
        let cluster = try await DevCluster()
        for command in Self.commands {
            let arguments = command.line.split(separator: " ").map(String.init)
            if arguments.contains("--local") { try await cluster.waitUntilAllCaughtUp() }
            let ending = try await RaftProgram.run(
                arguments + ["--context", cluster.context, "-o", "json"], in: cluster.directory.path)
            #expect(ending.code == command.code, "\(command.line): \(ending.text)\(ending.errors)")
            for field in command.fields {
                #expect(ending.text.contains("\"\(field)\":"), "\(command.line) has no \(field): \(ending.text)")
            }
        }
    }
}
