import Testing

@testable import Raft

@Suite("Who may campaign while changes are uncommitted")
struct MayCampaignTests {
    @Test("A node campaigns while it votes in any configuration from the newest committed one on")
    func takenBack() {
        typealias FollowerDesk = Desk<FollowerRules>
        let desk = Desk(FollowerRules())
        let configurations = [
            FollowerDesk.configuration([1, 2, 3], [3, 4, 5]), FollowerDesk.configuration([3, 4, 5], [5, 6], [1]),
            FollowerDesk.configuration([3, 4, 5], nil, [1]),
        ]
        for configuration in configurations {
            var effects = Effects()
            let last = desk.state.log.last
            desk.state.write(
                keeping: last, [batch(from: last.index.next, [1])],
                configurations: [(LogID(last.index.next, 1), configuration)], &effects)
            desk.sync(effects.takeAll())
        }
        for (index, isAllowed) in [(1, true), (2, false), (3, false)] as [(LogIndex, Bool)] {
            desk.state.commit(through: index)
            let mayCampaign = desk.state.mayCampaign
            #expect(mayCampaign == isAllowed, "committed through \(index)")
        }
    }
}
