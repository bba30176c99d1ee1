import Testing

@testable import RaftKeyValue

@Suite("The first revision of a generation")
struct GenerationRevisionsTests {
    private let now: UInt64 = 1_800_000_000_000_000

    @Test("It is the time, or lies behind a gap if the clock is wrong")
    func first() {
        #expect(GenerationRevisions.first(after: 5, microseconds: now, gap: 100) == now)
        for wrong in [0, now, .max] {
            #expect(GenerationRevisions.first(after: now, microseconds: wrong, gap: 100) == now + 100)
        }
        #expect(GenerationRevisions.first(after: now, microseconds: 0, gap: .max) == StoreCommand.maximumRevision)
    }

    @Test("A second recovery stays with the clock, and what it renumbers is above the floor")
    func recovery() {
        var takeover = StateTakeover(start: 1 << 42, last: 20, committedThrough: 10)
        takeover.microseconds = now + 1000
        let moved = takeover.moved(by: now)
        #expect(moved.compacted == now + 1000 && moved.offset + (1 << 42) == moved.compacted)
        #expect(moved.renumber(now + 10) == now + 10 && moved.renumber(now + 11) == now + 990)
        takeover.floor = now + 995
        #expect(takeover.moved(by: now).renumber(now + 11) > takeover.floor)
    }
}
