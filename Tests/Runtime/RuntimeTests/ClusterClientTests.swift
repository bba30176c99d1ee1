import Foundation
import NIOCore
import NIOPosix
import RaftActors
import RaftStorage
import TestSupport
import Testing

private struct Bank: ReplicatedApplication, Codable {
    struct Deposit: ReplicatedCommand, Codable {
        var account: String
        var amount = 1
        var note: Data?
    }
    struct Balance: Query {
        var account: String
        func answer(from bank: Bank) throws -> Int? {
            guard !account.isEmpty else { throw Unexpected("name an account") }
            return bank.balances[account]
        }
    }
    struct Secret: Query {
        func answer(from bank: Bank) -> Int { 42 }
    }
    var balances: [String: Int] = [:]

    mutating func apply(_ deposit: Deposit, in context: inout Context) -> String {
        balances[deposit.account, default: 0] += deposit.amount
        return "\(context.caller ?? "nobody") \(balances[deposit.account] ?? 0)"
    }
}

private struct Total: Query {
    func answer(from counter: Counter) -> Int { counter.total }
}

private struct Mean: Query {
    func answer(from counter: Counter) -> Double { counter.total < 3 ? .nan : 1 }
}

/// Has a timer that throws, and effects.
private struct Alarms: ReplicatedApplication, Codable {
    struct Set: ReplicatedCommand, Codable { var names: [String] }
    typealias Effect = String
    var fired: [String] = []

    mutating func apply(_ command: Set, in context: inout Context) -> Bool {
        for name in command.names { context.setTimer(name, after: .zero) }
        return true
    }
    mutating func fire(_ name: String, in context: inout Context) throws {
        guard name != "bad" else { throw Unexpected("a bug") }
        fired.append(name)
        context.request(name)
    }
}

@Suite("Clients and operators of an embedded node", .live, .timeLimit(.minutes(20)))
struct ClusterClientTests {
    private let lab: RuntimeLab
    private let addresses: [String]

    init() throws {
        lab = try RuntimeLab(nodes: 1...3)
        // Outgoing connections take no ports of this address.
        let host = LoopbackRange.preferring("127.78.0.\(Int.random(in: 1...250))")
        addresses = try (1...4).map { _ in
            let channel = try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(
                host: host, port: 0
            ).wait()
            return channel
        }.map { channel in
            defer { try? channel.close().wait() }
            return "\(host):\(channel.localAddress?.port ?? 0)"
        }
    }

    private func files(_ role: Role, _ name: String) throws -> TLSFiles {
        let stem = lab.directory.file("\(role)-\(name)-\(UUID())")
        let (certificate, key) = ("\(stem).pem", "\(stem)-key.pem")
        try lab.authority.issue(Principal(cluster: "test", role: role, name: name)).write(
            certificate: certificate, key: key)
        return TLSFiles(certificate: certificate, key: key, ca: lab.directory.file("ca.pem"))
    }

    private func client<Machine>(_: Machine.Type, _ name: String, _ role: Role = .client, nodeCount: Int = 1) throws
        -> ClusterClient<Machine>
    {
        var options = RaftClientOptions()
        options.timeout = .seconds(60)
        return try ClusterClient(
            endpoints: Array(addresses.prefix(nodeCount)), tls: files(role, name), options: options)
    }

    /// Each client may use the account of its name.
    private func bank(
        _ id: Int, of count: Int, _ body: @escaping @Sendable (RaftNode<Bank>) async throws -> Void
    ) async throws {
        var options = NodeOptions<Bank>()
        options.clients.allowCommands { deposit, caller in deposit.account == caller.name }
        options.clients.allow(Bank.Balance.self) { query, caller in
            query.account.isEmpty || query.account == caller.name
        }
        options.audit = lab.directory.file("audit-\(id)")
        let node = NodeID(UInt64(id))
        try await withRaftNode(
            id: node, directory: lab.data(node), machine: Bank(), listen: addresses[id - 1], tls: lab.files(node),
            members: InitialMembers((0..<count).map { (NodeID(UInt64($0 + 1)), addresses[$0]) }), options: options,
            configure: RuntimeLab.quick, logger: lab.logger, body)
    }

    private func code(_ body: () async throws -> some Any) async -> RaftClientError.Code? {
        await #expect(throws: RaftClientError.self) { try await body() }?.code
    }

