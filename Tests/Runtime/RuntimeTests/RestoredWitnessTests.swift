import Raft
import RaftActors
import RaftStorage
import TestSupport
import Testing

@Suite("A restored witness of a program", .live, .timeLimit(.minutes(20)))
struct RestoredWitnessTests {
    @Test("Its empty snapshot is not started, restored or recovered as data, even before the cluster knows the witness")
    func isNoData() async throws {
        let lab = try RuntimeLab(nodes: 1...2)
        let members: InitialMembers = [1: "127.0.0.1:9", 2: "127.0.0.2:9"]
        func restore(from node: NodeID) throws -> OfflineRestore {
            var generator = RandomSource(seed: .random(in: 0...UInt64.max))
            let file = try #require(try SnapshotDirectory.inspect(lab.data(node), verifies: false).first).path
            let list = try ClusterConfiguration(voters: [
                .init(id: 1, address: "127.0.0.1:9"), .init(id: 2, address: "127.0.0.2:9"),
            ])
            return try OfflineRestore(file, cluster: "test", node: 2, members: list, using: &generator)
        }
        try await lab.run { node in
            _ = try await RuntimeLab.add(1, node)
            _ = try await node.triggerSnapshot()
        }
        try restore(from: 1).apply(into: lab.data(2), machine: { Counter() })
        try await withRaftNode(
            id: 2, directory: lab.data(2), machine: WitnessMachine(), listen: "127.0.0.1:0", tls: lab.files(2),
            members: members, logger: lab.logger
        ) { _ in }

        let started = await #expect(throws: RaftError.self) { try await lab.run(2, members: members) { _ in } }
        #expect(started?.message.contains("node 2 is a witness") == true)
        let restored = #expect(throws: RaftError.self) { try restore(from: 2) }
        #expect(restored?.message.contains("a restored witness") == true)
        let recovered = #expect(throws: RaftError.self) {
            var generator = RandomSource(seed: .random(in: 0...UInt64.max))
            _ = try OfflineRecovery(data: lab.data(2), using: &generator)
        }
        #expect(recovered?.message.contains("node 2 is a witness") == true)
    }
}
