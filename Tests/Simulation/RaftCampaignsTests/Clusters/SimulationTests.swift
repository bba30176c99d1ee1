import Raft
import TestSupport
import Testing

@testable import RaftCampaigns

/// Tests/Programs/LongRuns runs random seeds, optimized.
@Suite("Simulating a cluster in one thread from one seed", .heavy)
struct SimulationTests {
    @Test(
        "Batches that are split, repeated, forwarded and cut by elections apply each command once, with its own reply")
    func batches() throws {
        var (splitCount, repeatedCount, cutCount, forwardedCutCount) = (0, 0, 0, 0)
        for seed in 0..<40 as Range<UInt64> where min(splitCount, repeatedCount, cutCount, forwardedCutCount) == 0 {
            let simulation = try Simulation(seed: seed, profile: SimulationProfile(ofBatchRun: seed, nodeCount: 3))
            _ = try simulation.run(events: 4000)
            splitCount += simulation.workload.batches.splitCount
            repeatedCount += simulation.workload.batches.repeatedCount
            cutCount += simulation.workload.batches.cutCount
            forwardedCutCount += simulation.workload.batches.forwardedCutCount
        }
        #expect(splitCount > 0 && repeatedCount > 0 && cutCount > 0 && forwardedCutCount > 0)
    }

    @Test("The same seed gives the same run")
    func determinism() throws {
        #expect(try Simulation(seed: 1).run(events: 3000) == Simulation(seed: 1).run(events: 3000))
    }

    @Test("A run of the key-value service is refused if the service is not linked")
    func withoutGuest() throws {
        #expect(throws: MissingGuest.self) { try Simulation(seed: 1, name: .keyvalue) }
        let profile = SimulationProfile(seed: 1, name: .keyvalue)
        let text = SavedRun(seed: 1, events: 10, profile: profile, faults: []).text
        do {
            _ = try Scenario(name: "kept.txt", text: "# A title.\n# Its source\n\(text)").run()
            Issue.record("it ran")
        } catch { #expect(error.reason.contains("KeyValueSimulation"), "\(error)") }
    }
}
