import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Reading keys from a snapshot")
struct SnapshotKeysTests {
    @Test("Each revision of the history has the keys that the store had then")
    func revisions() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let machine = try KeyValueMachine(in: directory, "state")
        var states: [UInt64: [KeyValue]] = [:]
        for index in 1...60 as ClosedRange<UInt64> {
            // Some keys never change again, and the others are replaced, deleted and created again.
            let key = "key\(index <= 15 ? index : index * index % 23)"
            let command: KeyValueCommand = index % 4 == 0 ? .delete(key) : .put(key, "\(index)")
            try machine.run(from: index, [index == 50 ? .compact(through: 25) : command])
            states[index] = try machine.dump()
        }
        let snapshot = try machine.snapshot().stored(through: LogID(term: 1, index: 60))
        func keys(_ range: KeyRange, _ revision: UInt64?) throws -> [KeyValue] {
            var found: [KeyValue] = []
            try SnapshotKeys(of: snapshot, in: range, revision: revision).read { found.append($0) }
            return found
        }
        #expect(try KeyValueSummary(of: snapshot).revisions == 25...60)
        #expect(try keys(KeyRange(), nil) == states[60])
        for revision in 25...60 as ClosedRange<UInt64> {
            for range in [KeyRange(), KeyRange(prefix: Array("key1".utf8))] {
                let expected = states[revision]?.filter { range.contains($0.key) }
                #expect(try keys(range, revision) == expected, "revision \(revision)")
            }
        }
        for revision: UInt64 in [24, 61] {
            let error = #expect(throws: RaftError.self) { try keys(KeyRange(), revision) }
            #expect(error?.message.contains("has revisions 25 to 60") == true)
        }
    }
}
