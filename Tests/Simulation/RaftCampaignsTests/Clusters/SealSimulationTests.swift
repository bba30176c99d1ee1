import RaftCampaigns
import TestSupport
import Testing

// More seeds need the optimized simulator: see .ci/checks/simulation.
@Suite("The simulation of programs that are not deterministic", .heavy)
struct SealSimulationTests {
    @Test(
        "No sealed reply is contradicted, and the service comes back",
        arguments: firstUnlessExhaustive([0, 1, 2] as [UInt64]))
    func seals(seed: UInt64) throws {
        let report = try SealSimulation(seed: seed).run()
        #expect(report.acknowledged > 0 && report.reads > 0)
    }
}
