import TestSupport
import Testing

@testable import Raft

@Suite("A member whose state differs does not lead")
struct DifferingStateTests {
    /// Tells leader 1 the digests that the members have after an entry.
    static func compare(_ digests: [NodeID: UInt64], _ desk: Desk<LeaderRules>, at index: LogIndex = 3) {
        for (member, value) in digests.sorted(by: { $0.key < $1.key }) {
            let digest = StateDigest(index: index, value: value)
            desk.step([member == 1 ? .digested(digest) : Places.beats(member, desk, saying: { $0.digest = digest })])
        }
    }

    private func leader(_ digests: [NodeID: UInt64]) throws -> Desk<LeaderRules> {
        let desk = try Places.leader([2: "a", 3: "a"], voters: [1, 2, 3]) { $0.timingBounds = nil }
        Self.compare(digests, desk)
        return desk
    }

    @Test("It is refused as a target and never chosen as the successor", arguments: [2, 3] as [NodeID])
    func noSuccessor(differing: NodeID) throws {
        let other: NodeID = differing == 2 ? 3 : 2
        let desk = try leader([1: 7, other: 7, differing: 9])
        let caller = Caller()
        desk.step([.transfer(to: differing, caller.completion)])
        #expect(caller.error?.code == .mayNotLead && caller.error?.message.contains("differs") == true)
        desk.step([.stop(Caller().completion)])
        #expect(desk.rules.transfer?.target == other)
    }

    @Test("It may lead again once its state agrees")
    func mended() throws {
        let desk = try leader([1: 7, 2: 9, 3: 7])
        Self.compare([1: 8, 2: 8], desk, at: 4)
        desk.step([.transfer(to: 2, Caller().completion)])
        #expect(desk.rules.transfer?.target == 2)
    }

    @Test("A leader whose state differs from that of most members hands over at its next heartbeat")
    func handsOver() throws {
        let desk = try leader([1: 9, 2: 7, 3: 7])
        Places.stall(.ms(100), desk, beating: [2, 3])
        #expect(desk.rules.transfer?.cause == .outranked(.health, .differs))
    }

    @Test("The same holds for a digest that the program has not written", arguments: [1, 2] as [NodeID])
    func coded(differing: NodeID) throws {
        let desk = try leader([:])
        for member in [1, 2, 3] as [NodeID] {
            var digest = StateDigest(index: 3, value: member == differing ? 9 : 7)
            digest.scope = 5
            desk.step([member == 1 ? .digested(digest) : Places.beats(member, desk, saying: { $0.digest = digest })])
        }
        Places.stall(.ms(100), desk, beating: [2, 3])
        #expect(Places.status(desk).differingMembers == [differing])
        #expect(
            desk.rules.isOutvoted(differing, desk.state) == true && (desk.rules.transfer != nil) == (differing == 1))
    }

    @Test("Without a largest group the leader stays, and the operator may choose any successor")
    func tie() throws {
        let desk = try leader([1: 9, 2: 7, 3: 8])
        Places.stall(.ms(500), desk, beating: [2, 3])
        #expect(desk.rules.transfer == nil && Places.status(desk).differingMembers == [1, 2, 3])
        desk.step([.transfer(to: 2, Caller().completion)])
        #expect(desk.rules.transfer?.target == 2)
    }
}
