import RaftCampaigns
import TestSupport
import Testing

@Suite("Simulating hosts of many groups", .heavy)
struct HostSimulationTests {
    @Test("Hosts keep their invariants under every fault")
    func keepsPromises() throws {
        let report = try HostSimulation(seed: 1).run()
        #expect(report.acknowledged > 0 && report.faults > 0)
    }

    @Test("The planner brings the groups of actors from a random state into order")
    func placement() throws { #expect(try PlacementSimulation(seed: 1).run().acknowledged > 0) }
}
