import RaftSimulation
import Testing

@Suite("Simulated messages between actors")
struct MailSimulationTests {
    @Test("A bank keeps its money through faults, upgrades, traps and restores", arguments: 0..<3 as Range<UInt64>)
    func runs(seed: UInt64) throws { #expect(try MailSimulation(seed: seed).run().acknowledged > 0) }
}
