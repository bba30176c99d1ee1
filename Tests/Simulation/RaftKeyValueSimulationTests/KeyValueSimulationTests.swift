import RaftCampaigns
import RaftKeyValueSimulation
import TestSupport
import Testing

/// Tests/Programs/LongRuns has more seeds, and the false answers that the checks must detect.
@Suite("Simulating the key-value service", .heavy)
struct KeyValueSimulationTests {
    @Test("Watches, leases and transactions keep their guarantees, and the same seed gives the same run")
    func determinism() throws {
        let runs = try (1...2).map { _ in try KeyValueSimulation.make(seed: 0).run(events: 3000) }
        #expect(runs[0] == runs[1])
    }
}
