import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient
@testable import RaftRouting

@Suite("The key-value client with sessions", .live, .timeLimit(.minutes(20)))
struct SessionTests {
    let cluster = FakeCluster()
    /// Where the numbers of a session begin if the random value is 0.5.
    static let offset: UInt64 = 1 << 51
    static let done = PutResult(revision: 7, previousRevision: nil).encoded()

    private func client(_ endpoints: [String] = ["a", "b"], timeout: Duration = .seconds(5)) -> KeyValueClient {
        var options = RaftClientOptions()
        options.timeout = timeout
        return KeyValueClient(
            CallRouter(endpoints: endpoints, connector: cluster, options: options, clock: cluster, random: { 0.5 }))
    }

    /// The session request of every put that arrived, and the number of registered sessions.
    private final class Seen: Sendable {
        let puts = Locked<[SessionRequest?]>([])
        let sessions = Locked<UInt64>(0)
        func register() -> [UInt8] {
            RegisterSessionResponse(
                session: SessionID(
                    sessions.withLock {
                        $0 += 1
                        return 10 * $0
                    })
            ).encoded()
        }
    }

    private func node(
        _ endpoint: String, _ seen: Seen, _ put: @escaping @Sendable (_ number: Int) throws(RPCStatus) -> [UInt8]
    ) {
        cluster.node(endpoint) { method, request, _ throws(RPCStatus) in
            switch method.id {
            case ClientMethods.registerSession.id: return seen.register()
            case ClientMethods.put.id:
                let session = try PutRequest(decoding: request).session
                let count = seen.puts.withLock { puts in
                    puts.append(session)
                    return puts.count
                }
                return try put(count)
            default: return SessionResponse().encoded()
            }
        }
    }

    @Test("A write that has crossed the first grant of a permission is made again with a new number")
    func crossesGrant() async throws {
        let seen = Seen()
        node("a", seen) { number throws(RPCStatus) in
            guard number > 1 else { throw RPCStatus(refusing: "repeat it", code: "noCaller") }
            return Self.done
        }
        #expect(try await client(["a"]).put([1], [1]).revision == 7)
        #expect(seen.puts.withLock { Set($0.map { $0?.sequence }).count } == 2)
    }

    private func request(_ session: UInt64, _ sequence: UInt64, _ lowest: UInt64) -> SessionRequest {
        SessionRequest(
            session: SessionID(session), sequence: Self.offset + sequence, lowestUnanswered: Self.offset + lowest)
    }

    private static let expired = RPCStatus(
        RaftError(.sessionExpired, "session 10 has expired", outcome: .unknown))

    @Test(
        "A write with an endless timeout succeeds",
        arguments: [Duration.seconds(Int64.max), Duration(attoseconds: .max)])
    func endlessTimeout(timeout: Duration) async throws {
        node("a", Seen()) { _ in Self.done }
        #expect(try await client(["a"]).put([1], [2], timeout: timeout).revision == 7)
        #expect(try await client(["a"], timeout: timeout).put([1], [2]).revision == 7)
        #expect(cluster.callTimeouts.allSatisfy { $0 <= timeout.bounded })
    }

    @Test("A write whose answer was lost is repeated elsewhere with the same number and answered once")
    func lostWrite() async throws {
        let seen = Seen()
        node("a", seen) { [cluster] number throws(RPCStatus) in
            cluster.unreachable("a")
            cluster.disconnect("a")
            throw RPCStatus(.unavailable, "connection reset")
        }
        node("b", seen) { _ in Self.done }
        let client = client()
        #expect(try await client.put([1], [2]).revision == 7)
        #expect(try await client.put([1], [2]).revision == 7)
        #expect(seen.puts.withLock { $0 } == [request(10, 1, 1), request(10, 1, 1), request(10, 2, 2)])
        #expect(seen.sessions.withLock { $0 } == 1)
    }

    @Test("Without sessions no session data is sent")
    func without() async throws {
        let seen = Seen()
        node("a", seen) { _ in Self.done }
        _ = try await cluster.client(["a"]).put([1], [2])
        #expect(seen.puts.withLock { $0 } == [nil] && seen.sessions.withLock { $0 } == 0)
    }

