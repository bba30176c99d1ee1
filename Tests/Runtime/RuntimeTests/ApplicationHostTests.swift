import Foundation
import RaftActors
import TestSupport
import Testing

/// Adds amounts, at once or by a timer, which also asks for an effect.
private struct Till: ReplicatedApplication, Codable {
    enum Command: ReplicatedCommand, Codable {
        case add(Int)
        case addLater(Int, Duration)
        case new

        var requiredVersion: UInt32 { if case .new = self { 2 } else { 0 } }
    }
    struct Total: Query {
        func answer(from till: Till) -> Int { till.total }
    }
    typealias Effect = Int
    private enum CodingKeys: CodingKey { case total, caller }

    var total = 0
    var caller: String?
    /// Stands for a change of the program.
    @Local var factor = 1

    mutating func apply(_ command: Command, in context: inout Context) -> Int {
        caller = context.caller
        if case .add(let amount) = command { total += amount * factor }
        if case .addLater(let amount, let delay) = command { context.setTimer(amount, after: delay) }
        return total
    }

    mutating func fire(_ amount: Int, in context: inout Context) {
        total += amount
        context.request(amount)
    }
}

@Suite("Applications and clients on hosts", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct ApplicationHostTests {
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.21.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"

    init() throws { lab = try RuntimeLab(nodes: 1...3) }

    private func address(_ id: NodeID) -> String { "\(ip):2100\(id)" }

    private func host(
        _ id: NodeID = 1, of ids: [NodeID] = [1], factor: Int = 1, configure: (inout Configuration) -> Void = { _ in },
        _ body: @escaping @Sendable (RaftHost<Till>) async throws -> Void
    ) async throws {
        var (clients, options) = (ClientRules<Till>(), HostOptions())
        clients.allowCommands(inGroupIf: { group, _, _ in group != "private" })
        clients.allow(Till.Total.self, inGroupIf: { group, _, _ in group != "private" })
        (options.acceptsUnlistedHosts, options.configuration.balancesLeaders) = (false, false)
        try await withRaftHost(
            id: id, directory: lab.data(id), listen: address(id), tls: lab.files(id),
            hosts: Dictionary(uniqueKeysWithValues: ids.map { ($0, address($0)) }), options: options, clients: clients,
            configure: configure, logger: lab.logger, machine: { Till(factor: $0 == "b" ? factor : 1) }, body)
    }

    private func files(_ role: Role) throws -> TLSFiles {
        let files = lab.files(role == .client ? 7 : role == .admin ? 8 : 9)
        try lab.authority.issue(Principal(cluster: "test", role: role, name: "ann")).write(
            certificate: files.certificate, key: files.key)
        return files
    }

    private func client(_ role: Role = .client, _ body: (ClusterClient<Till>) async throws -> Void) async throws {
        var options = RaftClientOptions()
        options.timeout = patience
        try await withClusterClient(Till.self, endpoints: [address(1)], tls: files(role), options: options, body)
    }

    private func expect(_ code: RaftClientError.Code, _ text: String, _ body: () async throws -> Int) async {
        let error = await #expect(throws: RaftClientError.self, "\(text)") { _ = try await body() }
        #expect(error?.code == code && error?.message.contains(text) == true, "\(String(describing: error))")
    }

    @Test("An application has the write and the query of a node, and a written command can set a timer")
    func write() async throws {
        try await host { host in
            try await host.create("a", on: [1], timeout: patience)
            let node = try host.group("a")
            #expect(try await node.write(.add(2), timeout: patience) == 2)
            let (total, id) = try await node.writeWithID(.addLater(3, .zero), timeout: patience)
            #expect(total == 2)
            #expect(try await node.query(.atLeast(id.index)) { $0.total } >= 2)
            try await node.state.until(within: patience) { $0.total == 5 }
        }
    }

    @Test("Effects run with the name of their group, also after a restart, and in a group that is created later")
    func effects() async throws {
        try await host { host in
            try await host.create("a", on: [1], timeout: patience)
            try await host.group("a").write(.addLater(1, .zero))
        }
        try await host { host in
            let done = Locked<Set<String>>([])
            async let _: Void = host.performEffects { group, amount, _, _ in
                done.withLock { _ = $0.insert("\(group) \(amount)") }
            }
            try await eventually("the old effect", limit: patience) { done.withLock { $0 == ["a 1"] } }
            await #expect(throws: RaftError.self) { try await host.performEffects { _, _, _, _ in } }
            try await host.create("b", on: [1], timeout: patience)
            try await host.group("b").write(.addLater(2, .zero))
            try await eventually("the new effect", limit: patience) { done.withLock { $0 == ["a 1", "b 2"] } }
        }
    }

    @Test("A client and a host without a replica follow a group through its moves")
    func moves() async throws {
        try await host(1, of: [1, 2, 3]) { first in
            try await host(2, of: [1, 2, 3]) { _ in
                try await host(3, of: [1, 2, 3]) { _ in
                    try await first.create("a", on: [2], timeout: patience)
                    try await client { client in
                        async let last = client.group("a").until(Till.Total(), .local) { $0 == 6 }
                        var total = 0
                        for (source, target) in [(2, 2), (2, 3), (3, 1)] as [(NodeID, NodeID)] {
                            try await first.move("a", from: source, to: target, timeout: patience)
                            for caller in [first.client(of: "a"), client.group("a")] {
                                total += 1
                                #expect(try await caller.write(.add(1), timeout: patience) == total)
                                #expect(try await caller.query(Till.Total(), timeout: patience) == total)
                                let id = try await caller.writeWithID(.add(0), timeout: patience).id
                                #expect(
                                    try await caller.query(Till.Total(), .atLeast(id.index), timeout: patience) == total
                                )
                            }
                        }
                        _ = try await last
                        #expect(try await first.group("a").read { $0.caller } == "raft://test/client/ann")
                    }
                }
            }
        }
    }

    @Test("Only commands open a session, all groups share a connection, and a group with a session rests")
    func sharing() async throws {
        try await host { host in
            let names = ["a", "b", "c", "d"]
            for name in names { try await host.create(name, on: [1], timeout: patience) }
            try await client { client in
                try await client.group("a").write(.addLater(1, .seconds(86_400)))
                for name in names { #expect(try await client.group(name).query(Till.Total()) == 0) }
                try await eventually("rest", limit: patience) { try host.group("a").status.isResting }
                #expect(try names.filter { try host.group($0).status.sessions.sessions > 0 } == ["a"])
                try await withAdminClient(endpoints: [address(1)], inGroup: "a", tls: files(.admin)) { admin in
                    let timers = try await admin.list(
                        ListAgendaRequest(isForEffects: false, limit: 9), timeout: patience)
                    #expect(timers.count == 1)
                    try await eventually("two connections", limit: patience) {
                        try await admin.status(of: address(1), timeout: patience).activity?.connectionCount == 2
                    }
                }
                await client.group("a").close()
                #expect(try await client.group("a").write(.add(1)) == 1)
            }
        }
    }

    @Test("Rules and roles bind clients but not hosts, and a wrong name is explained")
    func refusals() async throws {
        let kept = Locked<ClusterClient<Till>?>(nil)
        try await host { host in
            for name in ["a", "private", "gone"] { try await host.create(name, on: [1], timeout: patience) }
            try await host.delete("gone", timeout: patience)
            try await client { client in
                await expect(.notAuthorized, "in group private") { try await client.group("private").write(.add(1)) }
                await expect(.notAuthorized, "in group private") {
                    try await client.group("private").query(Till.Total())
                }
                await expect(.refused, "was deleted") { try await client.group("gone").write(.add(1)) }
                await expect(.refused, "cannot name") { try await client.group("a b").query(Till.Total()) }
                await expect(.refused, "group(_:)") { try await client.write(.add(1)) }
                async let early = client.group("late").write(.add(4))
                try await host.create("late", on: [1], timeout: patience)
                #expect(try await early == 4)
            }
            try await client(.clientRead) { client in
                await expect(.notAuthorized, "not for") { try await client.group("a").write(.add(1)) }
                let total = try await client.group("a").query(Till.Total())
                #expect(total == 0)
            }
            let stranger = CallRouter(endpoints: [address(1)], tls: try TLSContext(lab.files(2)), options: .init())
            await expect(.notAuthorized, "not listed") {
                try await stranger.call(HostMethods.inGroup, [], isRead: true, patience) { $0.count }
            }
            await stranger.close()
            let own = host.client(of: "private")
            try await own.write(.add(2), timeout: patience)
            #expect(try await own.query(Till.Total(), timeout: patience) == 2)
            #expect(try await host.group("private").read { $0.caller } == nil)
            kept.withLock { $0 = own }
        }
        let own = try #require(kept.withLock { $0 })
        await expect(.cancelled, "closed") { try await own.write(.add(1)) }
    }

    @Test("A program that replays one group differently starts none, and the earlier one still does")
    func secondRelease() async throws {
        func release(_ version: UInt32) -> (inout Configuration) -> Void {
            { ($0.applicationVersion, $0.snapshotPolicy) = (version, .manual) }
        }
        try await host(configure: release(1)) { host in
            for name in ["a", "b"] {
                try await host.create(name, on: [1], timeout: patience)
                try await host.group(name).write(.add(3))
            }
        }
        let error = await #expect(throws: RaftError.self) { try await host(factor: 2, configure: release(2)) { _ in } }
        #expect(error?.message.contains("group b") == true && error?.message.contains("differs in: total") == true)
        try await host(configure: release(1)) { host in
            let total = try await host.client(of: "b").query(Till.Total(), timeout: patience)
            #expect(total == 3)
            await expect(.refused, "version") { try await host.client(of: "a").write(.new, timeout: patience) }
        }
        try await host(configure: release(2)) { host in
            try await host.group("a").untilEveryMemberApplies(version: 2, within: patience)
            #expect(try await host.group("a").write(.new) == 3)
        }
        let late = await #expect(throws: RaftError.self) { try await host(configure: release(1)) { _ in } }
        #expect(late?.code == .wrongDirectory)
        try Data("damaged".utf8).write(to: URL(fileURLWithPath: lab.data(1) + "/applied"))
        try await host(factor: 2, configure: release(2)) { host in
            try await eventually("the seal fails", limit: patience) { try host.group("b").status.closure != nil }
        }
        #expect(lab.warnings.withLock { $0.contains { $0.contains("cannot check") } })
        // Only another release than the one that has sealed accepts its state by itself.
        let accepting = { (configuration: inout Configuration) in
            release(3)(&configuration)
            configuration.acceptsChangedReplay = true
        }
        try await host(factor: 2, configure: accepting) { host in
            let total = try await host.client(of: "b").query(Till.Total(), timeout: patience)
            #expect(total == 6)
        }
    }

    @Test("A clean stop makes a snapshot")
    func lastSnapshot() async throws {
        // A stop gives up after two seconds.
        let hasSnapshot = Locked(false)
        try await eventually("a snapshot", limit: patience) {
            try await host { host in
                try await host.create("a", on: [1], timeout: patience)
                let snapshot = try host.group("a").status.snapshot
                hasSnapshot.withLock { $0 = snapshot != nil }
            }
            return hasSnapshot.withLock { $0 }
        }
    }

    @Test("Replicas whose states differ are reported")
    func comparison() async throws {
        try await host(1, of: [1, 2]) { first in
            try await host(2, of: [1, 2], factor: 2) { second in
                try await first.create("b", on: [1, 2], timeout: patience)
                try await first.client(of: "b").write(.add(1), timeout: patience)
                try await eventually("the report", limit: patience) {
                    _ = try await first.client(of: "b").query(Till.Total(), timeout: patience)
                    return try [first, second].contains { try !$0.group("b").status.differingMembers.isEmpty }
                }
            }
        }
    }
}
