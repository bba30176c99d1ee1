import TestSupport
import Testing

@testable import Raft

@Suite("A leader puts the copies from before a restore in force again")
struct DormantCopiesTests {
    private func leader(_ zones: [NodeID: String]) throws -> Desk<LeaderRules> {
        var policy = ClusterConfiguration.Policy()
        policy.dormantZones = 2
        return try Places.leader(zones, voters: [1, 2, 3], policy: policy) { $0.timingBounds = nil }
    }

    @Test("It does once the members span enough zones", arguments: ["a", "b"])
    func wakes(zone: String) throws {
        let desk = try leader([2: "a", 3: zone])
        Places.pass(.seconds(2), desk, answering: [2: .ms(1), 3: .ms(1)])
        let policy = try #require(desk.state.membership.current?.policy)
        #expect(policy.durableZones == (zone == "b" ? 2 : 1) && policy.dormantZones == (zone == "b" ? nil : 2))
    }

    @Test("An operator's setting replaces the dormant one, even if it is the one in force")
    func replaced() throws {
        let desk = try leader([2: "a", 3: "a"])
        #expect(Places.ask(.durableZones(1), desk).error == nil)
        #expect(desk.state.membership.current?.policy.dormantZones == nil)
    }
}
