import TestSupport
import Testing

@testable import Raft
@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("The cluster version of a group on hosts", .heavy)
struct HostVersionTests {
    @Test("It rises only once all hosts can read it, also those outside the group")
    func hostOutside() throws {
        let lab = try HostLab()
        let outsider = try #require(lab.world.host(5).host)
        outsider.context.connections.beat.version = .lowest
        try lab.pass(seconds: 1)
        try lab.create("a", on: 1, 2, 3)
        try lab.pass(seconds: 10)
        let nodes = try [1, 2, 3].map { try lab.node("a", on: $0) }
        func versionAfterWrite() throws -> ClusterVersion {
            try lab.write("a", at: 1)
            try lab.pass(seconds: 5)
            return nodes[0].status.clusterVersion
        }
        #expect(try versionAfterWrite() == .lowest)

        let leader = try #require(nodes.first { $0.status.role == .leader })
        let refusal = #expect(throws: RaftError.self) {
            try lab.call(at: 1) { _, timeout, call in
                leader.change(.version(.newest), ifUnchangedSince: nil, timeout: timeout) { call.end($0.map { _ in }) }
            }
        }
        #expect(refusal?.message.contains("host 5 cannot read") == true)

        // An idle group rises too.
        try lab.pass(seconds: 60)
        outsider.context.connections.beat.version = .newest
        try lab.pass(seconds: 8)
        #expect(nodes[0].status.clusterVersion == .newest)
    }

    @Test("The first group begins with the newest versions, also under a hold")
    func firstGroup() throws {
        let lab = try HostLab {
            $0.raisesClusterVersion = false
            $0.applicationVersion = 2
        }
        try lab.create("a", on: 1, 2, 3)
        #expect(try policy(of: "a", on: 1, lab) == SupportedVersions(cluster: .newest, application: 2))
    }

    @Test("A group that is created during a held rollout keeps the way back, also on hosts without other groups")
    func laterGroup() throws {
        let lab = try HostLab(starting: [])
        lab.world.template.raisesClusterVersion = false
        lab.world.template.applicationVersion = 1
        lab.world.template.environment.supportedVersion = .lowest
        try lab.start(1, 2, 3, 4, 5)
        try lab.create("a", on: 3, 4, 5)
        try lab.kill(1, 2, 3, 4, 5)
        lab.world.template.applicationVersion = 2
        lab.world.template.environment.supportedVersion = .newest
        try lab.start(1, 2, 3, 4, 5)
        try lab.create("b", on: 1, 2)
        try lab.pass(seconds: 5)
        #expect(try policy(of: "b", on: 1, lab) == SupportedVersions(cluster: .lowest, application: 1))
    }

    private func policy(of name: String, on host: NodeID, _ lab: HostLab) throws -> SupportedVersions {
        let policy = try #require(try lab.node(name, on: host).status.configuration?.policy)
        return SupportedVersions(cluster: policy.version, application: policy.applicationVersion)
    }
}
