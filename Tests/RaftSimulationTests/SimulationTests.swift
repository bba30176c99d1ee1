import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftSimulation

/// The seeds to run: a count, or a first seed and a count, as in `RAFT_SIMULATION_SEEDS=1000` or
/// `RAFT_SIMULATION_SEEDS=5000+1000`.
private let seeds: Range<UInt64> = {
    let parts = (ProcessInfo.processInfo.environment["RAFT_SIMULATION_SEEDS"] ?? "60").split(separator: "+")
    let numbers = parts.compactMap { UInt64($0) }
    let (first, count) = numbers.count == 2 ? (numbers[0], numbers[1]) : (0, numbers.first ?? 60)
    return first..<(first + count)
}()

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

    @Test("Membership changes violate no invariant, whatever else fails")
    func churn() throws {
        var asked = 0
        for seed in 0..<40 as Range<UInt64> {
            do {
                let simulation = try Simulation(seed: seed, name: .churn)
                _ = try simulation.run(events: 6000)
                asked += simulation.faults.count { if case .changeMembers = $0.fault { true } else { false } }
            } catch {
                Issue.record("seed \(seed), 6000 events, churn: \(error)")
            }
        }
        #expect(asked > 100)
    }

    @Test("Clusters in several zones, and clusters with a witness, keep all invariants")
    func zones() throws {
        var count = 0
        for seed in 0..<400 as Range<UInt64> where count < 24 {
            let simulation = try Simulation(seed: seed, name: seed % 2 == 0 ? .swarm : .churn)
            guard simulation.profile.layout != ClusterLayout() else { continue }
            count += 1
            do { _ = try simulation.run(events: 4000) } catch {
                Issue.record("seed \(seed), 4000 events, \(simulation.profile.name): \(error)")
            }
        }
        #expect(count == 24)
    }

    @Test("The same seed gives the same run")
    func determinism() throws {
        for seed in 1...10 as ClosedRange<UInt64> {
            let first = try Simulation(seed: seed).run(events: 3000)
            let second = try Simulation(seed: seed).run(events: 3000)
            #expect(first == second, "seed \(seed)")
        }
    }

    @Test("Replaying the recorded faults of a run repeats them at the same times and in the same order")
    func replay() throws {
        for seed in 20...30 as ClosedRange<UInt64> {
            let drawn = try Simulation(seed: seed)
            _ = try drawn.run(events: 3000)
            let replay = try Simulation(seed: seed, faults: drawn.faults)
            _ = try replay.run(events: 3000)
            // Moments without a fault are also events, so the last faults may come after the end.
            #expect(abs(replay.faults.count - drawn.faults.count) < 10)
            let other = zip(replay.faults, drawn.faults).first { $0 != $1 }
            #expect(other == nil, "seed \(seed)")
        }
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

    @Test(
        "Each named profile has only its own faults, and passes",
        arguments: SimulationProfile.Name.allCases.filter { $0 != .keyvalue })
    func profiles(name: SimulationProfile.Name) throws {
        for seed in 40..<45 as Range<UInt64> {
            let simulation = try Simulation(seed: seed, name: name)
            if name == .calm { #expect(simulation.profile.faults == []) }
            if name == .network { #expect(simulation.profile.faults.isDisjoint(with: [.crashes, .rot, .diskErrors])) }
            _ = try simulation.run(events: 3000)
            if name == .calm {
                #expect(simulation.faults.allSatisfy { $0.fault == .cut([]) || "\($0.fault)".hasPrefix("free") })
            }
        }
    }
}
