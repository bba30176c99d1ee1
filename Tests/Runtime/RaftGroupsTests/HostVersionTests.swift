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
        let lab = try HostLab { $0.environment.wantedVersion = .newest }
        let outsider = try #require(lab.world.host(5).host)
        outsider.context.connections.beat.version = .standbys
        try lab.create("a", on: 1, 2, 3)
        try lab.pass(seconds: 10)
        let nodes = try [1, 2, 3].map { try lab.node("a", on: $0) }
        func versionAfterWrite() throws -> ClusterVersion {
            try lab.write("a", at: 1)
            try lab.pass(seconds: 5)
            return nodes[0].status.clusterVersion
        }
        #expect(try versionAfterWrite() < .idempotencyKeys)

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
}
