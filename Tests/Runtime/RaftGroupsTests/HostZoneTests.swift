import Raft
import TestSupport
import Testing

@testable import RaftCampaigns

@Suite("A host whose zone is corrected", .heavy)
struct HostZoneTests {
    private let lab: HostLab

    /// Hosts 1 and 3 begin in zone 1, and host 2 in zone 0.
    init() throws {
        lab = try HostLab(starting: [1, 2, 3])
        try lab.create("g", on: 1, 2, 3)
        try lab.pass(seconds: 3)
    }

    private func restart(_ id: NodeID, inZone zone: UInt64) throws {
        try lab.kill(id)
        lab.world.zones[id] = zone
        try lab.start(id)
    }

    private func recordedZones() throws -> [String?] {
        try lab.node("g", on: 1).status.configuration?.members.map(\.zone) ?? []
    }

    @Test("Its groups record the new zone")
    func follows() throws {
        #expect(try recordedZones() == ["zone-1", "zone-0", "zone-1"])
        try restart(3, inZone: 7)
        #expect(try recordedZones() == ["zone-1", "zone-0", "zone-7"])
    }

    @Test("A group keeps the old zone for as long as its copies need it")
    func copies() throws {
        func requireCopies(inZones count: Int) throws {
            let nodes = try ([1, 2, 3] as [NodeID]).map { try lab.node("g", on: $0) }
            let leader = try #require(nodes.first { $0.status.role == .leader })
            leader.change(.durableZones(count), ifUnchangedSince: nil, timeout: .seconds(2)) { _ in }
            try lab.pass(seconds: 3)
        }
        try requireCopies(inZones: 2)
        try restart(2, inZone: 1)
        #expect(try recordedZones() == ["zone-1", "zone-0", "zone-1"])
        try requireCopies(inZones: 1)
        #expect(try recordedZones() == ["zone-1", "zone-1", "zone-1"])
    }
}
