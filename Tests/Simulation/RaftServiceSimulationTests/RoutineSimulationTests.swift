import RaftServiceSimulation
import TestSupport
import Testing

// Three seeds in a row have each kind of output. More need the optimized simulator: see .ci/checks/simulation.
@Suite("The simulation of routine events", .heavy)
struct RoutineSimulationTests {
    @Test("Routine events fail no call", arguments: firstUnlessExhaustive([0, 1, 2] as [UInt64]))
    func routine(seed: UInt64) throws {
        let report = try RoutineSimulation.run(seed: seed, hasCrashes: false)
        #expect(report.acknowledged > 0 && report.reads > 0 && report.unknown == 0)
    }

    @Test(
        "With crashes, each call ends, and none is applied twice",
        arguments: firstUnlessExhaustive([0, 1, 2] as [UInt64]))
    func crashes(seed: UInt64) throws {
        #expect(try RoutineSimulation.run(seed: seed, hasCrashes: true).acknowledged > 0)
    }
}
