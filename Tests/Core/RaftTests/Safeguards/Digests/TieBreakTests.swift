import TestSupport
import Testing

@testable import Raft

@Suite("Without a majority for one state, an application's leader wins")
struct TieBreakTests {
    @Test("Only digests of all voters prove that there is no majority")
    func evidence() {
        var states = StateComparison()
        func dissenters(after member: NodeID, has value: UInt64, at index: LogIndex = 9) -> [NodeID] {
            _ = states.note(StateDigest(index: index, value: value), of: member)
            return states.dissenters(from: 1, voters: [1, 2, 3]).map(\.member)
        }
        #expect(dissenters(after: 1, has: 5) == [])
        #expect(dissenters(after: 2, has: 6) == [])
        #expect(dissenters(after: 3, has: 7) == [2, 3])
        #expect(dissenters(after: 2, has: 8, at: 10) == [2, 3])
        #expect(dissenters(after: 3, has: 8, at: 10) == [])
    }

    @Test("A split that returns for ever is decided for each member in turn, and ever more rarely")
    func pauses() {
        var tieBreak = TieBreak()
        let candidates = [2, 3].map { TieBreak.Verdict(member: $0, digest: StateDigest(index: 9, value: 1)) }
        var times: [Int] = []
        var members: [NodeID] = []
        for second in stride(from: 0, to: 12_000, by: 10) {
            guard let verdict = tieBreak.decide(among: candidates, now: .seconds(second)) else { continue }
            times.append(second)
            members.append(verdict.member)
        }
        #expect(times == [0, 30, 90, 210, 450, 930, 1890, 3810, 7410, 11_010])
        #expect(members.prefix(4) == [2, 3, 2, 3])
    }
}
