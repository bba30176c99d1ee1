import Raft
import Testing

@testable import RaftKeyValue

@Suite("The encoding of transactions")
struct TransactionCodingTests {
    static let transactions: [KeyValueTransaction] = [
        KeyValueTransaction(),
        KeyValueTransaction(
            if: [
                .absent([1]), .present([]), .init(key: [2], property: .value([]), relation: .less),
                .init(key: [3], property: .revision(.max), relation: .greater),
                .init(key: [4], property: .version(3), relation: .notEqual),
            ],
            then: [
                .put(key: [1], value: [2, 3], returnsPrevious: true), .put(key: [], value: []),
                .put(key: [4], value: [5], lease: .max),
                .delete(KeyRange(), returnsPrevious: true), .delete([7]),
            ],
            else: [.get([1]), .range(KeyRange(from: [1], upTo: []), limit: .max), .range(KeyRange(prefix: [255]))]),
        KeyValueTransaction(nested),
    ]

    private static let nested = NestedTransaction(
        if: [
            .init(KeyRange(prefix: [1]), .lease(7), .notEqual), .init(KeyRange(key: [2]), .value([3]), .less),
            .init(KeyRange(), .revision(4)), .init(KeyRange(), .created(5)), .init(KeyRange(), .version(6)),
        ],
        then: [
            .put([1], nil, keepsLease: true, returnsPrevious: true), .put([2], [3], lease: 9),
            .grant(lease: 9, milliseconds: 5000),
            .transaction(
                NestedTransaction(then: [.transaction(NestedTransaction(else: [.delete(KeyRange(key: [5]))]))])),
        ],
        else: queries.map { .read($0) })

    static let queries: [KeyQuery] = {
        var filtered = KeyQuery(
            KeyRange(from: [1]), revision: 5, limit: 0, order: .init(by: .created, isDescending: true),
            includesValues: false, includesCount: true)
        filtered.revisions = 1...9
        filtered.created = 7...7
        return [KeyQuery(KeyRange()), filtered, KeyQuery(KeyRange(key: [1]), order: .init(isDescending: true))]
    }()

    static let results: [TransactionResult] = [
        TransactionResult(succeeded: false, revision: nil, results: []),
        TransactionResult(
            succeeded: true, revision: .max,
            results: [
                .put(previous: nil), .put(previous: KeyValue(key: [1], value: [], revision: 2)),
                .deleted(count: .max, previous: []),
                .deleted(
                    count: 2, previous: [KeyValue(key: [1], value: [9], revision: 5, created: 3, version: 2, lease: 4)]),
                .range(KeyValuePage(entries: [], hasMore: true)),
                .range(KeyValuePage(entries: [KeyValue(key: [], value: [1], revision: 1)], hasMore: false)),
            ]),
        TransactionResult(
            NestedTransactionResult(
                succeeded: true, revision: 9,
                results: [
                    .init(previous: [KeyValue(key: [1], value: [2], revision: 3)], deletedCount: 1),
                    .init(found: queryResult),
                    .init(transaction: NestedTransactionResult(succeeded: false, revision: 9, results: [.init()])),
                ])),
    ]

    private static let queryResult = KeyQueryResult(
        entries: [KeyValue(key: [1], value: [], revision: 3)], hasMore: true, count: 17, revision: 5, current: 9)

    @Test("Transactions and their results survive encoding and decoding")
    func roundTrip() throws {
        for transaction in Self.transactions {
            var bytes: [UInt8] = []
            KeyValueCommand.transaction(transaction).encode(into: &bytes)
            #expect(try KeyValueCommand(decoding: bytes[...]) == .transaction(transaction))
        }
        for result in Self.results {
            var bytes: [UInt8] = []
            KeyValueOutput.transaction(result).encode(into: &bytes)
            #expect(try KeyValueOutput(decoding: bytes[...]) == .transaction(result))
        }
    }

