import Foundation
import TestSupport
import Testing

/// The one test of real processes in `swift test`. IntegrationTests has the others.
@Suite("A cluster of processes that loses its leader", .processes, .timeLimit(.minutes(20)))
struct FailoverTests {
    @Test("After the leader is killed writes continue, no acknowledged write is lost, and the killed node catches up")
    func killLeader() async throws {
        let cluster = try await DevCluster()
        for round in 0..<3 {
            try await cluster.putUntilDone("before-\(round)", "1")
            let leader = try await cluster.leader()
            let pid = try #require(cluster.processID(of: leader))
            kill(pid, SIGKILL)
            try await cluster.putUntilDone("after-\(round)", "2")
            try await eventually("node \(leader) is started again") {
                cluster.processID(of: leader).map { $0 != pid } ?? false
            }
            try await cluster.waitUntilAllCaughtUp()
            #expect(
                cluster.program.errors.contains("node \(leader) (process \(pid)) ended: signal 9; starting it again"))
        }
        for round in 0..<3 {
            #expect(try await cluster.run("get", "before-\(round)").text == "1")
            #expect(try await cluster.run("get", "after-\(round)").text == "2")
        }
    }
}
