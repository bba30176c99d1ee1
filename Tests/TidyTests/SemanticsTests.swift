import Foundation
import Testing

@Suite("The article about the key-value service")
struct SemanticsTests {
    /// The test for each row of its comparison with etcd: a file below `Tests`, and a function in it.
    static let tests: [String: (file: String, function: String)] = [
        "revision": ("RaftKeyValueTests/KeyValueMachineTests.swift", "put"),
        "created and version of a key": ("RaftKeyValueTests/TransactionTests.swift", "versions"),
        "put": ("RaftKeyValueTests/KeyValueMachineTests.swift", "put"),
        "put with previous value": ("RaftServerTests/TransactionTests.swift", "done"),
        "delete": ("RaftKeyValueTests/KeyValueMachineTests.swift", "delete"),
        "delete of a range": ("RaftKeyValueTests/LargeChangeTests.swift", "manyKeys"),
        "range read": ("RaftKeyValueTests/KeyValueMachineTests.swift", "byteLimit"),
        "empty key": ("RaftKeyValueTests/KeyValueMachineTests.swift", "keyLimit"),
        "sort orders, filters by revision, keys only, count only": ("RaftKeyValueTests/PastTests.swift", "queries"),
        "longest key": ("RaftKeyValueTests/LongKeyTests.swift", "limit"),
        "put that keeps the value or the lease": ("RaftKeyValueTests/NestedTransactionTests.swift", "kept"),
        "keys as lines": ("RaftCommandTests/KeyLinesTests.swift", "foreign"),

        "transaction": ("RaftKeyValueTests/TransactionTests.swift", "oneRevision"),
        "comparison of an absent key": ("RaftKeyValueTests/TransactionTests.swift", "comparisons"),
        "comparison of a lease or a range": ("RaftKeyValueTests/NestedTransactionTests.swift", "ranges"),
        "nested transactions": ("RaftKeyValueTests/NestedTransactionTests.swift", "inner"),
        "read of a past revision in a transaction": ("RaftKeyValueTests/NestedTransactionTests.swift", "past"),
        "two changes of one key in one list": ("RaftKeyValueTests/TransactionTests.swift", "overlaps"),
        "a transaction that changes nothing": ("RaftKeyValueTests/TransactionTests.swift", "nothingChanged"),
        "a transaction that only reads": ("RaftKeyValueTests/TransactionTests.swift", "reading"),
        "size of a transaction": ("RaftServerTests/TransactionTests.swift", "refused"),
        "a result that is too large": ("RaftKeyValueTests/TransactionTests.swift", "tooLarge"),

        "lease": ("RaftKeyValueTests/LeaseTests.swift", "granted"),
        "time that is left, and the keys": ("RaftServerTests/PastTests.swift", "leases"),
        "end of a lease": ("RaftKeyValueTests/LeaseTests.swift", "revoked"),
        "put without a lease of a key that has one": ("RaftKeyValueTests/LeaseTests.swift", "detached"),
        "put with an unknown lease": ("RaftKeyValueTests/LeaseTests.swift", "unknown"),
        "leases after a change of leaders": ("RaftServerTests/LeaseExpirerTests.swift", "newLeader"),
        "earliest end of a lease": ("RaftServerTests/LeaseExpirerTests.swift", "ends"),

        "watch": ("RaftServerTests/WatchTests.swift", "told"),
        "watch from a compacted revision": ("RaftServerTests/WatchTests.swift", "past"),
        "several changes in one revision": ("RaftClientTests/KeyWatchTests.swift", "carriesOn"),
        "slow watcher": ("RaftServerTests/WatchTests.swift", "late"),
        "watch at a node without a leader": ("RaftClientTests/KeyWatchTests.swift", "carriesOn"),
        "previous value in an event": ("RaftServerTests/PastTests.swift", "watches"),
        "only puts, or only deletes": ("RaftServerTests/PastTests.swift", "watches"),
        "read at a past revision": ("RaftKeyValueTests/PastTests.swift", "random"),
        "compaction": ("RaftKeyValueTests/HistoryTests.swift", "compacted"),
        "what a compaction leaves": ("RaftKeyValueTests/PastTests.swift", "bounds"),
    ]

    @Test("Each row of its comparison with etcd has a test that exists")
    func rows() throws {
        let path = "docs/server/key-value.md"
        let text = try String(contentsOf: SourceFile.root.appending(path: path), encoding: .utf8)
        let comparison = text.components(separatedBy: "## Compared with etcd\n").last ?? ""
        let rows = comparison.split(separator: "\n").filter { $0.hasPrefix("| ") && !$0.hasPrefix("| operation |") }
        let operations = rows.map { $0.split(separator: "|")[0].trimmingCharacters(in: .whitespaces) }
        #expect(operations.count > 15)
        #expect(Set(operations) == Set(Self.tests.keys), "each operation needs one row in \(path) and one test here")
        for (operation, test) in Self.tests.sorted(by: { $0.key < $1.key }) {
            let file = try? String(
                contentsOf: SourceFile.root.appending(path: "Tests/\(test.file)"), encoding: .utf8)
            if file?.contains("func \(test.function)(") != true {
                breach(path, nil, "no test covers \"\(operation)\"", cure: "Name one here, or write it.")
            }
        }
    }
}
