import Raft
import TestSupport
import Testing

@testable import RaftKeyValueSimulation
@testable import RaftSimulation

@Suite("Simulating the key-value service", .heavy)
struct KeyValueSimulationTests {
    @Test("Under every fault, watches, leases and transactions keep their guarantees")
    func seeds() throws {
        var met: [KeyValueTally.Event: Int] = [:]
        // A witness is too rare for these seeds; it has a test of its own.
        let expected = KeyValueTally.Event.allCases.filter { $0 != .witnessRestored }
        func hasMetAll() -> Bool { expected.allSatisfy { met[$0, default: 0] > 0 } }
        // The events that occur depend on the rules, so a few more seeds may be needed after a change of these.
        for seed in 0..<150 as Range<UInt64> where seed < 30 || !hasMetAll() {
            let (simulation, tally) = try KeyValueSimulation.make(seed: seed, lie: nil)
            do { _ = try simulation.run(events: 4000) } catch { Issue.record("seed \(seed): \(error)") }
            for event in KeyValueTally.Event.allCases { met[event, default: 0] += tally.count(event) }
        }
        // An event that never occurs would never be checked.
        for event in expected {
            #expect(met[event, default: 0] > 0, "\(event)")
        }
    }

    @Test("A witness with the key-value state machine continues after a snapshot")
    func witness() throws {
        var count = 0
        for seed in 0..<3000 as Range<UInt64> where count < 3 {
            let profile = SimulationProfile(seed: seed, name: .keyvalue)
            guard profile.witness != nil, profile.faults.contains(.snapshots) else { continue }
            let (simulation, tally) = try KeyValueSimulation.make(seed: seed, profile: profile, lie: nil)
            do { _ = try simulation.run(events: 4000) } catch { Issue.record("seed \(seed): \(error)") }
            if tally.count(.witnessRestored) > 0 { count += 1 }
        }
        #expect(count == 3)
    }

    @Test("The same seed gives the same run")
    func determinism() throws {
        for seed in 0..<5 as Range<UInt64> {
            let first = try KeyValueSimulation.make(seed: seed).run(events: 3000)
            let second = try KeyValueSimulation.make(seed: seed).run(events: 3000)
            #expect(first == second, "seed \(seed)")
        }
    }

    /// The invariants that detect each false answer.
    private static let invariants: [Lie: Set<String>] = [
        .skipsFirstChange: ["I26"], .losesMessage: ["I26", "L11"], .swapsMessages: ["I26", "L11"],
        .silencesWatch: ["L11"], .neverBeginsWatch: ["L11"], .losesProgress: ["L11"],
        .losesReports: ["L11"], .ignoresDrift: ["I29"], .keepsLeftKeys: ["I27", "I28"],
        .servesCompacted: ["I26"], .keepsLeasesByItself: ["I29"], .hastensLeases: ["I29"],
        .stopsLeases: ["L12"], .readsOldAnswer: ["I27"], .deniesWrites: ["I18", "I19"],
        .comparesWrongly: ["I26", "I27", "I28"], .keepsKeysOfLeases: ["I26", "I27", "I28"],
    ]

    @Test("Each false answer is detected within some seeds by an invariant that it violates", arguments: Lie.allCases)
    func lies(_ lie: Lie) throws {
        for seed in 0..<200 as Range<UInt64> {
            do {
                _ = try KeyValueSimulation.make(seed: seed, lie: lie).simulation.run(events: 5000)
            } catch let violation as Violation {
                #expect(Self.invariants[lie]!.contains(violation.invariant), "seed \(seed): \(violation)")
                print("\(lie) is noticed by seed \(seed): \(violation.invariant)")
                return
            }
        }
        Issue.record("\(lie) is not noticed")
    }
}
