import Testing

@testable import Raft

@Suite("What counts as progress of a peer")
struct PresenceTests {
    @Test("Only an entry that it has not acknowledged before")
    func entries() {
        var presence = Presence(now: .seconds(1))
        presence.stored(through: 5, now: .seconds(2))
        presence.stored(through: 5, now: .seconds(3))
        presence.stored(through: 4, now: .seconds(4))
        #expect(presence.storedIndex == 5 && presence.advancedAt == .seconds(2))
    }

    @Test("Only a new part of a snapshot, unless it is another snapshot or the peer was silent")
    func snapshots() {
        let (first, second) = (manifest(5, 2, number: 1).id, manifest(6, 2, number: 2).id)
        var presence = Presence(now: .seconds(1))
        presence.received(first, through: 100, now: .seconds(2))
        presence.received(first, through: 100, now: .seconds(3))
        presence.received(first, through: 50, now: .seconds(4))
        #expect(presence.advancedAt == .seconds(2))
        presence.received(second, through: 50, now: .seconds(5))
        #expect(presence.advancedAt == .seconds(5))
        presence.restart(now: .seconds(6))
        presence.received(second, through: 10, now: .seconds(7))
        #expect(presence.advancedAt == .seconds(7))
    }
}
