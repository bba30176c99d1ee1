import Raft
import RaftClient
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftServer

extension EtcdLab {
    @discardableResult
    func call(_ method: RaftTransport.Method, _ request: [UInt8], by user: String) async throws -> [UInt8] {
        let service = DirectService(front.table, principal: try Principal(cluster: "c", role: .client, name: user))
        return try await answer { service.call(method, request, timeout: .seconds(60), answer: $0) }
    }

    func registerSession(of user: String) async throws -> SessionID {
        let request = RegisterSessionRequest(forwards: true).encoded()
        return try RegisterSessionResponse(decoding: await call(ClientMethods.registerSession, request, by: user))
            .session
    }

    @discardableResult
    fileprivate func put(
        _ key: String, count: Int = 1, by user: String, in session: SessionID? = nil, number: UInt64 = 1
    ) async throws -> [UInt8] {
        let request = PutRequest(
            key: Array(key.utf8), value: Array(repeating: 1, count: count),
            session: session.map { SessionRequest(session: $0, sequence: number, lowestUnanswered: 1) }, forwards: true)
        return try await call(ClientMethods.put, request.encoded(), by: user)
    }
}

@Suite("Tenants of one cluster", .live, .timeLimit(.minutes(20)))
struct TenantTests {
    private let key = Array("a/key".utf8)

    /// The labs make the calls of etcd's protocol as user a.
    private func tenants(limits: UserAmounts) async throws -> [EtcdLab] {
        let labs = try await EtcdLab.pair()
        try await labs[1].change(
            .setPrefix(user: "a", Array("a/".utf8), .readWrite), .setPrefix(user: "b", Array("b/".utf8), .readWrite),
            .setLimits(user: "a", limits), .enforce(true))
        return labs
    }