    @Test("A write that is never answered has an unknown outcome at its deadline")
    func neverAnswered() async {
        let seen = Seen()
        for name in ["a", "b"] { node(name, seen) { _ throws(RPCStatus) in throw RPCStatus(.unavailable, "reset") } }
        let client = client(timeout: .milliseconds(500))
        let error = await #expect(throws: RaftClientError.self) { try await client.put([1], [2]) }
        #expect(error?.code == .outcomeUnknown)
        let puts = seen.puts.withLock { $0 }
        #expect(puts.count > 2 && Set(puts) == [request(10, 1, 1)])
    }

    @Test("A write that no leader accepted has not happened, however often it was tried")
    func neverTaken() async {
        let seen = Seen()
        for name in ["a", "b"] { node(name, seen) { _ throws(RPCStatus) in throw .notLeader() } }
        let client = client(timeout: .milliseconds(500))
        let error = await #expect(throws: RaftClientError.self) { try await client.put([1], [2]) }
        #expect(error?.code == .unavailable && error?.outcome == .nothingHappened)
    }

    @Test("A write for which no session can be registered says why")
    func unregistered() async {
        for name in ["a", "b"] { cluster.node(name) { _, _, _ throws(RPCStatus) in throw .notLeader() } }
        let client = client(timeout: .milliseconds(500))
        let error = await #expect(throws: RaftClientError.self) { try await client.put([1], [2]) }
        #expect(error?.code == .unavailable && error?.outcome == .nothingHappened)
        #expect(error?.message.hasPrefix("no node served the call within") == true, "\(error?.message ?? "")")
    }

    @Test("A session that expired before the first attempt is replaced without an error")
    func expiredAtFirst() async throws {
        let seen = Seen()
        node("a", seen) { number throws(RPCStatus) in
            if number == 1 { throw Self.expired }
            return Self.done
        }
        #expect(try await client(["a"]).put([1], [2]).revision == 7)
        #expect(seen.puts.withLock { $0 } == [request(10, 1, 1), request(20, 1, 1)])
    }

    @Test("If the session expires after an attempt that may have been applied, the outcome is unknown")
    func expiredLater() async throws {
        let seen = Seen()
        node("a", seen) { number throws(RPCStatus) in
            if number == 1 { throw RPCStatus(.unavailable, "connection reset") }
            if number == 2 { throw Self.expired }
            return Self.done
        }
        let client = client(["a"])
        let error = await #expect(throws: RaftClientError.self) { try await client.put([1], [2]) }
        #expect(error?.code == .outcomeUnknown)
        // The next call opens a new session.
        _ = try await client.put([1], [2])
        #expect(seen.puts.withLock { $0 }.last == request(20, 1, 1))
    }

    @Test("A write whose reply was dropped has an unknown outcome and is not repeated")
    func dropped() async {
        let seen = Seen()
        node("a", seen) { _ throws(RPCStatus) in
            throw RPCStatus(RaftError(.replyDropped, "applied before", outcome: .unknown))
        }
        let error = await #expect(throws: RaftClientError.self) { try await client(["a"]).put([1], [2]) }
        #expect(error?.code == .outcomeUnknown)
        #expect(seen.puts.withLock { $0.count } == 1)
    }

