import Testing

@testable import Raft

@Suite("Digests of a node's own state")
struct StateDigestTests {
    private func digest(_ index: LogIndex, _ value: UInt64 = 1) -> StateDigest {
        StateDigest(index: index, value: value)
    }

    @Test("The newest digests are kept in order, and restoring an older state drops the later ones")
    func kept() {
        var digests = LocalDigests()
        for index in 1...40 { digests.note(digest(LogIndex(UInt64(index)))) }
        #expect(digests.list.count == 16 && digests.newest == digest(40))
        digests.note(digest(30, 7))
        #expect(digests.newest == digest(30, 7) && digests.list.map(\.index) == [25, 26, 27, 28, 29, 30])
    }

    @Test("A digest is due if something new was applied, and at most once a second")
    func due() {
        var digests = LocalDigests()
        func isDue(_ lastApplied: LogIndex, at now: Instant) -> Bool {
            digests.isDue(lastApplied: lastApplied, now: now)
        }
        #expect(!isDue(9, at: .seconds(1)), "no digests yet")
        digests.note(digest(9))
        #expect(!isDue(9, at: .seconds(1)))
        #expect(isDue(10, at: .seconds(1)))
        #expect(!isDue(11, at: .ms(1900)))
        #expect(isDue(11, at: .ms(2000)))
    }
}
