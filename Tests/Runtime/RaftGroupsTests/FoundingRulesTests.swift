import Raft
import Testing

@testable import RaftGroups

@Suite("The rules for creating a group")
struct FoundingRulesTests {
    @Test(
        "A group that has moved away and is lost is not created again, and the error names the hosts that remember it")
    func movedAndLost() {
        let disk = Incarnation(rawValue: 1)
        let lost: Reports = [(1, GroupReport(.unknown, disk)), (2, GroupReport(.left, disk))]
        #expect(FoundingRules.decide("g", on: [(1, "a:1")], reports: lost, policy: .init()) == .exists)
        #expect(FoundingRules.obstacle(withoutLeader: lost).contains("moved away from the hosts [2]"))
        let leaderless: Reports = lost + [(host: 3, report: GroupReport(.replica, disk))]
        #expect(FoundingRules.obstacle(withoutLeader: leaderless) == "it has no leader")
    }
}
