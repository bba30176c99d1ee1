import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

/// The programs of Tests/Data/Compatibility/Programs, which were written against a release.
@Suite("Programs written against a release run", .processes, .timeLimit(.minutes(20)))
struct ReleasedProgramsTests {
    @Test(
        arguments: [
            ("Counter", ["total 5, read 5"]),
            ("Lock", ["his write is taken: true", "her write is taken: false"]),
            ("Ledger", ["run 2: the ledger shows entry", "ann: balance(10)"]),
            ("Durable", ["run 1: total 5", "run 2: total 10"]),
            ("SQLite", ["member 3: [[ann, 12], [bob, 11]]", "the third began with a snapshot: true"]),
            ("Discovery", ["one at 10.0.0.7:8001", "two is dead"]),
            ("Election", ["bob leads, with a higher token: true", "ann goes on: refused", "the leader is nobody"]),
        ])
    func runs(program: String, shows lines: [String]) async throws {
        let directory = try TemporaryDirectory()
        let ending = try await RaftProgram.run(
            [], program: "Released\(program)", environment: ["TMPDIR": directory.path], in: directory.path)
        #expect(ending.code == 0, "\(ending.errors)")
        for line in lines { #expect(ending.text.contains(line), "\(ending.text)\(ending.errors)") }
    }

    @Test("An effect of one actor brings money to another")
    func actors() async throws {
        let hosts = try await ServedCluster.ofActors("ReleasedActorBank", count: 1)
        try await hosts.bootstrap([1])
        try await hosts.untilEveryGroupLeads()
        #expect(try await hosts.call(["deposit", "ann", "10"]) == "done(balance: 10)\n")
        #expect(try await hosts.call(["transfer", "ann", "bob", "3"]) == "sent(balance: 7)\n")
        try await eventually("the money has arrived") { try await hosts.call(["balance", "bob"]) == "3\n" }
        try await hosts.stop(1)
    }
}
