import Foundation
import Raft
import RaftClient
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import RaftEtcd
@testable import RaftServer

/// Tries every method that clients may call, in both protocols, on the keys of another tenant. The methods come from the
/// node's own tables, so a new one fails here until it has a rule.
@Suite("Permissions in every method", .live, .timeLimit(.minutes(20)))
struct PermissionMatrixTests {
    private enum Rule {
        /// Requests for the owner's key and lease. The owner may make each of them, and the other tenant none.
        case keys([Request])
        /// Requests that need the permission for all keys.
        case allKeys([Request])
        /// The answer has the owner's lease only for the owner.
        case leases(Request)
        case noKeys
    }
    private enum Request {
        case native((_ lease: UInt64) -> [UInt8])
        /// JSON, with `KEY`, `END`, `NAME`, `OWN` and `LEASE` to fill in.
        case etcd(String)
    }
    private enum Outcome: Equatable {
        case denied
        case other([UInt8])
    }

    /// Tenant a has the prefix a/, and this key. Both tenants may use the key `shared`.
    private static let key = Array("a/lock/1".utf8)
    private static let shared = Array("shared".utf8)
    private static let secret = Array("secret".utf8)
    private static let prefix = KeyRange(prefix: Array("a/".utf8))

    private static var nativeRules: [String: Rule] {
        func plain(_ bytes: [UInt8]) -> Request { .native { _ in bytes } }
        func batch(_ method: RaftTransport.Method, _ request: [UInt8]) -> Request {
            plain(WriteBatchRequest(method, requests: [request[...], request[...]]).encoded())
        }
        func txn(_ make: @escaping (UInt64) -> NestedTransaction) -> [Request] {
            [
                .native { TxnRequest(KeyValueTransaction(make($0)), forwards: true).encoded() },
                .native { TxnRequest(make($0).inOldestForm, forwards: true).encoded() },
            ]
        }
        let own = NestedTransaction.Step.put(shared, [1])
        let steps: [NestedTransaction.Step] = [
            .put(key, [1]), .put(key, nil, keepsLease: true, returnsPrevious: true),
            .put(key + Array(repeating: 1, count: 2000), [1]),
            .delete(prefix, returnsPrevious: true), .read(KeyQuery(prefix)),
            .read(KeyQuery(prefix, limit: 0, includesCount: true)),
        ]
        let transactions =
            steps.flatMap { step in
                txn { _ in .init(then: [step]) } + txn { _ in .init(then: [own], else: [step]) }
                    + txn { _ in .init(then: [.transaction(.init(then: [.transaction(.init(then: [step]))]))]) }
            } + txn { _ in .init(if: [.init(KeyRange(key: key), .value(secret))]) }
            + txn { _ in .init(if: [.init(prefix, .version(1))], then: [own]) }
            + txn { .init(then: [.put(shared, [1], lease: $0)]) }
        let keys = [key, key + Array(repeating: 1, count: 600)]
        let watches = [nil, ChangePosition(revision: 0)].map { plain(WatchRequest(prefix, after: $0).encoded()) }
        return [
            "Put": .keys(keys.map { plain(PutRequest(key: $0, value: [1], forwards: true).encoded()) }),
            "Delete": .keys(keys.map { plain(DeleteRequest(key: $0, forwards: true).encoded()) }),
            "CompareAndSwap": .keys(
                keys.map {
                    plain(
                        CompareAndSwapRequest(key: $0, expectation: .value(secret), value: [1], forwards: true)
                            .encoded())
                }),
            "WriteBatch": .keys([
                batch(ClientMethods.put, PutRequest(key: key, value: [1], forwards: true).encoded()),
                batch(ClientMethods.delete, DeleteRequest(key: key, forwards: true).encoded()),
            ]),
            "Get": .keys([.local, .linearizable].map { plain(GetRequest(key: key, consistency: $0).encoded()) }),
            "Range": .keys([
                plain(RangeRequest(from: prefix.from, upTo: prefix.upTo, limit: 0, consistency: .local).encoded())
            ]),
            "Query": .keys(
                [nil, 5].map { plain(QueryRequest(KeyQuery(prefix, revision: $0), consistency: .local).encoded()) }),
            "Txn": .keys(transactions), "Watch": .keys(watches), "WatchWithOptions": .keys(watches),
            "KeepLease": .keys([.native { LeaseRequest(lease: $0).encoded() }]),
            "RevokeLease": .keys([.native { LeaseRequest(lease: $0, forwards: true).encoded() }]),
            "LeaseStatus": .keys([.native { LeaseStatusRequest(lease: $0, includesKeys: true).encoded() }]),
            "ListLeases": .leases(plain([])),
            "Compact": .allKeys([plain(CompactRequest(revision: 1, forwards: true).encoded())]),
            "RaiseRevision": .allKeys([plain(CompactRequest(revision: 1).encoded())]),
            "GrantLease": .noKeys, "AwaitCopies": .noKeys, "ReportWrites": .noKeys, "RegisterSession": .noKeys,
            "KeepSession": .noKeys, "CloseSession": .noKeys, "AccessStatus": .noKeys,
        ]
    }

