import Testing

@testable import Raft

@Suite("The gap between an old log and the new one")
struct IndexGapTests {
    @Test("Different generation ids give different gaps, larger than any cluster's log and far below 2^53")
    func lengths() {
        let lengths = (0..<1000).map { IndexGap.length($0 &* 0x9E37_79B9_7F4A_7C15) }
        #expect(Set(lengths).count == 1000)
        #expect(lengths.allSatisfy { $0 >= 1 << 40 && $0 * 1000 < 1 << 53 })
    }

    @Test("The first entry follows the gap in the next term; if the numbers do not suffice there is none")
    func entry() {
        let last = LogID(term: 3, index: 10)
        #expect(IndexGap.entry(behind: last, term: 4, gap: 5) == LogID(term: 5, index: 16))
        #expect(IndexGap.entry(behind: last, term: Term(.max), gap: 5) == nil)
        #expect(IndexGap.entry(behind: last, term: 4, gap: .max) == nil)
        #expect(IndexGap.entry(behind: LogID(term: 3, index: LogIndex(.max - 1)), term: 4, gap: 5) == nil)
    }
}
