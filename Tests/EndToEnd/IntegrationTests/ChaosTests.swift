import Foundation
import RaftPlatform
import TestSupport
import Testing

/// Tests that `raft-chaos` detects faulty nodes. That correct nodes pass is tested by `.ci/checks/chaos`, which needs a
/// machine without other load.
@Suite("raft-chaos", .long, .processes, .serialized, .timeLimit(.minutes(20)))
struct ChaosTests {
    @Test("Nodes that do not sync their log are detected")
    func forgetful() async throws {
        let directory = try TemporaryDirectory()
        let ending = try await RaftProgram.run(
            [
                "power", "--cycles", "25", "--seed", "1", "--election-timeout", "400ms", "--timeout",
                "10s", "--rate", "100", "--least-rate", "0", "--data", directory.path,
            ], program: "raft-chaos", environment: ["DROP_UNSYNCED_FORGETS": ".segment"], in: directory.path)
        guard raft_has(RAFT_POWER_CUTS) else {
            #expect(ending.code == 2 && ending.errors.contains("only on Linux"))
            return
        }
        #expect(ending.code == 1, "\(ending.text)\(ending.errors)")
        #expect(ending.text.contains("run 1 failed, seed 1: "), "\(ending.text)")
    }

    @Test("A run with too few calls is void and its data is kept")
    func void() async throws {
        let directory = try TemporaryDirectory()
        let ending = try await RaftProgram.run(
            [
                "kill", "--election-timeout", "400ms", "--timeout", "10s", "--least-rate", "100000000",
                "--data", directory.path,
            ], program: "raft-chaos", in: directory.path)
        #expect(ending.code == 3, "\(ending.text)\(ending.errors)")
        #expect(ending.text.contains("calls a second before the first fault"), "\(ending.text)")
        let kept = try #require(ending.errors.split(separator: "\n").first { $0.hasPrefix("kept: ") }).dropFirst(6)
        #expect(FileManager.default.fileExists(atPath: kept + "/run-1/history-1.jsonl"))
    }
}