    private static var etcdRules: [String: Rule] {
        func keys(_ texts: String...) -> Rule { .keys(texts.map(Request.etcd)) }
        let (one, all) = (#""key":"KEY""#, #""key":"KEY","range_end":"END""#)
        let own = #"{"request_put":{"key":"OWN"}}"#
        let operations = [
            #"{"request_put":{\#(one),"prev_kv":true}}"#, #"{"request_range":{\#(all)}}"#,
            #"{"request_delete_range":{\#(all),"prev_kv":true}}"#, #"{"request_put":{"key":"OWN","lease":LEASE}}"#,
        ]
        let transactions =
            operations.flatMap {
                [
                    #"{"success":[\#($0)]}"#, #"{"failure":[\#($0)]}"#,
                    #"{"success":[{"request_txn":{"success":[\#($0)]}}]}"#,
                ]
            } + [#"{"compare":[{\#(one)}]}"#, #"{"compare":[{\#(all)}],"success":[\#(own)]}"#]
        let leader = #""leader":{"name":"NAME",\#(one),"rev":1,"lease":LEASE}"#
        return [
            "KV/Range": keys(
                "{\(one)}", #"{\#(all),"count_only":true}"#, #"{\#(all),"serializable":true,"revision":5}"#),
            "KV/RangeStream": keys("{\(one)}", "{\(all)}", #"{\#(all),"count_only":true}"#),
            "KV/Put": keys(
                "{\(one)}", #"{\#(one),"ignore_value":true,"prev_kv":true}"#, #"{"key":"OWN","lease":LEASE}"#),
            "KV/DeleteRange": keys("{\(one)}", #"{\#(all),"prev_kv":true}"#),
            "KV/Txn": .keys(transactions.map(Request.etcd)),
            "KV/Compact": .allKeys([.etcd(#"{"revision":3}"#)]),
            "Watch/Watch": keys(#"{"create_request":{\#(all)}}"#, #"{"create_request":{\#(one),"start_revision":1}}"#),
            "Lease/LeaseRevoke": keys(#"{"ID":LEASE}"#), "Lease/LeaseKeepAlive": keys(#"{"ID":LEASE}"#),
            "Lease/LeaseTimeToLive": keys(#"{"ID":LEASE}"#, #"{"ID":LEASE,"keys":true}"#),
            "Lease/LeaseLeases": .leases(.etcd("{}")), "Lease/LeaseGrant": keys(#"{"ID":LEASE,"TTL":60}"#),
            "Lock/Lock": keys(#"{"name":"KEY"}"#, #"{"name":"OWN","lease":LEASE}"#), "Lock/Unlock": keys("{\(one)}"),
            "Election/Campaign": keys(#"{"name":"KEY"}"#), "Election/Proclaim": keys("{\(leader)}"),
            "Election/Resign": keys("{\(leader)}"), "Election/Leader": keys(#"{"name":"NAME"}"#),
            "Election/Observe": keys(#"{"name":"NAME"}"#),
            "Maintenance/Hash": .allKeys([.etcd("{}")]), "Maintenance/HashKV": .allKeys([.etcd("{}")]),
            "Auth/UserGet": keys(#"{"name":"a"}"#), "Auth/RoleGet": keys(#"{"role":"tenant-a"}"#),
            "Auth/AuthStatus": .noKeys, "Auth/Authenticate": .noKeys, "Cluster/MemberList": .noKeys,
            "Health/Check": .noKeys,
            "Maintenance/Alarm": .noKeys, "Maintenance/Status": .noKeys,
        ]
    }

    /// Tenant a has a role of etcd, b has prefixes of its own.
    private func tenants() async throws -> [EtcdLab] {
        let labs = try await EtcdLab.pair()
        try await labs[1].change(
            .addUser("a"), .addRole("tenant-a"), .grantPermission(role: "tenant-a", .init(Self.prefix, .readWrite)),
            .grantRole(user: "a", "tenant-a"), .setPrefix(user: "a", Self.shared, .readWrite),
            .setPrefix(user: "b", [], .readWrite), .setPrefix(user: "b", Self.prefix.from, .denied), .addUser("all"),
            .grantRole(user: "all", "root"), .enforce(true))
        return labs
    }

    /// Returns the first thing that comes back.
    private func first(_ begin: (@escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void) throws -> () -> Void)
        async throws -> Outcome
    {
        let (results, feed) = AsyncStream.makeStream(of: Result<[UInt8], RPCStatus>.self)
        let end = try begin { feed.yield($0) }
        defer { end() }
        switch await results.first(where: { _ in true }) {
        case .success(let bytes): return bytes.firstRange(of: "permission denied".utf8) == nil ? .other(bytes) : .denied
        case .failure(let status):
            return status.message.contains("permission denied") ? .denied : .other(Array(status.message.utf8))
        case nil: throw CancellationError()
        }
    }

    private func call(
        _ method: RaftTransport.Method, _ request: Request, lease: UInt64, by user: String, at lab: EtcdLab
    ) async throws -> Outcome {
        let principal = try Principal(cluster: "c", role: .client, name: user)
        return try await first { done in
            switch request {
            case .native(let make):
                let service = DirectService(lab.front.table, principal: principal)
                guard method.name.contains("/Watch") else {
                    service.call(method, make(lease), timeout: .seconds(30), answer: done)
                    return {}
                }
                let stream = service.open(method) {
                    done(.success($0))
                } end: {
                    done($0.map { .failure($0) } ?? .success([]))
                }
                stream.deliver(make(lease))
                return { stream.leave(RPCStatus(.cancelled, "enough")) }
            case .etcd(var text):
                for (name, bytes) in [
                    ("KEY", Self.key), ("END", Self.prefix.upTo ?? []), ("NAME", Array("a/lock".utf8)),
                    ("OWN", Self.shared),
                ] {
                    text = text.replacing("\"\(name)\"", with: "\"\(Data(bytes).base64EncodedString())\"")
                }
                let entry = try #require(EtcdServices(lab.store, maximumTransactionCount: 128).calls["/" + method.name])
                var reader = JSONReader(Array(text.replacing("LEASE", with: "\(lease)").utf8))
                let (message, caller) = (
                    try reader.next(entry.request) ?? [], EtcdCaller(principal, timeout: .seconds(30))
                )
                switch entry.service {
                case .unary(let handler):
                    handler(UnaryCall(caller, request: message, slot: nil, deliver: done))
                    return {}
                case .waiting(let open), .stream(let open):
                    let handler = open(
                        MessageStream(caller, slot: nil, on: lab.store.eventLoop) { output in
                            switch output {
                            case .message(let bytes): done(.success(bytes))
                            case .end(let status): done(status.map { .failure($0) } ?? .success([]))
                            }
                        })
                    handler.received(message)
                    return { handler.ended() }
                }
            }
        }
    }

    @Test(
        "No method lets a tenant see or change the keys of another, at the leader or through a follower",
        arguments: [0, 1])
    func matrix(member: Int) async throws {
        let labs = try await tenants()
        let lab = labs[member]
        let methods = (lab.front.table.methods + EtcdServices(lab.store, maximumTransactionCount: 1).calls.methods)
            .filter {
                !$0.roles.isDisjoint(with: [.client, .clientRead])
            }
        let rules = Self.nativeRules.merging(Self.etcdRules) { first, _ in first }
        func name(_ method: RaftTransport.Method) -> String {
            String(method.name.split(separator: ".").last ?? "").replacing("KeyValue/", with: "")
        }
        #expect(Set(methods.map(name)) == Set(rules.keys), "a method without a rule, or a rule without a method")
        // Only a server passes these on to the leader.
        let needsLeader = [
            "KeepLease", "LeaseStatus", "RaiseRevision", "Lease/LeaseKeepAlive", "Lease/LeaseTimeToLive",
        ]
        let own = EtcdKeys.range(Self.prefix.from, upTo: Self.prefix.upTo ?? [])
        // Last, because they delete the history that others read.
        for method in methods.sorted(by: { !$0.name.contains("Compact") && $1.name.contains("Compact") })
        where member == 0 || !needsLeader.contains(name(method)) {
            let (requests, allowed): ([Request], String) =
                switch rules[name(method)] {
                case .keys(let requests): (requests, "a")
                case .allKeys(let requests): (requests, "all")
                case .leases(let request): ([request], "a")
                case .noKeys, nil: ([], "")
                }
            for (number, request) in requests.enumerated() {
                _ = try await lab.delete(own)
                let lease = try await lab.grant(seconds: 600).id
                _ = try await lab.put(Self.key, Self.secret) { $0.lease = lease }
                let before = try await lab.range(own).entries
                let outcomes = [
                    try await call(method, request, lease: UInt64(lease), by: "b", at: lab),
                    try await call(method, request, lease: UInt64(lease), by: "stranger", at: lab),
                ]
                #expect(try await lab.range(own).entries == before, "\(method.name) \(number)")
                let outcome = try await call(method, request, lease: UInt64(lease), by: allowed, at: lab)
                #expect(outcome != .denied, "\(method.name) \(number)")
                if case .leases? = rules[name(method)] {
                    #expect(
                        try await leases(of: "b", lab).contains(lease) == false && outcomes.allSatisfy { $0 != outcome }
                    )
                    #expect(try await leases(of: "a", lab).contains(lease))
                } else {
                    #expect(outcomes == [.denied, .denied], "\(method.name) \(number)")
                }
            }
        }
        for lab in labs { await lab.stop() }
    }

    private func leases(of user: String, _ lab: EtcdLab) async throws -> [Int64] {
        let principal = try Principal(cluster: "c", role: .client, name: user)
        let native = try await lab.answer {
            DirectService(lab.front.table, principal: principal).call(
                ClientMethods.listLeases, [], timeout: nil, answer: $0)
        }
        let ids = try await lab.answer { lab.store.leases(for: EtcdCaller(principal, timeout: nil), answer: $0) }
        #expect(try ListLeasesResponse(decoding: native).leases.map { Int64($0.id) } == ids)
        return ids
    }

    @Test("An open watch ends with its permission, and gets no later change")
    func openWatch() async throws {
        let labs = try await tenants()
        let watches = labs.map { $0.watch(EtcdWatchRequest(.single(Self.key))).seen }
        let kept = labs[1].watch(EtcdWatchRequest(.single(Self.shared))).seen
        for seen in watches + [kept] { try await seen.wait { seen.begin != nil } }
        _ = try await labs[0].put(Self.key, [1])
        // In one batch, if the node is quick enough.
        let revocation = KeyValueCommand(.changeAccess(.revokeRole(user: "a", "tenant-a")))
        let commands = [revocation, .put(key: Self.key, value: Self.secret), .put(key: Self.shared, value: [1])]
        _ = await labs[0].node.propose(all: commands.map { $0.by(.member) }, options: ProposalOptions())
        for seen in watches {
            try await seen.wait { seen.end != nil }
            #expect(
                seen.end == .failed(EtcdError.permissionDenied)
                    && !seen.events.contains { $0.entry.value == Self.secret })
        }
        try await kept.wait { !kept.events.isEmpty }
        #expect(kept.end == nil)
        for lab in labs { await lab.stop() }
    }

    @Test("The stored reply of a session is not returned to another user")
    func session() async throws {
        let labs = try await tenants()
        _ = try await labs[0].put(Self.key, Self.secret)
        let session = SessionRequest(
            session: try await labs[0].registerSession(of: "a"), sequence: 1, lowestUnanswered: 1)
        func put(_ key: [UInt8], by user: String) async throws -> Outcome {
            let request = TxnRequest(
                KeyValueTransaction(then: [.put(key: key, value: [1], returnsPrevious: true)]), session: session)
            return try await call(
                ClientMethods.txn, .native { _ in request.encoded() }, lease: 0, by: user, at: labs[0])
        }
        let first = try await put(Self.key, by: "a")
        #expect(try await put(Self.shared, by: "b") == .denied)
        #expect(try await put(Self.key, by: "a") == first && first != .denied)
        for lab in labs { await lab.stop() }
    }

    @Test("Writes, probes and the end of leases go on while permissions are switched on and off")
    func switching() async throws {
        let labs = try await tenants()
        async let switched: Void = { for number in 0..<41 { try await labs[0].change(.enforce(number % 2 == 0)) } }()
        for _ in 0..<100 { _ = try await labs[1].put(Self.key) }
        try await switched
        let stranger = EtcdCaller(try Principal(cluster: "c", role: .client, name: "stranger"), timeout: nil)
        try await labs[1].answer { labs[1].store.probe(isSerializable: false, for: stranger, answer: $0) }
        let lease = try await labs[0].grant(seconds: 1).id
        _ = try await labs[0].put(Self.key) { $0.lease = lease }
        while try await labs[0].range(.single(Self.key)).count > 0 {
            labs[0].front.checkLeases()
            try await Task.sleep(for: .milliseconds(50))
        }
        for lab in labs { await lab.stop() }
    }
}
