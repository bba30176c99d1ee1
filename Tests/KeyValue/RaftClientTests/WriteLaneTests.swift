import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient
@testable import RaftRouting

/// A node whose first attempts the test answers, and whose thread the test runs. A repeated put gets its key as its revision.
/// Time stands still.
private final class ManualNode: Connector, Channel, DirectChannel, ClientClock {
    struct Attempt {
        let method: Method
        let request: [UInt8]
        let timeout: Duration
        let endsInDoubt: Bool
        let answer: @Sendable (Result<[UInt8], RPCStatus>) -> Void
    }
    let attempts = Locked<[Attempt]>([])
    let alone = Locked<[PutRequest]>([])
    private let work = Locked<[@Sendable () -> Void]>([])

    var now: Duration { .zero }
    func pause(_ duration: Duration) async throws { try Task.checkCancellation() }
    func waitOut(_ duration: Duration) async throws { try await Task.sleep(for: .seconds(1000)) }

    var isOpen: Bool { true }
    var isInDoubt: Bool { false }
    var direct: (any DirectChannel)? { self }
    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) -> any Channel { self }
    func close() {}
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        preconditionFailure("a write is no stream")
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) throws(RPCStatus) -> [UInt8] {
        if method == ClientMethods.registerSession { return RegisterSessionResponse(session: SessionID(1)).encoded() }
        let put = try PutRequest(decoding: request)
        alone.withLock { $0.append(put) }
        return done(UInt64(put.key[0]))
    }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        let attempt = Attempt(
            method: method, request: request, timeout: timeout, endsInDoubt: endsInDoubt, answer: completion)
        attempts.withLock { $0.append(attempt) }
    }

    func inNextTurn(_ next: @escaping @Sendable () -> Void) { work.withLock { $0.append(next) } }

    var hasWork: Bool { work.withLock { !$0.isEmpty } }

    /// Returns the attempts since the last turn.
    func turn() -> [Attempt] {
        for next in work.withLock({ exchange(&$0, with: []) }) { next() }
        return attempts.withLock { exchange(&$0, with: []) }
    }
}

private func done(_ revision: UInt64) -> [UInt8] { PutResult(revision: revision, previousRevision: nil).encoded() }

@Suite("Concurrent writes of keys in batches", .timeLimit(.minutes(20)))
struct WriteLaneTests {
    private let node = ManualNode()
    /// The revision of each key's put, or the code of its error.
    private let results = Locked<[UInt8: String]>([:])

    private func client(usesSessions: Bool = false) async throws -> KeyValueClient {
        var options = RaftClientOptions()
        options.usesSessions = usesSessions
        let router = CallRouter(endpoints: ["a", "b"], connector: node, options: options, clock: node, random: { 0 })
        let client = KeyValueClient(router)
        while router.directory.withLock({ $0.leader == nil }) { _ = try await client.put([9], [0]) }
        node.alone.withLock { $0 = [] }
        return client
    }

    private func put(_ key: UInt8, _ client: KeyValueClient) {
        client.put([key], [0]) { result in
            let text =
                switch result {
                case .success(let put): "\(put.revision)"
                case .failure(let error): "\(error.code)"
                }
            results.withLock { $0[key] = text }
        }
    }

    private func busyLane(of client: KeyValueClient) throws -> Lane {
        let lane = try #require(client.router.lane(forWrites: ClientMethods.put))
        while lane.beginBypass(byteCount: 1) {}
        return lane
    }

    /// Puts the keys 1 to 3.
    private func batch(of client: KeyValueClient) async throws -> ManualNode.Attempt {
        let lane = try busyLane(of: client)
        for key in 1...3 {
            put(UInt8(key), client)
            try await eventually("it waits") { node.hasWork && lane.rules.withLock { $0.waitingCount == key } }
        }
        return try #require(node.turn().first)
    }

    private func ends() async throws -> [String] {
        try await eventually("all have ended") { results.withLock { $0.count == 3 } }
        return results.withLock { $0.sorted { $0.key < $1.key }.map(\.value) }
    }