    @Test("Concurrent calls share one registration, and each gets its own number")
    func together() async throws {
        let seen = Seen()
        node("a", seen) { _ in Self.done }
        let client = client(["a"])
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<40 { group.addTask { _ = try await client.put([1], [2]) } }
            try await group.waitForAll()
        }
        #expect(seen.sessions.withLock { $0 } == 1)
        #expect(Set(seen.puts.withLock { $0 }.compactMap { $0?.sequence }) == Set((1...40).map { Self.offset + $0 }))
    }

    @Test("A write that waits for another call's registration ends at its own deadline without being sent")
    func ownDeadlineWhileRegistering() async throws {
        let seen = Seen()
        node("a", seen) { _ in Self.done }
        cluster.stall(ClientMethods.registerSession.name)
        let client = client(["a"], timeout: .seconds(60))
        async let long = client.put([1], [2])
        try await until { cluster.stalledCount == 1 && cluster.waitingOut == 1 }
        async let short: RaftClientError? = {
            do throws(RaftClientError) {
                _ = try await client.put([1], [2], timeout: .milliseconds(100))
                return nil
            } catch {
                return error
            }
        }()
        try await until { cluster.waitingOut == 2 }
        cluster.pass(.milliseconds(150))
        let refused = await short
        #expect(refused?.code == .unavailable && refused?.outcome == .nothingHappened)
        cluster.endStall(ClientMethods.registerSession.name)
        _ = try await long
        #expect(seen.sessions.withLock { $0 } == 1)
        #expect(seen.puts.withLock { $0.count } == 1)
    }

    @Test("Calls above the limit of one session are spread over several sessions")
    func spread() async throws {
        let sessions = ClientSessions(maximumOpen: 2) { 0.5 }
        let next = Locked<UInt64>(0)
        var requests: [SessionRequest] = []
        for _ in 0..<5 {
            requests.append(
                try await sessions.next(until: .seconds(5), on: cluster) {
                    .success(
                        SessionID(
                            next.withLock {
                                $0 += 1
                                return $0
                            }))
                })
        }
        #expect(requests.map(\.session.rawValue) == [1, 1, 2, 2, 3])
        sessions.answered(requests[0])
        let another = try await sessions.next(until: .seconds(5), on: cluster) {
            .failure(RaftClientError(.unavailable, "no more"))
        }
        #expect(another == request(1, 3, 2))
        sessions.forget(SessionID(1))
        #expect(sessions.all.map(\.id.rawValue) == [2, 3])
    }

    @Test("Later calls do not fill the session of a slow one, and use it again when that has ended")
    func slowCall() async throws {
        let sessions = ClientSessions(maximumOpen: 2) { 0.5 }
        let slow = try await sessions.next(until: .seconds(5), on: cluster) { .success(SessionID(1)) }
        let counts = (0..<5).map { _ in
            let later = sessions.next(upTo: 1)
            sessions.answered(later)
            return later.count
        }
        #expect(counts == [1, 1, 1, 0, 0])
        sessions.answered(slow)
        #expect(sessions.next(upTo: 3).count == 2)
    }

    @Test("If a client gets the id of its own session again, the old calls do not acknowledge the new ones")
    func sameIDAgain() async throws {
        let draws = Locked([0.25, 0.5])
        let sessions = ClientSessions(maximumOpen: 1) { draws.withLock { $0.removeFirst() } }
        let old = try await sessions.next(until: .seconds(5), on: cluster) { .success(SessionID(3)) }
        let new = try await sessions.next(until: .seconds(5), on: cluster) { .success(SessionID(3)) }
        sessions.answered(old)
        #expect(sessions.all.map(\.lowestUnanswered) == [new.sequence])
        sessions.answered(new)
        #expect(sessions.all.map(\.openCount) == [0])
    }

    @Test("Closing the client closes its sessions, and keep-alives acknowledge the received replies")
    func keepAndClose() async throws {
        let seen = Seen()
        node("a", seen) { _ in Self.done }
        let client = client(["a"])
        _ = try await client.put([1], [2])
        try await client.keepSessionsAlive()
        await client.close()
        #expect(cluster.asked.count == 4)
        #expect(client.router.sessions?.all.isEmpty == true)
    }

    @Test("Session messages survive encoding and decoding")
    func messages() throws {
        let session = request(.max, 5, 2)
        let put = PutRequest(key: [1], value: [2], session: session)
        #expect(try PutRequest(decoding: put.encoded()) == put)
        let delete = DeleteRequest(key: [1], session: session)
        #expect(try DeleteRequest(decoding: delete.encoded()) == delete)
        for expectation in [.absent, .value([3]), .revision(4)] as [KeyExpectation] {
            let swap = CompareAndSwapRequest(key: [1], expectation: expectation, value: [2], session: session)
            #expect(try CompareAndSwapRequest(decoding: swap.encoded()) == swap)
        }
        let keep = KeepSessionRequest(session: SessionID(3), lowestUnanswered: 9)
        #expect(try KeepSessionRequest(decoding: keep.encoded()) == keep)
        let close = CloseSessionRequest(session: SessionID(3))
        #expect(try CloseSessionRequest(decoding: close.encoded()) == close)
        let summary = SessionSummary(
            id: SessionID(3), lastActive: 9, lowestUnanswered: 4, replyCount: 2, replyBytes: 34)
        let list = SessionList(
            sessions: [summary], applied: 12, repeatedCount: 1, refusedCount: 2, expiredCount: 3)
        #expect(try SessionList(decoding: list.encoded()) == list)
    }
}
