import Foundation
import NIOCore
import NIOPosix
import RaftActors
import TestSupport
import Testing

private struct Account: StateMachine, Codable {
    struct Deposit: ReplicatedCommand, Codable { var amount: Int }
    var balance = 0

    mutating func apply(_ deposit: Deposit, at id: LogID) -> Int {
        balance += deposit.amount
        return balance
    }
}

private struct NoRoom: KeyRoom {
    func hasRoom(besideKeyBytes keyBytes: Int) -> Bool { false }
}

@Suite("Writes with idempotency keys over TLS", .live, .timeLimit(.minutes(20)))
struct KeyedClientTests {
    private static let ann: NodeID = 8
    private static let bob: NodeID = 9
    private let lab: RuntimeLab
    private let addresses: [String]

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        // Outgoing connections take no ports of this address.
        let host = LoopbackRange.preferring("127.78.1.\(Int.random(in: 1...250))")
        let channels = try (1...2).map { _ in
            try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(host: host, port: 0).wait()
        }
        addresses = channels.map { "\(host):\($0.localAddress?.port ?? 0)" }
        for channel in channels { try channel.close().wait() }
        for (id, name) in [(Self.ann, "ann"), (Self.bob, "bob")] {
            try lab.authority.issue(Principal(cluster: "test", role: .client, name: name)).write(
                certificate: lab.files(id).certificate, key: lab.files(id).key)
        }
    }

    private func cluster(_ body: @escaping @Sendable ([RaftNode<Account>]) async throws -> Void) async throws {
        try await node(1) { first in try await node(2) { second in try await body([first, second]) } }
    }

    private func node(_ id: NodeID, _ body: @escaping @Sendable (RaftNode<Account>) async throws -> Void) async throws {
        var options = NodeOptions<Account>()
        options.clients.allowCommands()
        try await withRaftNode(
            id: id, directory: lab.data(id), machine: Account(), listen: addresses[Int(id.rawValue) - 1],
            tls: lab.files(id), members: InitialMembers([(1, addresses[0]), (2, addresses[1])]), options: options,
            configure: { RuntimeLab.quick(&$0) }, logger: lab.logger, body)
    }

    /// Makes one write with a new client, which stays at the given member.
    private func deposit(_ amount: Int, key: String, by caller: NodeID = ann, at member: Int = 0) async throws -> (
        output: Int, id: LogID
    ) {
        var options = RaftClientOptions()
        options.timeout = .seconds(120)
        options.forwardsWrites = true
        return try await withClusterClient(
            Account.self, endpoints: [addresses[member]], tls: lab.files(caller), options: options
        ) { try await $0.writeWithID(.init(amount: amount), key: key) }
    }

    @Test("Each caller's repetition gets its first reply at every member, also after a restart of all")
    func repetitions() async throws {
        for _ in 0..<2 {
            try await cluster { nodes in
                let first = try await deposit(5, key: "k")
                #expect(first.output == 5)
                for (member, node) in nodes.enumerated() {
                    #expect(try await deposit(5, key: "k", at: member) == first)
                    #expect(try await deposit(5, key: "k", by: Self.bob, at: member).output == 10)
                    #expect(try await node.write(.init(amount: 5), key: "k", timeout: .seconds(120)) == 15)
                }
                #expect(try await nodes[0].query(timeout: .seconds(120)) { $0.balance } == 15)
                for node in nodes { _ = try await node.triggerSnapshot() }
            }
        }
    }

    @Test("Many callers of one client, whose calls share batches, each get the first reply to their key")
    func batches() async throws {
        try await cluster { nodes in
            var options = RaftClientOptions()
            options.timeout = .seconds(120)
            try await withClusterClient(Account.self, endpoints: addresses, tls: lab.files(Self.ann), options: options)
            {
                client in
                let replies = try await withThrowingTaskGroup(of: (key: Int, output: Int).self) { callers in
                    for key in (0..<300).map({ $0 / 3 }) {
                        callers.addTask { (key, try await client.write(.init(amount: 1), key: "k\(key)")) }
                    }
                    return try await callers.reduce(into: [Int: Set<Int>]()) {
                        $0[$1.key, default: []].insert($1.output)
                    }
                }
                #expect(replies.values.flatMap(\.self).sorted() == Array(1...100))
            }
            #expect(try await nodes[0].query(timeout: .seconds(120)) { $0.balance } == 100)
        }
    }

    @Test("Another command, a bad key and a key without room are refused at every member, with their reasons")
    func refusals() async throws {
        try await cluster { nodes in
            _ = try await deposit(5, key: "k")
            for node in nodes { node.keyRoom.withLock { $0 = NoRoom() } }
            let cases: [(key: String, reason: RaftClientError.Reason?)] = [
                ("k", .node(.keyReused)), ("new", .noMemory), ("", nil),
            ]
            for member in nodes.indices {
                for (key, reason) in cases {
                    let error = await #expect(throws: RaftClientError.self) {
                        try await deposit(6, key: key, at: member)
                    }
                    #expect(error?.code == .refused && error?.reason == reason)
                }
            }
            #expect(try await deposit(5, key: "k").output == 5)
            #expect(try await nodes[0].query(timeout: .seconds(120)) { $0.balance } == 5)
        }
    }
}
