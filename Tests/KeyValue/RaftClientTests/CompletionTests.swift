import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient

@Suite("Calls with completion handlers", .live, .timeLimit(.minutes(20)))
struct CompletionTests {
    let cluster = FakeCluster()

    private func put(_ client: KeyValueClient, timeout: Duration? = nil) async -> Result<PutResult, RaftClientError> {
        await withCheckedContinuation { done in
            client.put([1], [2], timeout: timeout) { done.resume(returning: $0) }
        }
    }

    @Test("A client without endpoints refuses its calls")
    func noEndpoints() async {
        let client = cluster.client([], spreadsReads: true)
        let result = await put(client)
        let write = #expect(throws: RaftClientError.self) { try result.get() }
        #expect(write?.code == .refused)
        let read = await #expect(throws: RaftClientError.self) { try await client.get([1]) }
        #expect(read?.code == .refused)
    }

    @Test("They find the leader and call it directly from then on")
    func leader() async throws {
        cluster.node("a") { _, _, _ throws(RPCStatus) in throw .notLeader(3, at: "c") }
        cluster.node("c") { _, _, _ in KeyValueClientTests.done }
        let client = cluster.client()
        for _ in 0..<3 { #expect(try await put(client).get().revision == 7) }
        #expect(cluster.asked == ["a", "c", "c", "c"])
        #expect(cluster.connected == ["a", "c"])
    }

    @Test("After a refusal the call continues like an async one, without asking the same node again first")
    func goesOn() async throws {
        cluster.node("a") { _, _, call throws(RPCStatus) in
            guard call == 1 else { throw .notLeader(2, at: "b") }
            return KeyValueClientTests.done
        }
        cluster.node("b") { _, _, _ in KeyValueClientTests.done }
        let client = cluster.client()
        for _ in 0..<3 { _ = try await put(client).get() }
        #expect(cluster.asked == ["a", "a", "b", "b"])
    }

    @Test("A write without an answer is not repeated, but a read is")
    func lost() async throws {
        let isLost = Locked(false)
        cluster.node("a") { method, _, _ throws(RPCStatus) in
            if isLost.withLock({ $0 }) { throw RPCStatus(.unavailable, "connection reset") }
            return method == ClientMethods.put ? KeyValueClientTests.done : GetResponse(found: nil).encoded()
        }
        cluster.node("b") { _, _, _ in GetResponse(found: KeyValue(key: [1], value: [5], revision: 3)).encoded() }
        let client = cluster.client()
        _ = try await put(client).get()
        isLost.withLock { $0 = true }
        guard case .failure(let error) = await put(client) else { throw RaftClientError(.refused, "it was done") }
        #expect(error.code == .outcomeUnknown && error.outcome == .unknown)
        isLost.withLock { $0 = false }
        _ = try await put(client).get()
        isLost.withLock { $0 = true }
        let found = await withCheckedContinuation { done in client.get([1]) { done.resume(returning: $0) } }
        #expect(try found.get()?.value == [5])
        #expect(cluster.asked == ["a", "a", "a", "a", "b"])
    }

    @Test("A closed connection is reopened, and a timeout of zero is refused")
    func closed() async throws {
        cluster.node("a") { _, _, _ in KeyValueClientTests.done }
        let client = cluster.client(["a"])
        _ = try await put(client).get()
        cluster.disconnect()
        _ = try await put(client).get()
        #expect(cluster.connected == ["a", "a"])
        guard case .failure(let error) = await put(client, timeout: .zero) else {
            throw RaftClientError(.refused, "it was done")
        }
        #expect(error.code == .unavailable)
        #expect(cluster.asked.count == 2)
    }

    @Test("A compare-and-swap reports whether it changed the key")
    func swap() async throws {
        cluster.node("a") { _, _, _ in SwapResult(revision: nil, previousRevision: 4).encoded() }
        let client = cluster.client(["a"])
        for _ in 0..<2 {
            let result = await withCheckedContinuation { done in
                client.compareAndSwap([1], expecting: .absent, [2]) { done.resume(returning: $0) }
            }
            #expect(try result.get() == SwapResult(revision: nil, previousRevision: 4))
        }
    }
}
