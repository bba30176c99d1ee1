import RaftSimulation
import TestSupport
import Testing

@Suite("Simulating hosts of many groups", .heavy)
struct HostSimulationTests {
    @Test("Hosts keep their invariants under every fault", arguments: 1...4 as ClosedRange<UInt64>)
    func keepsPromises(seed: UInt64) throws {
        let report = try HostSimulation(seed: seed).run()
        #expect(report.acknowledged > 0 && report.faults > 0)
    }

    @Test("A seed repeats its run")
    func repeats() throws { #expect(try HostSimulation(seed: 5).run() == HostSimulation(seed: 5).run()) }
}
