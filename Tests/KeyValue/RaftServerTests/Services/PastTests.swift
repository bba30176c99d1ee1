import Raft
import RaftClient
import RaftServer
import RaftTransport
import TestSupport
import Testing

/// Tests reads of the past, long keys and chosen leases at a sole voter in this process, over real mTLS.
@Suite("The past, and nested transactions, at a node", .live, .serialized, .timeLimit(.minutes(20)))
struct PastTests {
    let lab: ServiceLab
    init() throws { lab = try ServiceLab() }

    @Test("A range is read in parts at one revision while its keys change, until that revision is compacted")
    func pages() async throws {
        try await lab.withService { _, client in
            for key in 1...5 as ClosedRange<UInt8> { _ = try await client.put([key], [1]) }
            let first = try await client.query(KeyQuery(KeyRange(), limit: 2, includesCount: true))
            #expect(first.entries.map(\.key) == [[1], [2]] && first.hasMore && first.count == 5)
            _ = try await client.delete(KeyRange(from: [2], upTo: [4]))
            _ = try await client.put([4], [2])
            _ = try await client.put([6], [2])
            let query = KeyQuery(KeyRange(from: [2, 0]), revision: first.revision)
            let rest = try await client.query(query)
            #expect(rest.entries.map(\.key) == [[3], [4], [5]] && rest.entries.allSatisfy { $0.value == [1] })
            #expect(rest.revision == first.revision && rest.current > first.revision)
            let old = try await client.get([3], at: first.revision)
            #expect(old?.value == [1])
            _ = try await client.compact(through: first.revision)
            let gone = await #expect(throws: RaftClientError.self) { _ = try await client.query(query) }
            #expect(gone?.code == .compacted)
            let future = await #expect(throws: RaftClientError.self) { _ = try await client.get([3], at: 1 << 40) }
            #expect(future?.code == .refused && future?.message.contains("in the future") == true)
            #expect(future?.reason == .futureRevision)
        }
    }

    @Test("A long key can be set, read, swapped, deleted and used in transactions like any other")
    func longKeys() async throws {
        try await lab.withService { _, client in
            let key = [UInt8](repeating: 7, count: 1000)
            let put = try await client.put(key, [1])
            #expect(put.previousRevision == nil)
            let swap = try await client.compareAndSwap(key, expecting: .value([1]), [2])
            #expect(swap.isSwapped && swap.previousRevision == put.revision)
            let failed = try await client.compareAndSwap(key, expecting: .absent, [3])
            #expect(!failed.isSwapped && failed.previousRevision == swap.revision)
            let found = try await client.get(key)
            #expect(found?.value == [2] && found?.version == 2)
            let result = try await client.txn(
                KeyValueTransaction(
                    if: [.present(key)], then: [.put(key: key, value: [4], returnsPrevious: true), .get([1])]))
            #expect(
                result.succeeded
                    && result.results == [.put(previous: found), .range(KeyValuePage(entries: [], hasMore: false))])
            let deleted = try await client.delete(key)
            #expect(deleted.previousRevision == result.revision)
            let again = try await client.delete(key)
            #expect(again.revision == nil)
        }
    }

    @Test("A lease can have an id of the client's choice, and tells how long it lasts and which keys it has")
    func leases() async throws {
        try await lab.withService { _, client in
            try await client.grantLease(4_000_000_000, for: .seconds(60))
            let taken = await #expect(throws: RaftClientError.self) {
                try await client.grantLease(4_000_000_000, for: .seconds(60))
            }
            #expect(taken?.code == .refused && taken?.reason == .leaseExists)
            _ = try await client.put([2], [1], lease: 4_000_000_000)
            _ = try await client.put([1], [1], lease: 4_000_000_000)
            let status = try await client.leaseStatus(4_000_000_000, includesKeys: true)
            #expect(status?.keys == [[1], [2]] && status?.milliseconds == 60_000)
            #expect((status?.leftMilliseconds).map { (1...60_000).contains($0) } == true)
            let none = try await client.leaseStatus(3)
            #expect(none == nil)
        }
    }

    @Test(
        "A watch gets previous states if it asks for them, from the history and live, and only the kinds that it wants")
    func watches() async throws {
        try await lab.withService { _, client in
            let first = try await client.put([1], [1])
            _ = try await client.put([1], [2])
            _ = try await client.delete([1])
            func next(_ count: Int, _ iterator: inout KeyWatch.Iterator) async throws -> [[UInt8]?] {
                var values: [[UInt8]?] = []
                while values.count < count, let event = try await iterator.next() {
                    if case .change(let change) = event { values.append(change.previous?.value) }
                }
                return values
            }
            var all = client.watch(KeyRange(), from: first.revision, WatchOptions(includesPrevious: true))
                .makeAsyncIterator()
            var deletes = client.watch(
                KeyRange(), from: first.revision, WatchOptions(includesPrevious: true, includesPuts: false)
            ).makeAsyncIterator()
            let past = try await next(3, &all)
            #expect(past == [nil, [1], [2]])
            let deleted = try await next(1, &deletes)
            #expect(deleted == [[2]])
            _ = try await client.put([1], [3])
            _ = try await client.put([1], [4])
            _ = try await client.delete([1])
            let live = try await next(3, &all)
            #expect(live == [nil, [3], [4]])
            let more = try await next(1, &deletes)
            #expect(more == [[4]])
        }
    }

    @Test("A nested transaction runs as one command, and its result has the revision that it shows")
    func nested() async throws {
        try await lab.withService { _, client in
            let lock = NestedTransaction(
                if: [.init(KeyRange(prefix: [1]), .created(0))],
                then: [
                    .transaction(NestedTransaction(then: [.put([1, 1], [9])])), .read(KeyQuery(KeyRange(prefix: [1]))),
                ],
                else: [.read(KeyQuery(KeyRange(prefix: [1]), includesCount: true))])
            let taken = try await client.txn(lock)
            #expect(taken.succeeded && taken.results[1].found?.entries.first?.revision == taken.revision)
            let refused = try await client.txn(lock)
            #expect(!refused.succeeded && refused.results[0].found?.count == 1)
            // This one is sent to the state machine in its plain form.
            let plain = try await client.txn(NestedTransaction(then: [.delete(KeyRange(key: [5]))]))
            #expect(plain.revision >= refused.revision && plain.results[0].deletedCount == 0)
        }
    }
}
