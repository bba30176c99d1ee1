import Testing

@testable import Raft

@Suite("The entries of traced calls")
struct TracedEntriesTests {
    private func entry(_ index: LogIndex) -> TracedEntry { TracedEntry(index: index, span: .span(index.rawValue)) }

    private func progress(
        _ entries: inout TracedEntries, written: LogIndex = 0, committed: LogIndex = 0, ordered: LogIndex = 0,
        now: Instant = .ms(9)
    ) -> [TracedStep] {
        entries.noteProgress(written: written, committed: committed, ordered: ordered, on: 1, now: now)
    }

    @Test("Each step is reported once, and an entry is forgotten when it has arrived everywhere")
    func steps() {
        var entries = TracedEntries()
        entries.append([entry(5)], entryCount: 3, sentTo: [2, 3], now: .ms(1))
        #expect(progress(&entries, written: 4, committed: 4) == [])
        #expect(progress(&entries, written: 5).map(\.name) == [.write])
        var copied = entries.noteCopies(on: 1, now: .ms(4)) { $0 == 2 ? 5 : 4 }
        #expect(copied.map(\.name) == [.replicate] && copied.first?.peer == 2)
        #expect(copied.first?.began == .ms(1) && copied.first?.ended == .ms(4) && copied.first?.entryCount == 3)
        #expect(progress(&entries, written: 5, committed: 5, ordered: 5).map(\.name) == [.commit])
        #expect(!entries.isEmpty, "node 3 does not have it yet")
        copied = entries.noteCopies(on: 1, now: .ms(5)) { _ in 9 }
        #expect(copied.map(\.peer) == [3])
        #expect(progress(&entries, written: 5, committed: 5, ordered: 5) == [] && entries.isEmpty)
    }

    @Test("Nothing waits for a peer that cannot be reached, or for any peer once another node leads")
    func unreachable() {
        var entries = TracedEntries()
        entries.append([entry(5)], entryCount: 1, sentTo: [2, 3], now: .zero)
        #expect(entries.noteCopies(on: 1, now: .ms(1)) { $0 == 2 ? nil : 4 } == [])
        _ = progress(&entries, written: 5, committed: 5, ordered: 5)
        #expect(!entries.isEmpty)
        entries.stopLeading()
        #expect(progress(&entries, written: 5, committed: 5, ordered: 5) == [] && entries.isEmpty)
    }

    @Test("Entries that are written together link to the first one, so that the trace shows the shared write")
    func shared() {
        var entries = TracedEntries()
        entries.append([entry(5), entry(7), entry(8)], entryCount: 4, sentTo: nil, now: .zero)
        let steps = progress(&entries, written: 8, committed: 8, ordered: 8)
        #expect(steps.map(\.name) == [.write, .write, .write], "a follower reports no commit")
        #expect(steps.map(\.sharedWith) == [nil, .span(5), .span(5)] && steps.allSatisfy { $0.entryCount == 4 })
        #expect(steps.map(\.parent) == [.span(5), .span(7), .span(8)])
    }

    @Test("Entries that are removed from the log are forgotten without a report")
    func truncated() {
        var entries = TracedEntries()
        entries.append([entry(5), entry(6)], entryCount: 2, sentTo: [2], now: .zero)
        entries.truncate(through: 5)
        #expect(entries.entries(from: 1, through: 9) == [entry(5)])
        entries.removeAll()
        #expect(entries.isEmpty)
    }

    @Test("A client that traces every call cannot fill the memory")
    func limit() {
        var entries = TracedEntries()
        for index in 1...1000 as ClosedRange<UInt64> {
            entries.append([entry(LogIndex(index))], entryCount: 1, sentTo: nil, now: .zero)
        }
        #expect(entries.entries(from: 1, through: .init(.max)).count == TracedEntries.maximumCount)
        _ = progress(&entries, written: 1000, committed: 1000, ordered: 1000)
        #expect(entries.isEmpty)
    }
}
