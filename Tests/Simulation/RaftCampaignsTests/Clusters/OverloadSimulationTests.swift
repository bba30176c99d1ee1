import RaftCampaigns
import TestSupport
import Testing

// More seeds need the optimized simulator: see .ci/checks/simulation.
@Suite("The simulation of a slow state machine with impatient callers", .heavy)
struct OverloadSimulationTests {
    @Test("The overload ends with its load", arguments: firstUnlessExhaustive([0, 1] as [UInt64]))
    func overload(seed: UInt64) throws { #expect(try OverloadSimulation(seed: seed).run().acknowledged > 0) }
}