    @Test("The encoding of a transaction never changes, because existing logs contain it")
    func goldenBytes() {
        var bytes: [UInt8] = []
        KeyValueCommand.transaction(
            KeyValueTransaction(
                if: [.absent([97])], then: [.put(key: [97], value: [49])],
                else: [.range(KeyRange(from: [97]), limit: 2)])
        ).encode(into: &bytes)
        let comparison: [UInt8] = [1, 0, 0, 0, 97, 1, 3, 0, 0, 0, 0, 0, 0, 0, 0]
        let put: [UInt8] = [1, 0, 1, 0, 0, 0, 97, 1, 0, 0, 0, 49]
        let range: [UInt8] = [3, 2, 0, 0, 0, 1, 0, 0, 0, 97, 0]
        let one: [UInt8] = [1, 0, 0, 0]
        let packed = [1] + one + comparison + one + put + one + range
        #expect(bytes == [0x08, 4, 0x3A, UInt8(packed.count)] + packed)
        bytes = []
        TransactionResult(
            succeeded: true, revision: 5, results: [.put(previous: KeyValue(key: [97], value: [49], revision: 3))]
        ).encode(into: &bytes)
        let numbers: [UInt8] =
            [3, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0] + [UInt8](repeating: 0, count: 8)
        #expect(
            bytes == [2, 1, 5, 0, 0, 0, 0, 0, 0, 0] + one + [1] + one + [1, 0, 0, 0, 97, 1, 0, 0, 0, 49] + numbers)
    }

    @Test("Truncated or changed bytes are decoded or refused, never trap, and reserve no memory for a false count")
    func hostileBytes() {
        func encoded(_ encode: (inout [UInt8]) -> Void) -> [UInt8] {
            var bytes: [UInt8] = []
            encode(&bytes)
            return bytes
        }
        let transactions = Self.transactions.map { transaction in encoded { transaction.encode(into: &$0) } }
        let results = Self.results.map { result in encoded { result.encode(into: &$0) } }
        for good in transactions {
            for count in 0..<good.count {
                #expect(throws: RaftError.self) { try KeyValueTransaction(decoding: good[..<count]) }
            }
        }
        for good in results {
            for count in 0..<good.count {
                #expect(throws: RaftError.self) { try TransactionResult(decoding: good[..<count]) }
            }
        }
        for good in transactions + results {
            for position in good.indices {
                for value in [0, 1, 2, 3, 0x7F, 0xFF] as [UInt8] {
                    var bad = good
                    bad[position] = value
                    if let read = try? KeyValueTransaction(decoding: bad[...]) {
                        #expect(encoded { read.encode(into: &$0) } == bad)
                    }
                    _ = try? TransactionResult(decoding: bad[...])
                }
            }
        }
    }

    @Test("A query has one encoding, and truncated or changed bytes are refused or are another query")
    func queries() throws {
        for query in Self.queries {
            var good: [UInt8] = []
            query.encode(into: &good)
            #expect(try KeyQuery(decoding: good[...]) == query)
            for count in 0..<good.count { #expect(throws: RaftError.self) { try KeyQuery(decoding: good[..<count]) } }
            for position in good.indices {
                for value in [0, 1, 4, 8, 0x7F, 0xFF] as [UInt8] {
                    var bad = good
                    bad[position] = value
                    guard let read = try? KeyQuery(decoding: bad[...]) else { continue }
                    var again: [UInt8] = []
                    read.encode(into: &again)
                    #expect(again == bad)
                }
            }
        }
    }

    @Test("Transactions within transactions have a limited depth")
    func tooDeep() throws {
        var nested = NestedTransaction()
        for _ in 1..<NestedTransaction.maximumDepth { nested = NestedTransaction(then: [.transaction(nested)]) }
        for (transaction, isAllowed) in [(nested, true), (NestedTransaction(else: [.transaction(nested)]), false)] {
            let command = KeyValueCommand.transaction(KeyValueTransaction(transaction))
            #expect(command.isCertainlyDecodable == isAllowed)
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            #expect(((try? KeyValueCommand(decoding: bytes[...])) == command) == isAllowed)
        }
    }

    @Test("A list with too many operations is refused")
    func tooLong() throws {
        var transaction = KeyValueTransaction(
            then: Array(repeating: .get([1]), count: KeyValueTransaction.maximumCount))
        var bytes: [UInt8] = []
        transaction.encode(into: &bytes)
        #expect(try KeyValueTransaction(decoding: bytes[...]) == transaction)
        transaction.then.append(.get([1]))
        bytes = []
        transaction.encode(into: &bytes)
        #expect(throws: RaftError.self) { try KeyValueTransaction(decoding: bytes[...]) }
    }
}
