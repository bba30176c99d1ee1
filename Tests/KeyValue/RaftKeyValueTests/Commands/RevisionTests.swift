import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("The revision of the last change, and revisions after an import")
struct RevisionTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    @Test("Only a change of a key or a compaction beyond it raises the revision, on every member alike")
    func lastChange() throws {
        let machine = try KeyValueMachine(in: directory)
        let commands: [KeyValueCommand] = [
            .grant(milliseconds: 5000), .put(key: [1], value: []), .delete(key: [2]), .revoke(lease: 1),
            .delete(key: [1]),
            .compact(through: 4), .compareAndSwap(key: [1], expectation: .revision(1), value: []), .compact(through: 6),
        ]
        let replies = try machine.run(from: 1, commands.map { $0.by(.unnamed) }).compactMap(\.reply)
        #expect(replies.map(\.after) == [1, 2, 2, 2, 5, 5, 5, 7] && replies.map(\.before) == [1, 1, 2, 2, 2, 5, 5, 5])
        try machine.run(from: 9, [.put(key: [1], value: []), .delete(key: [1]), .delete(key: [1])])
        let other = try KeyValueMachine(in: directory, "other")
        try other.restore(from: machine, through: 11)
        #expect([machine, other].map(\.published.changeRevision) == [10, 10])
        #expect(try other.clientCompaction() == 8)
    }

    @Test("After a raise, changes have higher revisions, older ones stay, and the history before it is gone")
    func raise() throws {
        var machine = try KeyValueMachine(in: directory)
        let outputs = try machine.run(
            from: 1,
            [
                .put(key: [1], value: []), KeyValueCommand(.raiseRevision(1000)), .put(key: [2], value: []),
                KeyValueCommand(.raiseRevision(500)), KeyValueCommand(.raiseRevision(.max)),
            ])
        #expect(outputs[2] == .done(revision: 1001, previous: nil) && outputs[3] == .compacted(through: 999))
        try machine.close()
        machine = try KeyValueMachine(in: directory)
        let other = try KeyValueMachine(in: directory, "other")
        try other.restore(from: machine, through: 5)
        for machine in [machine, other] {
            #expect(try machine.run(from: 6, [.put(key: [3], value: [])]) == [.done(revision: 1004, previous: nil)])
            #expect(try machine.dump().map(\.revision) == [1, 1001, 1004])
            #expect(try machine.read(KeyQuery(KeyRange(), revision: 1000)).entries.map(\.key) == [[1]])
            #expect(throws: HistoryCompacted.self) { try machine.changes(after: ChangePosition(revision: 900)) }
        }
        machine.takeover = StateTakeover(start: 100, last: 6, committedThrough: 6)
        try other.restore(from: machine, through: 100)
        #expect(try other.dump().map(\.revision) == [1, 1001, 1004])
        #expect(try other.run(from: 101, [.put(key: [4], value: [])]) == [.done(revision: 1099, previous: nil)])
    }
}
