import Raft
import TestSupport
import Testing

@testable import RaftKeyValue

@Suite("Reads of past revisions")
struct PastTests {
    let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory(isInMemory: true) }

    private func read(_ machine: KeyValueMachine, _ range: KeyRange = KeyRange(), at revision: UInt64) throws
        -> [KeyValue]
    {
        try machine.read(KeyQuery(range, revision: revision)).entries
    }

    @Test(
        "Every revision that is not compacted can be read, through snapshots, restarts and an index of any size",
        arguments: [(1, 1), (2, 7), (3, 40), (4, 4096)] as [(UInt64, Int)])
    func random(seed: UInt64, runCount: Int) throws {
        var name = "0"
        func open() throws -> KeyValueMachine { try KeyValueMachine(in: directory, name, indexRunCount: runCount) }
        var machine = try open()
        var source = CommandSource(seed: seed)
        var reference = ReferenceModel()
        var states: [UInt64: [KeyValue]] = [:]
        var next: UInt64 = 10
        for round in 1...80 {
            let commands = (0..<Int.random(in: 1...12, using: &source.random)).map { source.next(next + UInt64($0)) }
            try machine.run(from: next, commands)
            for command in commands {
                _ = reference.apply(command, at: next)
                states[next] = reference.sorted
                next += 1
            }
            let kept = (machine.compacted + 1)..<next
            for revision in [kept.lowerBound, .random(in: kept, using: &source.random), next - 1] {
                let expected = states[revision] ?? []
                #expect(try read(machine, at: revision) == expected, "seed \(seed), round \(round), \(revision)")
                let range = KeyRange(from: source.key(), upTo: source.key())
                #expect(
                    try read(machine, range, at: revision) == expected.filter { range.contains($0.key) },
                    "seed \(seed), round \(round), \(revision), \(range)")
                for range in [range, KeyRange()] {
                    let page = try machine.read(KeyQuery(range, revision: revision, limit: 1, includesCount: true))
                    #expect(
                        page.count == UInt64(expected.count { range.contains($0.key) }), "seed \(seed), round \(round)")
                }
            }
            if machine.compacted > 0 {
                #expect(throws: HistoryCompacted(revision: machine.compacted)) {
                    try read(machine, at: machine.compacted)
                }
            }
            switch Int.random(in: 0..<8, using: &source.random) {
            case 0:
                name = "\(round)"
                let follower = try open()
                try follower.restore(from: machine, through: next - 1)
                machine = follower
            case 1:
                try machine.close()
                machine = try open()
            default: break
            }
        }
    }

    @Test(
        "A query returns entries, their number and whether there are more, for a past revision as for the current one")
    func queries() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(
            from: 1, [.put("b", "9"), .put("a", "5"), .put("d", "1"), .put("c", "7"), .put("a", "6"), .put("a", "5")])
        func keys(_ change: (inout KeyQuery) -> Void) throws -> (String, KeyQueryResult) {
            var query = KeyQuery(KeyRange())
            change(&query)
            let result = try machine.read(query)
            return (result.entries.map { String(decoding: $0.key, as: UTF8.self) }.joined(), result)
        }
        let past = 6 as UInt64
        for revision in [nil, past] {
            if revision != nil {
                try machine.run(from: 7, [.delete("a"), .put("b", "0"), .put("e", "8"), .delete("d")])
            }
            func check(
                _ expected: String, hasMore: Bool = false, count: UInt64? = nil, _ change: (inout KeyQuery) -> Void
            )
                throws
            {
                let (found, result) = try keys {
                    $0.revision = revision
                    change(&$0)
                }
                #expect(found == expected && result.hasMore == hasMore && result.count == count)
                #expect(result.revision == 6 && result.current == (revision == nil ? 6 : 10))
            }
            try check("abcd") { _ in }
            try check("ab", hasMore: true) { $0.limit = 2 }
            try check("ab", hasMore: true, count: 4) { ($0.limit, $0.includesCount) = (2, true) }
            try check("", hasMore: true, count: 4) { ($0.limit, $0.includesCount) = (0, true) }
            try check("abcd", count: 4) { ($0.limit, $0.includesCount) = (4, true) }
            try check("dcba") { $0.order = .init(isDescending: true) }
            try check("d", hasMore: true) { ($0.limit, $0.order) = (1, .init(isDescending: true)) }
            try check("dacb") { $0.order = .init(by: .value) }
            try check("ac", hasMore: true) { ($0.limit, $0.order) = (2, .init(by: .revision, isDescending: true)) }
            try check("badc") { $0.order = .init(by: .created) }
            try check("bcda") { $0.order = .init(by: .version) }
            try check("cd", count: 4) { ($0.revisions, $0.includesCount) = (3...4, true) }
            try check("ab") { $0.created = 0...2 }
            let values = try keys { ($0.revision, $0.includesValues) = (revision, false) }.1.entries
            #expect(values.allSatisfy { $0.value.isEmpty } && values[0].version == 3)
        }
    }

    @Test("A revision of the future is refused, and the current one needs no history")
    func bounds() throws {
        let machine = try KeyValueMachine(in: directory)
        try machine.run(from: 1, [.put("a", "1"), .put("a", "2"), .compact(through: 2)])
        #expect(try read(machine, at: 3).map(\.value) == [[50]])
        #expect(throws: FutureRevision(revision: 4, current: 3)) { try read(machine, at: 4) }
        #expect(throws: HistoryCompacted(revision: 2)) { try read(machine, at: 2) }
    }

    @Test("A snapshot of an older version is accepted, and the revisions from then on can be read")
    func olderSnapshot() throws {
        var bytes = KeyValueRecord.header
        KeyValueRecord.append(compacted: 1, to: &bytes)
        let head = KeyHead(revision: 3, created: 1, version: 3, lease: 0)
        [UInt8(51)].withUnsafeBytes { KeyValueRecord.append(key: [97], head: head, $0, to: &bytes) }
        for (revision, value) in [(2, 50), (3, 51)] as [(UInt64, UInt8)] {
            var change: [UInt8] = []
            KeyChange.encode(
                ChangePosition(revision: revision, ordinal: 0), [97], ([value], 1, revision, 0), into: &change)
            KeyValueRecord.append(change: change[...], to: &bytes)
        }
        let last = LogID(term: 1, index: 3)
        let machine = try KeyValueMachine(in: directory)
        var contents = SnapshotContents(try StateSnapshot { [bytes] in try $0(bytes[...]) }.stored(through: last))
        try machine.restore(&contents, through: last)
        #expect(try machine.changes(after: ChangePosition(revision: 1)).changes.map(\.revision) == [2, 3])
        #expect(throws: HistoryCompacted(revision: 2)) { try read(machine, at: 2) }
        try machine.run(from: 4, [.put("a", "4")])
        #expect(try read(machine, at: 3).map(\.value) == [[51]])
    }
}
