import Raft
import TestSupport
import Testing

@testable import RaftServiceSimulation

@Suite("An operator of a simulated service", .heavy)
struct OperatorTests {
    /// Makes the snapshots fail on all hosts, whose replicas go on serving.
    private struct FailedSnapshots: Episode {
        let world: ServiceWorld

        func run() throws {
            for host in world.hosts {
                for _ in 1...1000 { host.machine.fileSystem.failNext(.write, at: "/data/groups/") }
            }
            defer { for host in world.hosts { host.machine.fileSystem.clearFaults() } }
            try world.wait("O2") {
                let nodes = world.hosts.compactMap { $0.node(of: 0) }
                return nodes.allSatisfy { $0.status.snapshotProblem != nil } ? nil : "snapshots do not fail"
            }
            let person = Operator(world: world)
            for host in world.hosts { try world.wait("O2", within: .seconds(5)) { person.refusal(ofStopping: host) } }
            #expect(person.seesTrouble)
        }
    }

    @Test("Failed snapshots are reported, and keep no host from stopping")
    func failedSnapshots() throws { _ = try ServiceSimulation(seed: 0).run([FailedSnapshots.self]) }

    @Test("An operator's hold outlasts a rolling release")
    func hold() throws {
        #expect(try ServiceSimulation(seed: 0).run([OperatorsHold.self]).acknowledged > 0)
    }
}
