import RaftSimulation
import Testing

@testable import DurableExample

@Test("Votes does what a node relies on", arguments: StateMachineConformance<Votes>.checks)
func votes(check: StateMachineCheck) {
    let conformance = StateMachineConformance<Votes>(
        command: { random in .init(name: ["ann", "bob"].randomElement(using: &random)!) },
        state: { $0.counts },
        machine: { Votes() })
    #expect(conformance.violation(of: check) == nil)
}