    /// Expects an error with these words, and no new entry in the log.
    private func expectRefusal(
        _ words: String, _ labs: [EtcdLab], sourceLocation: SourceLocation = #_sourceLocation,
        _ body: () async throws -> Any
    ) async {
        let term = labs[0].node.status.currentTerm
        // A member that lags would let the command pass.
        for lab in labs { _ = try? await lab.range(.single(key)) }
        let before = labs[0].front.published.current
        let status = await #expect(throws: RPCStatus.self, sourceLocation: sourceLocation) { _ = try await body() }
        let (after, now) = (labs[0].front.published.current, labs[0].node.status)
        // The leader may begin a term, or record its timers, at any moment.
        let hasOwnEntry = now.currentTerm != term || now.configurationID.index.rawValue > before
        #expect(status?.message.contains(words) == true, "\(status?.message ?? "")", sourceLocation: sourceLocation)
        #expect(
            after == before || hasOwnEntry,
            sourceLocation: sourceLocation)
    }

    @Test(
        "A tenant at each of its limits is refused outside the log, while the other keeps working", arguments: [0, 1])
    func limits(member: Int) async throws {
        let limits: UserAmounts = [.bytes: 1000, .leases: 1, .watches: 1, .sessions: 1]
        let labs = try await tenants(limits: limits)
        let lab = labs[member]
        let (other, grant) = (
            try await lab.registerSession(of: "b"), GrantLeaseRequest(milliseconds: 600_000, forwards: true).encoded()
        )

        let (older, newer) = (try await lab.registerSession(of: "a"), try await lab.registerSession(of: "a"))
        try await lab.put("a/key", by: "a", in: newer)
        await expectRefusal("has ended", labs) { try await lab.put("a/key", by: "a", in: older) }

        _ = try await lab.grant(seconds: 600)
        await expectRefusal("limit of 1 leases", labs) { try await lab.grant(seconds: 600) }
        await expectRefusal("limit of 1 leases", labs) { try await lab.grant(seconds: 600, id: 999) }
        await expectRefusal("limit of 1 leases", labs) { try await lab.call(ClientMethods.grantLease, grant, by: "a") }

        let (first, second) = (
            lab.watch(EtcdWatchRequest(.single(key))), lab.watch(EtcdWatchRequest(.single(key))).seen
        )
        try await second.wait { second.end != nil && first.seen.begin != nil }
        #expect(String(describing: second.end).contains("limit of 1 watches"))

        _ = try await lab.put(key, [])
        try await lab.put("a/key", count: 795, by: "a")
        _ = try await lab.range(.single(key))
        await expectRefusal("limit of 1000 bytes", labs) { try await lab.put("a/more", by: "a") }
        await expectRefusal("limit of 1000 bytes", labs) { try await lab.put(key + [1]) }
        await expectRefusal("limit of 1000 bytes", labs) { try await lab.put(key + [1]) { $0.wantsPrevious = true } }
        #expect(lab.front.accessReport?.users.first == AccessReport.User("a", use: limits, limits: limits))

        let (seen, caller) = (
            SeenEvents(), EtcdCaller(try Principal(cluster: "c", role: .client, name: "b"), timeout: nil)
        )
        lab.store.watch(EtcdWatchRequest(.single(Array("b/key".utf8))), for: caller, seen).begin()
        try await seen.wait { seen.begin != nil }
        try await lab.call(ClientMethods.grantLease, grant, by: "b")
        try await lab.put("b/key", count: 5000, by: "b", in: other)
        try await seen.wait { !seen.events.isEmpty }

        first.watch.cancel()
        try await eventually("the watch is given back") { lab.front.accessReport?.users.first?.use[.watches] == 0 }
        _ = try await lab.delete(.single(key))
        try await lab.put("a/more", by: "a")
        for lab in labs { await lab.stop() }
    }

    @Test("Denied writes and calls about the sessions of others stay out of the log", arguments: [0, 1])
    func denied(member: Int) async throws {
        let labs = try await tenants(limits: [:])
        let lab = labs[member]
        let (session, unowned) = (try await lab.registerSession(of: "a"), try await labs[0].node.sessions.register())
        let lease = UInt64(try await lab.grant(seconds: 600).id)
        let calls = [
            (ClientMethods.closeSession, CloseSessionRequest(session: session, forwards: true).encoded()),
            (
                ClientMethods.keepSession,
                KeepSessionRequest(session: session, lowestUnanswered: 9, forwards: true).encoded()
            ),
            (ClientMethods.revokeLease, LeaseRequest(lease: lease, forwards: true).encoded()),
        ]
        for user in ["b", "visitor"] {
            for (method, request) in calls {
                await expectRefusal("permission denied", labs) { try await lab.call(method, request, by: user) }
            }
            await expectRefusal("permission denied", labs) { try await lab.put("a/key", by: user) }
            await expectRefusal("another user", labs) { try await lab.put("b/key", by: user, in: session) }
            await expectRefusal("no user", labs) { try await lab.put("b/key", by: user, in: unowned) }
        }
        await expectRefusal("permission denied", labs) { try await lab.registerSession(of: "visitor") }
        await expectRefusal("permission denied", labs) { try await lab.put(Array("b/key".utf8)) }
        try await lab.put("a/key", by: "a", in: session)
        // The follower may not have applied this yet.
        try await labs[0].change(.setPrefix(user: "visitor", Array("v".utf8), .readWrite))
        try await lab.put("v", by: "visitor")
        for lab in labs { await lab.stop() }
    }

    @Test("A session belongs to its client, also without permissions")
    func withoutPermissions() async throws {
        let labs = try await EtcdLab.pair()
        let lab = labs[0]
        let session = try await lab.registerSession(of: "a")
        let first = try await lab.put("key", by: "a", in: session)
        let number = SessionRequest(session: session, sequence: 9, lowestUnanswered: 9)
        let calls = [
            (ClientMethods.put, PutRequest(key: key, value: [1], session: number).encoded()),
            (ClientMethods.delete, DeleteRequest(key: key, session: number).encoded()),
            (ClientMethods.keepSession, KeepSessionRequest(session: session, lowestUnanswered: 9).encoded()),
        ]
        for (method, request) in calls {
            let status = await #expect(throws: RPCStatus.self) { try await lab.call(method, request, by: "b") }
            #expect(status?.detail?.code == "sessionExpired")
        }
        try await lab.call(ClientMethods.closeSession, CloseSessionRequest(session: session).encoded(), by: "b")
        #expect(try await labs[1].put("key", by: "a", in: session) == first)
        for lab in labs { await lab.stop() }
    }

    @Test("Every attempt of a command in a session gets the first answer, although the user's room has changed")
    func retries() async throws {
        let labs = try await tenants(limits: [.bytes: 500])
        let (lab, session) = (labs[0], try await labs[0].registerSession(of: "a"))
        let first = try await lab.put("a/key", count: 900, by: "a", in: session)
        #expect(try await lab.put("a/key", count: 900, by: "a", in: session) == first)
        for _ in 0..<2 {
            let status = await #expect(throws: RPCStatus.self) {
                try await lab.put("a/2", by: "a", in: session, number: 2)
            }
            #expect(status?.detail?.code == "userLimit")
            _ = try await lab.delete(.single(key))
        }
        for lab in labs { await lab.stop() }
    }

    @Test("A password is ignored with the option no_password, and refused without it")
    func password() throws {
        var request = WireWriter()
        request.put(1, "tenant")
        request.put(2, "unused")
        #expect(throws: RPCStatus.self) { try AuthRequest.addUser(request.bytes) }
        request.put(message: 3) { $0.put(1, true) }
        #expect(try AuthRequest.addUser(request.bytes) == .addUser("tenant"))
    }
}
