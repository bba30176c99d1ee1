import Foundation
import TestSupport
import Testing

@testable import RaftCommand

/// Runs the programs of Examples as a reader would.
@Suite("The example programs", .processes, .serialized, .timeLimit(.minutes(20)))
struct ExampleProgramsTests {
    /// Runs an example and checks the important lines of its output.
    private func run(_ program: String, _ arguments: [String] = [], shows lines: [String]) async throws {
        let directory = try TemporaryDirectory()
        let ending = try await RaftProgram.run(
            arguments, program: program, environment: ["TMPDIR": directory.path], in: directory.path)
        #expect(ending.code == 0, "\(program): \(ending.errors)")
        for line in lines { #expect(ending.text.contains(line), "\(program): \(ending.text)\(ending.errors)") }
        // The example leaves no files behind. (Its input and output files belong to this test.)
        let left = try FileManager.default.contentsOfDirectory(atPath: directory.path).filter { $0.hasPrefix("raft-") }
        #expect(left == [], "\(program)")
    }

    @Test("The counter and ledger examples print their results")
    func machines() async throws {
        try await run("InMemoryExample", shows: ["total 5, read 5"])
        try await run("LedgerExample", shows: ["run 2: the ledger shows entry", "ann: balance(10)"])
    }

    @Test("A transport of the program's own carries an election, a snapshot and the repair of a divergence")
    func ownTransport() async throws {
        try await run(
            "OwnTransportExample", shows: ["the total is 5", "has got a snapshot", "has got the leader's state"])
    }

    @Test("The SQLite example replicates, survives a restart and refuses statements that could make members differ")
    func sqlite() async throws {
        let refused = [
            "INSERT INTO visits (name) VALUES ('cid'): refused(\"current_timestamp", "refused(\"datetime ",
            "refused(\"random ", "refused(\"PRAGMA synchronous ", "refused(\"ATTACH elsewhere.db ",
            "refused(\"UNIQUE constraint failed: visits.name",
        ]
        let members = (1...3).map { "member \($0): [[ann, 12], [bob, 11]]" }
        try await run("SQLiteExample", shows: refused + members + ["the third began with a snapshot: true"])
    }

    private static let discovery = [
        "one at 10.0.0.7:8001",
        "the consumer knows: [\"three at 10.0.0.7:8003\", \"two at 10.0.0.7:8002\"]", "two is dead",
        // The example ends only after this line appears a second time.
        "the consumer knows: [\"three at 10.0.0.7:8003\"]",
    ]
    private static let election = [
        "bob leads, with a higher token: true", "the leader is still bob", "ann continues: refused",
        "in the cluster itself: refused", "the resource holds: by bob", "cid leads at once, with a higher token: true",
        "the leader is nobody",
    ]

    @Test("The discovery and election examples print their results", .long)
    func services() async throws {
        try await run("DiscoveryExample", shows: Self.discovery)
        try await run("ElectionExample", shows: Self.election)
    }

    @Test("The discovery and election examples also work with a cluster of processes", .long)
    func servicesOfProcesses() async throws {
        let cluster = try await DevCluster()
        try await run("DiscoveryExample", [cluster.context], shows: Self.discovery)
        try await run("ElectionExample", [cluster.context], shows: Self.election)
    }
}