    @Test("The first writes go alone, the others together, and the next calls of a batch stay together")
    func gathering() async throws {
        let client = try await client()
        for key in 1...4 { put(UInt8(key), client) }
        for key in 5...9 { client.put([UInt8(key)], [0]) { _ in put(UInt8(key), client) } }
        let first = node.turn()
        try #require(first.map(\.method) == Array(repeating: ClientMethods.put, count: 4) + [ClientMethods.writeBatch])
        for single in first.dropLast() { single.answer(.success(done(1))) }
        let response = BatchResponse(results: Array(repeating: .success(done(1)), count: 5)).encoded()
        first[4].answer(.success(response))
        let second = node.turn()
        try #require(second.map(\.request) == [first[4].request])
        second[0].answer(.success(response))
        put(1, client)
        #expect(!node.hasWork && node.turn().map(\.method) == [ClientMethods.put])
    }

    @Test("Each write has its own result, and only one that had no effect is repeated", arguments: [false, true])
    func ownResults(usesSessions: Bool) async throws {
        let attempt = try await batch(of: client(usesSessions: usesSessions))
        let response = BatchResponse(results: [
            .success(done(7)), .failure(RPCStatus(refusing: "too large")), .failure(.notLeader()),
        ])
        attempt.answer(.success(response.encoded()))
        #expect(try await ends() == ["7", "refused", "3"])
        #expect(node.alone.withLock { $0.map(\.key) } == [[3]])
    }

    @Test(
        "Without sessions, a batch waits for its whole timeout, and its writes are never sent twice",
        arguments: [
            .failure(RPCStatus(.unavailable, "the connection is closed")), .success([0xFF]),
            .failure(RPCStatus(.unknown, "there is no memory for the result")),
            .success(BatchResponse(results: [.failure(.notLeader())]).encoded()),
            .success(BatchResponse(results: Array(repeating: .success([0xFF]), count: 3)).encoded()),
        ] as [Result<[UInt8], RPCStatus>])
    func lost(answer: Result<[UInt8], RPCStatus>) async throws {
        let attempt = try await batch(of: client())
        #expect(attempt.timeout == .seconds(10) && !attempt.endsInDoubt)
        attempt.answer(answer)
        #expect(try await ends() == Array(repeating: "outcomeUnknown", count: 3))
        #expect(node.alone.withLock { $0.isEmpty } && node.turn().isEmpty)
    }

    @Test("With sessions, the writes of a lost batch are repeated with their numbers")
    func repeated() async throws {
        let attempt = try await batch(of: client(usesSessions: true))
        #expect(attempt.timeout == .seconds(2) && attempt.endsInDoubt)
        let sent = try WriteBatchRequest(decoding: attempt.request).requests.map { try PutRequest(decoding: Array($0)) }
        attempt.answer(.failure(RPCStatus(.unavailable, "the connection is closed")))
        #expect(try await ends() == ["1", "2", "3"])
        let numbers = Set(sent.compactMap(\.session))
        #expect(numbers.count == 3 && Set(node.alone.withLock { $0.compactMap(\.session) }) == numbers)
    }

    @Test("The writes of a batch that exceeds the identity's quota are sent alone, once each")
    func overQuota() async throws {
        try await batch(of: client()).answer(.failure(RPCStatus(.resourceExhausted, "2 calls are in progress")))
        #expect(try await ends() == ["1", "2", "3"])
        #expect(node.alone.withLock { $0.count } == 3)
    }

    @Test("A write that is cancelled while it waits is not sent")
    func cancellation() async throws {
        let client = try await client()
        _ = try busyLane(of: client)
        let task = Task { try await client.put([1], [0]) }
        try await eventually("it waits") { node.hasWork }
        task.cancel()
        let error = await #expect(throws: RaftClientError.self) { try await task.value }
        #expect(error?.code == .cancelled && node.turn().isEmpty)
    }

    @Test("A write that is cancelled after it has left has an unknown outcome, and is not repeated")
    func lateCancellation() async throws {
        let client = try await client()
        _ = try busyLane(of: client)
        let task = Task { try await client.put([1], [0]) }
        try await eventually("it waits") { node.hasWork }
        let attempt = try #require(node.turn().first)
        task.cancel()
        let error = await #expect(throws: RaftClientError.self) { try await task.value }
        attempt.answer(.failure(.notLeader()))
        #expect(error?.code == .outcomeUnknown && node.turn().isEmpty && node.alone.withLock { $0.isEmpty })
    }
}
