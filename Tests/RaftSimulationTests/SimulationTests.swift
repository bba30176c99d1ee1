import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftSimulation

/// The seeds to run: a count, or a first seed and a count, as in `RAFT_SIMULATION_SEEDS=1000` or
/// `RAFT_SIMULATION_SEEDS=5000+1000`.
private let seeds: Range<UInt64> = {
    let parts = (ProcessInfo.processInfo.environment["RAFT_SIMULATION_SEEDS"] ?? "6").split(separator: "+")
    let numbers = parts.compactMap { UInt64($0) }
    let (first, count) = numbers.count == 2 ? (numbers[0], numbers[1]) : (0, numbers.first ?? 6)
    return first..<(first + count)
}()

/// Tests/Tools/LongRuns has more seeds and profiles.
@Suite("Simulating a cluster in one thread from one seed", .heavy)
struct SimulationTests {
    @Test("Clusters of every size keep all invariants under every fault")
    func keepsPromises() throws {
        for seed in seeds {
            do {
                let report = try Simulation(seed: seed).run(events: 4000)
                #expect(report.events >= 4000)
            } catch {
                Issue.record("seed \(seed), 4000 events: \(error)")
            }
        }
    }

    @Test("Batches that are split, repeated and cut by elections apply each command once, with its own reply")
    func batches() throws {
        var (splitCount, repeatedCount, cutCount) = (0, 0, 0)
        for seed in 0..<40 as Range<UInt64> where min(splitCount, repeatedCount, cutCount) == 0 {
            let simulation = try Simulation(seed: seed, profile: SimulationProfile(ofBatchRun: seed, nodeCount: 3))
            _ = try simulation.run(events: 4000)
            splitCount += simulation.workload.batches.splitCount
            repeatedCount += simulation.workload.batches.repeatedCount
            cutCount += simulation.workload.batches.cutCount
        }
        #expect(splitCount > 0 && repeatedCount > 0 && cutCount > 0)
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
