import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Long reads beside commands")
struct ReadViewTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func fill(_ machine: KeyValueMachine, count: Int) throws {
        try machine.run(from: 1, (0..<count).map { .put("key \($0)", "old") })
    }

    @Test("Each kind of read stops at its budget, and a small one does not")
    func budget() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 16 << 20)
        try fill(machine, count: 1000)
        try machine.run(from: 1001, (0..<1000).map { _ in .grant(milliseconds: 5000) })
        let puts = (0..<100).map { NestedTransaction.Step.put([0, $0], [1], lease: 1001) }
        try machine.run(from: 2001, [.transaction(KeyValueTransaction(NestedTransaction(then: puts)))])
        // Without a filter, a count visits no keys.
        var count = KeyQuery(KeyRange(), limit: 0, includesCount: true)
        count.revisions = 5000...5000
        let reads: [(StateReader) throws -> Any] = [
            { try $0.range(KeyRange(), limit: 1000) }, { try $0.read(count, maximumBytes: 0) },
            { try $0.read(KeyQuery(KeyRange(), revision: 500), maximumBytes: .max) },
            { try $0.read(KeyValueTransaction(NestedTransaction(then: [.read(count)]))) },
            { try $0.leases() }, { try $0.keys(ofLease: 1001) },
        ]
        for read in reads {
            #expect(throws: ReadBudget.Exceeded.self) { _ = try read(machine.reader(maximumBytes: 16 << 10)) }
            _ = try machine.makeReadView().read(read)
        }
        #expect(try machine.reader(maximumBytes: 16 << 10).range(KeyRange(), limit: 10).entries.count == 10)
    }

    @Test("A view keeps its revision while commands are applied")
    func isolation() throws {
        let machine = try KeyValueMachine(in: directory)
        try fill(machine, count: 100)
        let view = try machine.makeReadView()
        try machine.run(from: 101, [.put("key 1", "new"), .delete("key 2"), .put("other", "new")])
        let result = try view.read { try $0.read(KeyQuery(KeyRange()), maximumBytes: .max) }
        #expect(result.revision == 100 && result.entries.count == 100)
        #expect(result.entries.allSatisfy { $0.value == Array("old".utf8) })
    }

    @Test("A view ends when the map grows, when the state is replaced, and when it is closed")
    func ends() throws {
        let machine = try KeyValueMachine(in: directory)
        try fill(machine, count: 10)
        let other = try KeyValueMachine(in: directory, "other")
        try fill(other, count: 20)
        let changes: [() throws -> Void] = [
            { try machine.run(from: 11, (0..<2000).map { .put(String(repeating: "x", count: 500) + "\($0)", "") }) },
            { try machine.restore(from: other, through: 20) }, { try machine.close() },
        ]
        for change in changes {
            let view = try machine.makeReadView()
            try change()
            #expect(throws: ReadBudget.Exceeded.self) { try view.read { try $0.get([1]) } }
        }
    }

    @Test(
        "Keys by creation are the same with a remembered order, a scan and a model",
        arguments: 1...4 as ClosedRange<UInt64>)
    func creationOrder(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let machine = try KeyValueMachine(in: directory, mapBytes: 16 << 20)
        let range = KeyRange(from: [20], upTo: [230])
        for revision in 1...400 as ClosedRange<UInt64> {
            let keys = Set(
                (0..<Int.random(in: 1...4, using: &random)).map { _ in UInt8.random(in: 0...255, using: &random) })
            let steps: [NestedTransaction.Step] = keys.sorted().map {
                Int.random(in: 0..<4, using: &random) == 0 ? .delete(KeyRange(key: [$0])) : .put([$0], [$0])
            }
            let change = KeyValueCommand.transaction(KeyValueTransaction(NestedTransaction(then: steps)))
            try machine.run(from: revision, [revision % 97 == 0 ? .compact(through: revision) : change])
            guard Bool.random(using: &random) else { continue }
            var query = KeyQuery(
                range, limit: UInt32.random(in: 0...3, using: &random),
                order: .init(by: .created, isDescending: Bool.random(using: &random)), includesCount: true)
            if Bool.random(using: &random) { query.created = 1...UInt64.random(in: 1...revision, using: &random) }
            let all = try machine.dump().filter { range.contains($0.key) }
            let matching = all.filter { query.created?.contains($0.created) ?? true }.sorted {
                $0.created == $1.created ? $0.key[0] < $1.key[0] : ($0.created > $1.created) == query.order.isDescending
            }
            let entries = Array(matching.prefix(Int(query.limit ?? 0)))
            let expected = KeyQueryResult(
                entries: entries, hasMore: entries.count < matching.count, count: UInt64(all.count), revision: revision)
            #expect(try machine.read(query) == expected)
            #expect(try machine.makeReadView().read { try $0.read(query, maximumBytes: .max) } == expected)
        }
    }

    @Test("A page of changes that ends with a revision says so, and one that ends within it does not")
    func pageEnds() throws {
        let machine = try KeyValueMachine(in: directory)
        let both = NestedTransaction(then: [.put([1], [1]), .put([2], [2])])
        try machine.run(from: 1, [.put("a", "1"), .transaction(KeyValueTransaction(both)), .put("a", "2")])
        var position = ChangePosition(revision: 0)
        for expected in [
            ChangePosition(revision: 1), ChangePosition(revision: 2, ordinal: 0), ChangePosition(revision: 2),
        ] {
            position = try machine.changes(after: position, maximumBytes: 1).position
            #expect(position == expected)
        }
    }

    @Test("The changes of a single key are complete at once if it was not set since")
    func unchangedKey() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 16 << 20)
        let others = (0..<20).map { KeyValueCommand.put("other \($0)", String(repeating: "x", count: 100_000)) }
        try machine.run(from: 1, [.put("a", "1"), .put("a", "2")] + others)
        let key = KeyRange(key: Array("a".utf8))
        #expect(try machine.changes(after: ChangePosition(revision: 1), in: key).changes.map(\.revision) == [2])
        let page = try machine.changes(after: ChangePosition(revision: 2), in: key)
        #expect(page.isComplete && page.changes.isEmpty && page.position == ChangePosition(revision: 22))
    }

    @Test("The next question about a queue does not visit its keys again")
    func queueIsNotScanned() throws {
        let machine = try KeyValueMachine(in: directory, mapBytes: 16 << 20)
        try fill(machine, count: 1000)
        let oldest = KeyQuery(KeyRange(), limit: 1, order: .init(by: .created))
        _ = try machine.makeReadView().read { try $0.read(oldest, maximumBytes: .max) }
        try machine.run(from: 1001, [.delete("key 0")])
        try machine.makeReadView().read { state in
            let entries = try state.read(oldest, maximumBytes: .max).entries
            #expect(entries.map(\.created) == [2])
            #expect(Int.max - (state.budget?.leftBytes ?? 0) < 10 * ReadBudget.visitBytes)
        }
    }

    @Test("The order of a queue is forgotten when a snapshot replaces a wrong state")
    func queueAfterRepair() throws {
        let (right, wrong) = (try KeyValueMachine(in: directory, "right"), try KeyValueMachine(in: directory, "wrong"))
        try right.run(from: 1, [.put("owner", ""), .put("waiter", "")])
        try wrong.run(from: 1, [.delete("owner"), .put("waiter", "")])
        let oldest = KeyQuery(KeyRange(), limit: 1, order: .init(by: .created))
        let before = try wrong.makeReadView().read { try $0.read(oldest, maximumBytes: .max) }
        #expect(before.entries.map(\.created) == [2])
        try wrong.restore(from: right, through: 2)
        let after = try wrong.makeReadView().read { try $0.read(oldest, maximumBytes: .max) }
        #expect(after.entries.map(\.created) == [1])
    }
}
