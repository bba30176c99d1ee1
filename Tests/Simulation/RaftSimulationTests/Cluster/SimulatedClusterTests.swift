import Raft
import RaftSimulation
import TestSupport
import Testing

@Suite("A simulated cluster", .heavy)
struct SimulatedClusterTests {
    @Test("A spare node is no member at first, and joins when the leader adds it")
    func spare() throws {
        var profile = ClusterProfile(nodeCount: 3, configuration: Configuration(id: 1, cluster: "test"))
        profile.spareCount = 1
        let cluster = try SimulatedCluster(seed: 1, profile: profile, guest: nil)
        defer { cluster.end() }
        cluster.begin()
        while cluster.scheduler.now < .seconds(10) { try cluster.step() }
        let spare = try #require(cluster.node(4)?.node)
        #expect(spare.status.configuration == nil)

        let leader = try #require(cluster.nodes.first { $0.role == .leader })
        leader.ask(.add(4, address: "simulated:4"))
        while cluster.scheduler.now < .seconds(15) { try cluster.step() }
        #expect(spare.status.configuration?.contains(4) == true)
    }
}