    @Test("The program decides who may send and ask what; refusals change nothing and are recorded")
    func rules() async throws {
        try await bank(1, of: 1) { node in
            let (ann, reader) = (try client(Bank.self, "ann"), try client(Bank.self, "ann", .clientRead))
            #expect(
                try await ann.write(.init(account: "ann", note: Data(count: 100_000))) == "raft://test/client/ann 1")
            #expect(try await node.write(.init(account: "bob")) == "nobody 1")
            #expect(try await reader.query(Bank.Balance(account: "ann")) == 1)
            #expect(await code { try await ann.write(.init(account: "bob")) } == .notAuthorized)
            #expect(await code { try await ann.query(Bank.Balance(account: "bob")) } == .notAuthorized)
            #expect(await code { try await ann.until(Bank.Balance(account: "bob")) { _ in true } } == .notAuthorized)
            #expect(await code { try await reader.write(.init(account: "ann")) } == .notAuthorized)
            #expect(await code { try await ann.query(Bank.Secret()) } == .refused)
            #expect(await code { try await ann.query(Bank.Balance(account: "")) } == .refused)
            #expect(await code { try await ann.write(.init(account: "ann", note: Data(count: 5 << 20))) } == .refused)
            let stranger = try client(Counter.self, "other")
            #expect(await code { try await stranger.write(.init(amount: 1)) } == .refused)
            #expect(try await node.read { $0.balances } == ["ann": 1, "bob": 1])
            await stranger.close()
            for client in [ann, reader] { await client.close() }
        }
        let audit = try String(contentsOfFile: lab.directory.file("audit-1"), encoding: .utf8)
        #expect(audit.contains("may not send this command") && audit.contains("client/ann"))
    }

    @Test("A session does not give one caller the reply to another")
    func foreignSession() async throws {
        try await bank(1, of: 1) { node in
            try await node.untilLeader()
            var numbers = SessionNumbers(try await node.sessions.register())
            let options = ProposalOptions(session: numbers.next())
            func send(as caller: String) async -> Result<String, RaftError> {
                await withCheckedContinuation { task in
                    node.applicationEngine.propose(.init(account: caller), for: caller, options: options) {
                        task.resume(returning: $0)
                    }
                }
            }
            for _ in 1...2 { #expect(try await send(as: "ann").get() == "ann 1") }
            await #expect(throws: RaftError.self) { try await send(as: "bob").get() }
        }
    }

    @Test("After a cluster has begun again, two clients with one session id lose no acknowledged command, and continue")
    func repeatedSessionID() async throws {
        let (old, new) = (try client(Bank.self, "ann"), try client(Bank.self, "ann"))
        try await bank(1, of: 1) { _ in _ = try await old.write(.init(account: "ann")) }
        try FileManager.default.removeItem(atPath: lab.data(1))
        try? FileManager.default.removeItem(atPath: lab.data(1) + ".started")
        try await bank(1, of: 1) { node in
            var (total, failureCount) = (0, 0)
            for client in [new, new, old, new, old, new, old] {
                do {
                    let reply = try await client.write(.init(account: "ann"))
                    total += 1
                    #expect(reply == "raft://test/client/ann \(total)")
                } catch {
                    failureCount += 1
                }
            }
            #expect(failureCount <= 1)
            let balances = try await node.read { $0.balances }
            #expect(balances == ["ann": total])
            for client in [old, new] { await client.close() }
        }
    }

    @Test("Through restarts of every node, each command counts once, and a stream of changes never goes back")
    func failover() async throws {
        func start(_ id: Int) -> Task<Void, any Error> {
            Task { try await bank(id, of: 3) { _ in try await Task.sleep(for: .seconds(1000)) } }
        }
        var nodes = (1...3).map(start)
        let ann = try client(Bank.self, "ann", nodeCount: 3)
        let isOver = Locked(false)
        let watching = Task {
            var last = -1
            for try await change in ann.changes(.local, of: Bank.Balance(account: "ann")) {
                #expect(change.value ?? 0 > last)
                last = change.value ?? 0
            }
        }
        let writers = (1...8).map { _ in
            Task {
                var count = 0
                while !isOver.withLock({ $0 }) {
                    try await ann.write(.init(account: "ann"))
                    count += 1
                }
                return count
            }
        }
        for id in 1...3 {
            let before = try await ann.query(Bank.Balance(account: "ann")) ?? 0
            // Without a limit, this would wait for ever if all writers had failed.
            try await ann.until(Bank.Balance(account: "ann"), within: .seconds(300)) { $0 ?? 0 > before + 40 }
            nodes[id - 1].cancel()
            _ = await nodes[id - 1].result
            nodes[id - 1] = start(id)
        }
        isOver.withLock { $0 = true }
        var total = 0
        for writer in writers { total += try await writer.value }
        #expect(try await ann.query(Bank.Balance(account: "ann")) == total)
        #expect(
            await code { try await ann.until(Bank.Balance(account: "ann"), within: .seconds(5)) { $0 == nil } }
                == .deadlineExceeded)
        watching.cancel()
        try await watching.value
        let waiting = Task { await code { try await ann.until(Bank.Balance(account: "ann")) { $0 == nil } } }
        await ann.close()
        #expect(await waiting.value != nil)
        for node in nodes { node.cancel() }
        for node in nodes { _ = await node.result }
    }

    @Test("A plain state machine has clients, administration, health checks and regular backups")
    func plainMachine() async throws {
        var options = NodeOptions<Counter>()
        options.clients.allowCommands()
        options.clients.allow(Total.self)
        let (backups, health) = (lab.directory.file("backups"), lab.directory.file("health"))
        try FileManager.default.createDirectory(atPath: backups, withIntermediateDirectories: false)
        options.backup = BackupSettings(directory: backups, interval: .seconds(1))
        options.backup?.encrypt = ["base64"]
        options.backup?.upload = ["cp", "{file}", lab.directory.file("{name}")]
        options.backup?.fetch = ["cat", lab.directory.file("{name}")]
        options.health = health
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: addresses[0], tls: lab.files(1),
            members: [1: addresses[0]], options: options, logger: lab.logger
        ) { node in
            let client = try client(Counter.self, "app")
            async let reached = client.until(Total()) { $0 == 5 }
            #expect(try await client.write(.init(amount: 5)) == 5)
            #expect(try await client.query(Total(), .atLeast(reached.index)) == 5)
            await client.close()
            try await withAdminClient(endpoints: [addresses[0]], tls: files(.admin, "ops")) { admin in
                try await eventually("a backup is reported") {
                    try await admin.status(of: addresses[0], timeout: .seconds(60)).backups?.count ?? 0 > 0
                }
            }
            #expect(FileManager.default.fileExists(atPath: health))
            let names = try FileManager.default.contentsOfDirectory(atPath: lab.directory.path)
            #expect(names.contains { $0.hasSuffix(".snapshot.enc") })
        }
    }

    @Test("Waits leave a client's connection to its commands, and NaN is no change")
    func waits() async throws {
        var options = NodeOptions<Counter>()
        options.clients.allowCommands()
        options.clients.allow(Mean.self)
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: addresses[0], tls: lab.files(1),
            members: [1: addresses[0]], options: options, logger: lab.logger
        ) { _ in
            let (client, answerCount, count) = (try client(Counter.self, "app"), Locked(0), 1100)
            try await client.write(.init(amount: 1))
            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<count {
                    group.addTask {
                        try await client.until(Mean()) { mean in
                            answerCount.withLock { $0 += 1 }
                            return mean == 1
                        }
                    }
                }
                try await eventually("all wait", limit: .seconds(200)) { answerCount.withLock { $0 >= count } }
                try await withAdminClient(endpoints: [addresses[0]], tls: files(.admin, "ops")) { admin in
                    try await eventually("commands, waits and this call have four connections") {
                        try await admin.status(of: addresses[0], timeout: .seconds(60)).activity?.connectionCount ?? 0
                            >= 4
                    }
                }
                for _ in 1...2 { try await client.write(.init(amount: 1)) }
            }
            #expect(answerCount.withLock { $0 } == 2 * count)
            await client.close()
        }
    }

    @Test("The timers of a skipped entry are held; only an administrator lists, drops and resumes, and is recorded")
    func repairs() async throws {
        var options = NodeOptions<Alarms>()
        options.audit = lab.directory.file("audit")
        func run(skipping ids: Set<LogID>, _ body: @escaping @Sendable (RaftNode<Alarms>) async throws -> Void)
            async throws
        {
            try await withRaftNode(
                id: 1, directory: lab.data(1), machine: Alarms(), listen: addresses[0], tls: lab.files(1),
                members: [1: addresses[0]], options: options,
                configure: { ($0.skippedEntries, $0.raisesClusterVersion) = (ids, false) }, logger: lab.logger, body)
        }
        let stop = try await #require(throws: RaftError.self) {
            try await run(skipping: []) { node in
                try await node.untilLeader()
                try await node.propose(.init(names: ["first", "bad", "last"]))
                try await Task.sleep(for: .seconds(1000))
            }
        }
        let named = try #require(stop.message.firstMatch(of: /entry (\d+)@(\d+): timer (\w+) .* has thrown/))
        let (entry, bad) = (LogID(term: Term(UInt64(named.2)!), index: LogIndex(UInt64(named.1)!)), String(named.3))
        try await run(skipping: [entry]) { node in
            async let _ = node.performEffects { name, _ in if name == "last" { throw Unexpected("no route") } }
            let timeout = Duration.seconds(120)
            try await withAdminClient(endpoints: [addresses[0]], tls: files(.client, "app")) { other in
                #expect(await code { try await other.repair(.init(.resumeAllTimers), timeout: .seconds(2)) } != nil)
            }
            try await withAdminClient(endpoints: [addresses[0]], tls: files(.admin, "ops")) { admin in
                @Sendable func status() async throws -> ApplicationStatus? {
                    try await admin.status(of: addresses[0], timeout: timeout).application
                }
                try await eventually("all are held") { try await status()?.heldTimerCount == 3 }
                let timers = try await admin.list(.init(isForEffects: false, limit: 2), timeout: timeout)
                #expect(timers.count == 3 && timers.items.map(\.value) == [#""first""#, #""bad""#])
                try await admin.repair(.init(.dropTimer, id: bad), timeout: timeout)
                #expect(await code { try await admin.repair(.init(.dropTimer, id: bad), timeout: timeout) } == .refused)
                try await admin.repair(.init(.resumeAllTimers), timeout: timeout)
                try await node.state.until { $0.fired == ["first", "last"] }
                try await eventually("one effect is done, and the other fails") {
                    guard let found = try await status() else { return false }
                    return found.effectCount == 1 && found.problems.last?.contains("no route") == true
                }
                let effect = try await admin.list(.init(isForEffects: true, limit: 1), timeout: timeout).items[0]
                #expect(effect.value == #""last""# && effect.failureCount > 0)
                try await admin.repair(.init(.dropEffect, id: effect.id), timeout: timeout)
                try await eventually("nothing is left") {
                    try await status().map { $0.effectCount + $0.timerCount + $0.heldTimerCount == 0 } == true
                }
                try await admin.repair(.init(.resumeAllTimers), timeout: timeout)
            }
        }
        let audit = try String(contentsOfFile: lab.directory.file("audit"), encoding: .utf8)
        #expect(audit.contains(#"ops","event":"application","action":"drop timer \#(bad)","result":"done""#))
        #expect(!audit.contains(#"app","event":"application""#))
    }

    @Test("A recovery that an old member has refused is not tried again at the next start")
    func refusedOrder() async throws {
        let members: InitialMembers = [1: addresses[0], 2: addresses[1]]
        try await lab.run(1, listen: addresses[0], members: members) { first in
            try await lab.run(2, listen: addresses[1], members: members) { _ in
                _ = try await first.state.until { _ in true }
            }
        }
        let new = lab.directory.file("new")
        let order = RecoveryOrder(from: lab.data(1), into: new, address: nil)
        try order.write()
        let error = await #expect(throws: RaftError.self) {
            try await order.carryOut(
                settings: Configuration(id: 1, cluster: "test"), ask: { _ in [OldMember(2, end: .newer)] },
                machine: { Counter() })
        }
        #expect(error?.message.contains("recover from node 2") == true)
        #expect(try RecoveryOrder(for: new) == nil)
    }

    @Test("A program starts on a recovered directory with its first list of members")
    func recovered() async throws {
        let members: InitialMembers = [1: addresses[0], 2: addresses[1]]
        try await lab.run(1, listen: addresses[0], members: members) { first in
            try await lab.run(2, listen: addresses[1], members: members) { _ in
                _ = try await first.state.until { _ in true }
            }
        }
        let new = lab.directory.file("new")
        try RecoveryOrder(from: lab.data(1), into: new, address: nil).write()
        for total in 1...2 {
            let output = try await withRaftNode(
                id: 1, directory: new, machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1), members: members,
                logger: lab.logger
            ) { try await RuntimeLab.add(1, $0) }
            #expect(output == total)
        }
        try await withRaftNode(
            id: 1, directory: new, machine: Counter(), listen: addresses[0], tls: lab.files(1), members: members,
            logger: lab.logger
        ) { node in
            try await node.untilLeader()
            let attemptCount = Locked(0)
            // An answer that comes too late counts as none.
            try await eventually("an empty member refuses to begin a second cluster") {
                attemptCount.withLock { $0 += 1 }
                let empty = lab.directory.file("empty-\(attemptCount.withLock { $0 })")
                do {
                    try await withRaftNode(
                        id: 2, directory: empty, machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(2),
                        members: members, logger: lab.logger
                    ) { _ in }
                    return false
                } catch {
                    return "\(error)".contains("would begin a second one")
                }
            }
        }
    }

    @Test("A node without rules tells a client so")
    func mistakes() async throws {
        try await lab.run(listen: addresses[0], members: [1: addresses[0]]) { _ in
            let client = try client(Counter.self, "app")
            let error = await #expect(throws: RaftClientError.self) { try await client.write(.init(amount: 1)) }
            #expect(error?.message.contains("options.clients") == true)
            await client.close()
        }
    }
}
