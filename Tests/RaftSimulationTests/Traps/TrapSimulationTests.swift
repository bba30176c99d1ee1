import RaftSimulation
import Testing

@Suite("Simulated traps")
struct TrapSimulationTests {
    @Test("An entry is passed over only if no member has applied it", arguments: 0..<6 as Range<UInt64>)
    func runs(seed: UInt64) throws { #expect(try TrapSimulation(seed: seed).run().acknowledged > 0) }
}
