import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient

@Suite("A range of several pages", .live, .timeLimit(.minutes(20)))
struct KeyPagesTests {
    let cluster = FakeCluster()
    let requests = Locked<[QueryRequest]>([])

    /// Serves the keys 1 to 3, one in each page. The revision rises with each call, and is the value of every key.
    private func serve(isCompacted: @escaping @Sendable (UInt64) -> Bool = { _ in false }) -> KeyValueClient {
        cluster.node("a") { [requests] _, bytes, _ throws(RPCStatus) in
            let request = try QueryRequest(decoding: bytes)
            let current = requests.withLock { requests in
                requests.append(request)
                return UInt64(requests.count)
            }
            let revision = request.query.revision ?? current
            if revision < current, isCompacted(revision) { throw RPCStatus(compacted: revision, "compacted") }
            let keys = ([[1], [2], [3]] as [[UInt8]]).filter { request.query.range.contains($0) }
            let entries = keys.prefix(1).map { KeyValue(key: $0, value: [UInt8(revision)], revision: revision) }
            return KeyQueryResult(entries: entries, hasMore: keys.count > 1, revision: revision).encoded()
        }
        return cluster.client(["a"])
    }

    @Test("All pages are read at the revision of the first, by a node that has it")
    func oneRevision() async throws {
        let page = try await serve().range(from: [], .local)
        #expect(page.entries.map(\.value) == [[1], [1], [1]] && !page.hasMore)
        let expected: [Consistency] = [.local, .atLeast(revision: 1), .atLeast(revision: 1)]
        #expect(requests.withLock { $0.map(\.consistency) } == expected)
    }

    @Test("A limit counts all pages", arguments: [2, 3])
    func limit(count: Int) async throws {
        let page = try await serve().range(limit: count)
        #expect(page.entries.count == count && page.hasMore == (count < 3))
    }

    @Test("After a compaction the range is read again from its start, unless its revision was given")
    func compaction() async throws {
        let client = serve { $0 == 1 }
        #expect(try await client.range().entries.map(\.value) == [[3], [3], [3]])
        let error = await #expect(throws: RaftClientError.self) {
            try await client.allPages(of: KeyQuery(KeyRange(), revision: 1), .linearizable)
        }
        #expect(error?.code == .compacted && requests.withLock { $0.count } == 6)
    }

    @Test("A range whose revision is always compacted fails, and names the remedy")
    func endlessCompaction() async throws {
        let client = serve { _ in true }
        let error = await #expect(throws: RaftClientError.self) { try await client.range() }
        #expect(error?.code == .compacted && error?.message.contains("--history-revisions") == true)
    }
}
