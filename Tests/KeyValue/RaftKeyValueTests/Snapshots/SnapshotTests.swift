import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Snapshots of the key-value state")
struct SnapshotTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    private func store(_ view: StateSnapshot, through last: LogID) throws -> any SnapshotReader {
        try view.stored(through: last)
    }

    private func fill(_ machine: KeyValueMachine, _ range: ClosedRange<UInt64>, size: Int = 100) throws {
        for index in range {
            try machine.run(from: index, [.put("key\(index)", String(repeating: "\(index % 10)", count: size))])
        }
    }

    @Test("Restoring a snapshot replaces the whole state, including revisions", arguments: [0, 1, 300])
    func takeOver(count: UInt64) throws {
        let source = try KeyValueMachine(in: directory, "source")
        if count > 0 { try fill(source, 1...count, size: 3000) }
        let last = LogID(term: 4, index: LogIndex(count + 5))
        let reader = try store(source.snapshot(), through: last)
        let target = try KeyValueMachine(in: directory, "target")
        try target.run(from: 1, [.put("other", "x"), .put("key1", "y")])
        for piece in [1 << 20, 1000, 37] {
            var contents = SnapshotContents(reader, pieceBytes: piece)
            try target.restore(&contents, through: last)
            #expect(target.lastApplied == last)
            #expect(try target.dump() == source.dump())
        }
        try target.run(from: count + 6, term: 4, [.put("more", "z")])
        #expect(try target.value("more") == "z")
        try target.close()
        let again = try KeyValueMachine(in: directory, "target", mountID: "another start")
        #expect(again.lastApplied == LogID(term: 4, index: LogIndex(count + 6)))
        #expect(try again.dump().count == Int(count) + 1)
    }

    @Test("Only a witness takes a snapshot without state; any other member keeps its state")
    func withoutState() throws {
        let last = LogID(term: 4, index: 9)
        let reader = try store(StateSnapshot { _ in }, through: last)
        let machine = try KeyValueMachine(in: directory, "state")
        try machine.run(from: 1, [.put("a", "1")])
        var contents = SnapshotContents(reader)
        let refusal = #expect(throws: RaftError.self) { try machine.restore(&contents, through: last) }
        #expect(refusal?.message.contains("that of a witness") == true)
        #expect(throws: RaftError.self) { try KeyValueSummary(of: reader) }
        #expect(try machine.value("a") == "1")

        machine.isWitness = true
        contents = SnapshotContents(reader)
        try machine.restore(&contents, through: last)
        #expect(try machine.dump().isEmpty && machine.lastApplied == last)
    }

    @Test("A snapshot shows the state at its beginning, although writes continue while it is written")
    func view() throws {
        let source = try KeyValueMachine(in: directory, "source", mapBytes: 8 << 20)
        try fill(source, 1...50)
        let before = try source.dump()
        let view = try source.snapshot()
        try source.run(from: 51, [.delete("key7"), .put("key8", "changed"), .put("new", "n")])
        let reader = try store(view, through: LogID(term: 1, index: 50))
        let target = try KeyValueMachine(in: directory, "target")
        var contents = SnapshotContents(reader)
        try target.restore(&contents, through: LogID(term: 1, index: 50))
        #expect(try target.dump() == before)
        #expect(try source.value("key8") == "changed")
    }

    @Test(
        "A new cluster restored from the state has no history, keeps lease ids, and renumbers revisions that may be uncommitted"
    )
    func takeover() throws {
        let source = try KeyValueMachine(in: directory, "source")
        try source.run(from: 1, [.grant(milliseconds: 5000), .put("a", "1"), .put("b", "1")])
        let leased = KeyValueTransaction(then: [.put(key: Array("c".utf8), value: [1], lease: 4)])
        try source.run(from: 4, [.grant(milliseconds: 7000), .put("b", "2"), .transaction(leased)])
        source.takeover = StateTakeover(start: 1001, last: 6, committedThrough: 3)
        let target = try KeyValueMachine(in: directory, "target")
        var contents = SnapshotContents(try store(source.snapshot(), through: LogID(term: 2, index: 1001)))
        try target.restore(&contents, through: LogID(term: 2, index: 1001))
        let entries = try target.dump()
        #expect(entries.map(\.revision) == [2, 999, 1000] && entries.map(\.created) == [2, 3, 1000])
        #expect(entries.map(\.version) == [1, 2, 1] && entries.map(\.lease) == [nil, nil, 4])
        #expect(try target.leases().map(\.id) == [1, 4] && target.leases().map(\.keyCount) == [0, 1])
        #expect(target.compacted == 1001)
        for revision in [1, 5, 700] as [UInt64] {
            #expect(throws: HistoryCompacted.self) { try target.changes(after: ChangePosition(revision: revision)) }
        }
        try target.run(from: 1002, term: 2, [.put("d", "1")])
        #expect(try target.changes(after: ChangePosition(revision: 1001)).changes.count == 1)
    }

    @Test("A snapshot keeps its state while the index grows, and its values are replaced and their files deleted")
    func growth() throws {
        let source = try KeyValueMachine(in: directory, "source", mapBytes: 1 << 16)
        try fill(source, 1...30, size: 10_000)
        let before = try source.dump()
        let view = try source.snapshot()
        try source.run(from: 31, (0..<200).map { .put(key: [UInt8](repeating: $0, count: 500), value: []) })
        try source.run(from: 231, before.map { .delete(key: $0.key) } + [.compact(through: .max)])
        while try source.clean() {}
        let reader = try store(view, through: LogID(term: 1, index: 30))
        let target = try KeyValueMachine(in: directory, "target")
        var contents = SnapshotContents(reader)
        try target.restore(&contents, through: LogID(term: 1, index: 30))
        #expect(try target.dump() == before)
    }

    @Test("A snapshot that is never written, or outlives the state machine, has no effect")
    func unusedView() throws {
        let source = try KeyValueMachine(in: directory, "source")
        try fill(source, 1...3)
        var view: StateSnapshot? = try source.snapshot()
        let second = try source.snapshot()
        try source.close()
        view = nil
        _ = view
        #expect(throws: RaftError.self) { try second.write { _ in } }
        #expect(try KeyValueMachine(in: directory, "source").dump().count == 3)
    }

    @Test("A restore that was interrupted by a crash is discarded at the next start")
    func halfRestored() throws {
        let source = try KeyValueMachine(in: directory, "source")
        try fill(source, 1...100)
        let last = LogID(term: 1, index: 100)
        let whole = try store(source.snapshot(), through: last)
        var bytes = try whole.read(at: 0, maximumBytes: 1 << 20)
        bytes.removeLast(40)
        let cut = try store(StateSnapshot { [bytes] in try $0(bytes[...]) }, through: last)
        let target = try KeyValueMachine(in: directory, "target")
        try target.run(from: 1, [.put("old", "x")])
        var contents = SnapshotContents(cut, pieceBytes: 500)
        #expect(throws: RaftError.self) { try target.restore(&contents, through: last) }
        let again = try KeyValueMachine(in: directory, "target")
        #expect(again.lastApplied == nil)
        #expect(try again.dump().isEmpty)
    }

    @Test(
        "A snapshot in a format without key versions or leases is refused with a remedy",
        arguments: ["RAFTKV01", "RAFTKV02"])
    func earlier(header: String) throws {
        let target = try KeyValueMachine(in: directory, "target")
        let bytes = Array(header.utf8) + [1, 0, 0, 0, 1, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 97, 49]
        var contents = SnapshotContents(
            try store(StateSnapshot { try $0(bytes[...]) }, through: LogID(term: 1, index: 5)))
        let error = #expect(throws: RaftError.self) { try target.restore(&contents, through: LogID(term: 1, index: 5)) }
        #expect(error?.message.contains("the version of raft that wrote it") == true)
    }

    @Test(
        "A value that is still in the history is written once")
    func valuesOnce() throws {
        let source = try KeyValueMachine(in: directory, "source")
        try fill(source, 1...100, size: 100_000)
        try source.run(from: 101, [.compact(through: 50)])
        let last = LogID(term: 1, index: 101)
        let reader = try store(source.snapshot(), through: last)
        #expect(Int(reader.manifest.byteCount) / 100_000 == 100)
        let summary = try KeyValueSummary(of: reader)
        #expect(summary.keyCount == 100)
        #expect(summary.byteCount == (try source.dump().map { $0.key.count + $0.value.count }.reduce(0, +)))

        let target = try KeyValueMachine(in: directory, "target")
        var contents = SnapshotContents(reader)
        try target.restore(&contents, through: last)
        #expect(try target.dump() == source.dump())
        #expect(target.stateDigest != nil && target.stateDigest == source.stateDigest)
    }

    @Test(
        "A key that refers to a change that the snapshot lacks is refused",
        arguments: [("b", 1, 1), ("a", 2, 1), ("a", 1, 2)] as [(String, UInt64, Int)])
    func missingChange(key: String, revision: UInt64, valueCount: Int) throws {
        let source = try KeyValueMachine(in: directory, "source")
        try source.run(from: 1, [.put("a", "1")])
        var bytes: [UInt8] = []
        try source.snapshot().write { bytes += $0 }
        KeyValueRecord.append(reference: Array(key.utf8), revision: revision, valueCount: valueCount, to: &bytes)
        let last = LogID(term: 1, index: 2)
        var contents = SnapshotContents(try store(StateSnapshot { [bytes] in try $0(bytes[...]) }, through: last))
        let target = try KeyValueMachine(in: directory, "target")
        let error = #expect(throws: RaftError.self) { try target.restore(&contents, through: last) }
        #expect(error?.message.contains("a change at revision \(revision) that is missing") == true)
    }

    @Test("A record kind of a later version is refused and not skipped")
    func later() throws {
        let target = try KeyValueMachine(in: directory, "target")
        let bytes = KeyValueRecord.header + [99] + [UInt8](repeating: 0, count: 40)
        var contents = SnapshotContents(
            try store(StateSnapshot { try $0(bytes[...]) }, through: LogID(term: 1, index: 5)))
        let error = #expect(throws: RaftError.self) { try target.restore(&contents, through: LogID(term: 1, index: 5)) }
        #expect(error?.message.contains("does not know records of kind 99") == true)
    }

    @Test("A snapshot of another state machine is refused")
    func foreign() throws {
        let target = try KeyValueMachine(in: directory, "target")
        for bytes in [Array("RAFTXX01".utf8), [], KeyValueRecord.header + [UInt8](repeating: 255, count: 40)] {
            var contents = SnapshotContents(
                try store(StateSnapshot { try $0(bytes[...]) }, through: LogID(term: 1, index: 1)))
            #expect(throws: RaftError.self) { try target.restore(&contents, through: LogID(term: 1, index: 1)) }
        }
    }
}
