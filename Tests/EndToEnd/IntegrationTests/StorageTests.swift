import Foundation
import TestSupport
import Testing

@Suite("Disk space and damage in a cluster", .long, .processes, .timeLimit(.minutes(20)))
struct StorageTests {
    @Test("The lowest quota applies whoever leads, deleting makes room, and a learner neither sets it nor gets a vote")
    func quota() async throws {
        // A large put with an unknown outcome may fill the quota and cannot be repeated, so none may meet an election.
        let cluster = try await ServedCluster(3, electionTimeout: .seconds(2))
        for id in 1...2 { try await cluster.start(id, data: "data-\(id)", "--bootstrap", "--members", cluster.members) }
        try await cluster.start(3, data: "data-3", "--bootstrap", "--members", cluster.members, "--quota", "1MiB")
        try await cluster.putUntilDone("a", "1")
        try await eventually("node 1 leads") { try await cluster.run("leader", "transfer", "1").code == 0 }
        let value = String(repeating: "x", count: 1_100_000)
        func put(_ key: String) async throws -> RaftProgram.Ending {
            try await cluster.run("put", key, "-", input: value)
        }
        try await eventually("a large value is put") { try await put("large").code == 0 }
        try await eventually("node 1 is full") { cluster.log(of: 1).contains("reached the quota of node 3") }
        let refused = try await put("other")
        #expect(refused.code == 1 && refused.errors.contains("quota of 1048576 bytes"), "\(refused.errors)")
        try await cluster.require("delete", "large")
        try await eventually("there is room again") { try await put("other").code == 0 }
        try await cluster.require("member", "demote", "3")
        try await eventually("the quota is lifted") { try await put("large").code == 0 }
        try await eventually("the status names the learner") {
            try await cluster.run("status").text.contains("node 3 is too small to vote")
        }
        try await eventually("its promotion is refused") {
            try await cluster.run("member", "promote", "3").errors.contains("too small to vote")
        }
    }

    @Test("A member with a changed value never serves it, and rebuilds its state by itself")
    func damage() async throws {
        let cluster = try await ServedCluster(3)
        try await cluster.bootstrap([1, 2, 3])
        try await cluster.putUntilDone("balance", "AMOUNT-100")
        func read() async throws -> RaftProgram.Ending {
            try await cluster.run("get", "balance", "--local", "--context", "only-3.json", "--timeout", "2s")
        }
        try await eventually("node 3 has the value") { try await read().text.contains("AMOUNT-100") }
        try await cluster.stop(3)
        let url = URL(fileURLWithPath: cluster.file("data-3/state/1.records"))
        try Data(Data(contentsOf: url).replacing(Data("AMOUNT-100".utf8), with: Data("AMOUNT-900".utf8))).write(to: url)
        try await cluster.start(3, data: "data-3")
        try await eventually("node 3 has the value again") {
            let ending = try await read()
            // Exit code 3 would say that the key does not exist.
            #expect(!ending.text.contains("AMOUNT-900") && ending.code != 3)
            return ending.text.contains("AMOUNT-100")
        }
        #expect(cluster.log(of: 3).contains("rebuilding the key-value state: the key-value state was damaged"))

        // The signals reach the node that was started again.
        let program = try #require(cluster.programs[3])
        program.signal(SIGHUP)
        try await eventually("it reloads") { program.errors.contains("(SIGHUP)") }
        program.signal(SIGTERM)
        #expect(try await program.ending().code == 0)
    }
}
