import Testing

@testable import Raft

@Suite("Comparing the members' states")
struct StateComparisonTests {
    private func note(
        _ states: inout StateComparison, _ member: NodeID, _ index: LogIndex, _ value: UInt64
    ) -> String? {
        states.note(StateDigest(index: index, value: value), of: member)
    }

    @Test("Members with equal digests after the same entry agree, whatever they reported for other entries")
    func agree() {
        var states = StateComparison()
        #expect(note(&states, 1, 10, 5) == nil && states.comparedIndex == 0)
        #expect(note(&states, 2, 9, 4) == nil && states.comparedIndex == 0)
        #expect(note(&states, 2, 10, 5) == nil && states.comparedIndex == 10)
        #expect(note(&states, 3, 10, 5) == nil && states.differing.isEmpty)
    }

    @Test("A member that differs from the majority is named once, and cleared when it is right again")
    func differs() throws {
        var states = StateComparison()
        for member in [1, 2] as [NodeID] { _ = note(&states, member, 10, 5) }
        let told = try #require(note(&states, 3, 10, 6))
        #expect(told.contains("node 3 differs from that of nodes 1 and 2") && told.contains("through 10"), "\(told)")
        #expect(states.differing == [3])
        #expect(note(&states, 3, 10, 6) == nil)
        for (member, value) in [(1, 7), (3, 8), (2, 7)] as [(NodeID, UInt64)] {
            #expect(note(&states, member, 20, value) == nil)
        }
        #expect(states.differing == [3])
        // Its state was rebuilt.
        for member in [1, 2, 3] as [NodeID] { _ = note(&states, member, 30, 9) }
        #expect(states.differing.isEmpty)
    }

    @Test("The leader itself may be the one that differs")
    func leaderDiffers() {
        var states = StateComparison()
        _ = note(&states, 1, 10, 5)
        #expect(note(&states, 2, 10, 6)?.contains("nodes 1 and 2 have different states") == true)
        #expect(states.differing == [1, 2])
        _ = note(&states, 3, 10, 6)
        #expect(states.differing == [1])
    }

    @Test("Only a limited number of digests is kept, and older ones are not compared")
    func bounded() {
        var states = StateComparison()
        for index in 1...100 { _ = note(&states, 1, LogIndex(UInt64(index)), 5) }
        #expect(note(&states, 2, 50, 6) == nil && states.differing.isEmpty)
        #expect(note(&states, 2, 95, 6) != nil)
    }
}
