import Foundation
import TestSupport
import Testing

@testable import RaftActors

private struct Purse: ReplicatedActor {
    static let kind = "purse"
    static let messages: [any ActorMessage<Self>.Type] = [Pay.self, Promise.self, Give.self]
    static let queries: [any ActorQuery<Self>.Type] = [Coins.self]
    typealias Effect = String
    var keys: [String] = []

    mutating func fire(_ receiver: String, in context: inout Context) { context.request(receiver) }
}

private struct Pay: ActorMessage {
    static let name = "pay"
    var key = ""

    func apply(to purse: inout Purse) -> Int {
        if key.isEmpty || !purse.keys.contains(key) { purse.keys.append(key) }
        return purse.keys.count
    }
}

private struct Promise: ActorMessage {
    static let name = "promise"
    var receiver: String

    func apply(to purse: inout Purse, in context: inout Purse.Context) -> String? {
        context.setTimer(receiver, after: .milliseconds(1))
        return context.caller
    }
}

private struct Give: ActorMessage {
    static let name = "give"
    var receivers: [String]

    func apply(to purse: inout Purse, in context: inout Purse.Context) {
        for id in receivers { context.send(Pay(), to: id) }
    }
}

private struct Coins: ActorQuery {
    static let name = "coins"
    func answer(from purse: Purse) -> Int { purse.keys.count }
}

/// The `Purse` of a release that the hosts do not run.
private struct Wallet: ReplicatedActor {
    static let kind = "purse"
    static let messages: [any ActorMessage<Self>.Type] = [Fold.self]
    static let queries: [any ActorQuery<Self>.Type] = [Cards.self]

    struct Fold: ActorMessage {
        static let name = "fold"
        func apply(to wallet: inout Wallet) {}
    }
    struct Cards: ActorQuery {
        static let name = "cards"
        func answer(from wallet: Wallet) -> Int { 0 }
    }
}

/// The `Purse` of a release that would split the replicas.
private struct FilledPurse: ReplicatedActor {
    static let kind = "purse"
    static let messages: [any ActorMessage<Self>.Type] = []
    var keys: [String] = []
    var bonus: Int? = 20
}

/// Has one attempt for its effect.
private struct Mailer: ReplicatedActor {
    static let kind = "mailer"
    static let messages: [any ActorMessage<Self>.Type] = [Mail.self]
    typealias Effect = String
    static func limits(of effect: String) -> EffectLimits { EffectLimits(maximumAttempts: 1) }

    struct Mail: ActorMessage {
        static let name = "mail"
        func apply(to mailer: inout Mailer, in context: inout Mailer.Context) { context.request("hello") }
    }
}

private enum Office: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Purse.self, Mailer.self]
    static let groupCount = 1
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { true }
}

private enum Town<Kind: ReplicatedActor>: ActorService {
    static var actors: [any ReplicatedActor.Type] { [Kind.self] }
    static var groupCount: Int { 2 }
    static var replicaCount: Int { 1 }
    static func allows(_ call: ActorCall) -> Bool { call.id != "mayor" }
}

private enum Sleepy: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Purse.self]
    static let groupCount = 2
    static let replicaCount = 1
    static let isAsleep = Locked(false)
    static let alarm = DispatchSemaphore(value: 0)

    static func allows(_ call: ActorCall) -> Bool {
        guard call.id == "sleeper", !isAsleep.withLock({ $0 }) else { return true }
        isAsleep.withLock { $0 = true }
        alarm.wait()
        return true
    }
}

private enum City: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Purse.self]
    static func allows(_ call: ActorCall) -> Bool { true }
}

@Suite("Hosts and clients of replicated actors", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct ActorHostTests {
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.23.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private let town = Town<Purse>.self
    private var ann: TLSFiles { lab.files(9) }

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: "ann"))
            .write(certificate: ann.certificate, key: ann.key)
    }

    private func address(_ id: NodeID) -> String { "\(ip):2300\(id)" }

    private func host<Service>(
        _ service: Service.Type, _ id: NodeID = 1, options: HostOptions = HostOptions(),
        _ body: @escaping @Sendable (ActorHost<Service>) async throws -> Void
    ) async throws {
        try await withActorHost(
            service, id: id, directory: lab.data(id), listen: address(id), tls: lab.files(id),
            hosts: Dictionary([1, id].map { ($0, address($0)) }) { $1 }, bootstrap: id == 1, options: options,
            logger: lab.logger
        ) { host in
            try await host.untilReady(within: patience)
            try await body(host)
        }
    }

    private func client<Service>(_ service: Service.Type, _ body: (ActorClient<Service>) async throws -> Void)
        async throws
    {
        var options = RaftClientOptions()
        options.timeout = patience
        try await withActorClient(service, endpoints: [address(1)], tls: ann, options: options, body)
    }

    private func expect(_ code: RaftClientError.Code, _ text: String, _ body: () async throws -> some Any) async {
        let error = await #expect(throws: RaftClientError.self, "\(text)") { _ = try await body() }
        // On a busy machine an attempt can time out, and the client then cannot know that it was refused, too.
        let isRepeated = error?.code == .outcomeUnknown && error?.message.contains("an earlier attempt") == true
        let isRight = error?.code == code || isRepeated
        #expect(isRight && error?.message.contains(text) == true, "\(String(describing: error))")
    }

    @Test("Actors move to an added host under messages, and effects send messages between the hosts")
    func growth() async throws {
        let ids = (1...8).map { "p\($0)" }
        try await host(town) { first in
            try await host(town, 2) { second in
                for host in [first, second] {
                    host.onEffect(of: Purse.self) { receiver, _, key, _ in
                        try await host.actor(Purse.self, receiver).send(Pay(key: key))
                    }
                }
                try await client(town) { client in
                    var count = 0
                    repeat {
                        count += 1
                        for id in ids { #expect(try await client.actor(Purse.self, id).send(Pay()) == count) }
                        try await Task.sleep(for: .milliseconds(300))
                    } while first.status.groupCount != 1 || second.status.leaderCount != 1
                    for id in ids {
                        #expect(try await client.actor(Purse.self, id).query(Coins()) == count)
                        let caller = try await client.actor(Purse.self, id).send(Promise(receiver: "fund"))
                        #expect(caller == "raft://test/client/ann")
                    }
                    try await client.actor(Purse.self, "fund").until(Coins(), within: patience) { $0 == ids.count }
                }
            }
        }
    }

    @Test("An effect waits for the handler of its kind, and uses up no attempts while only other kinds have one")
    func lateHandler() async throws {
        try await host(Office.self) { host in
            let attempts = AsyncStream.makeStream(of: Int.self)
            host.onEffect(of: Purse.self) { _, _, _, attempt in attempts.continuation.yield(attempt.number) }
            try await host.actor(Mailer.self, "m").send(Mailer.Mail(), timeout: patience)
            // The group starts its effects in order, so the mail has had its turn once this one runs.
            _ = try await host.actor(Purse.self, "p").send(Promise(receiver: "fund"), timeout: patience)
            var numbers = attempts.stream.makeAsyncIterator()
            #expect(await numbers.next() == 1)
            host.onEffect(of: Mailer.self) { _, _, _, attempt in attempts.continuation.yield(attempt.number) }
            #expect(await numbers.next() == 1)
        }
    }

    @Test("A host that stops gives up no effect, however long another one takes to end")
    func stopDuringEffects() async throws {
        let begun = AsyncStream.makeStream(of: String.self)
        try await host(Office.self) { host in
            host.onEffect(of: Mailer.self) { _, _, _, _ in
                begun.continuation.yield(Mailer.kind)
                try await Task.sleep(for: .seconds(9000))
            }
            host.onEffect(of: Purse.self) { _, _, _, _ in
                begun.continuation.yield(Purse.kind)
                try? await Task.sleep(for: .seconds(9000))
                usleep(1_000_000)
            }
            try await host.actor(Mailer.self, "m").send(Mailer.Mail(), timeout: patience)
            _ = try await host.actor(Purse.self, "p").send(Promise(receiver: "fund"), timeout: patience)
            for await _ in begun.stream.prefix(2) {}
        }
        try await host(Office.self) { host in
            host.onEffect(of: Mailer.self) { _, _, _, _ in begun.continuation.yield(Mailer.kind) }
            #expect(await begun.stream.first { _ in true } == Mailer.kind)
        }
    }

    @Test("Once a host has begun to stop, an attempt that fails gives up nothing")
    func failureDuringStop() async throws {
        let hasBegun = Locked(false)
        let isRepeated = Locked(false)
        let closed = AsyncStream.makeStream(of: Void.self)
        try await host(Office.self) { host in
            defer { closed.continuation.finish() }
            host.onEffect(of: Mailer.self) { _, _, _, _ in
                hasBegun.withLock { $0 = true }
                for await _ in closed.stream {}
                throw Unexpected("the mail client is closed")
            }
            try await host.actor(Mailer.self, "m").send(Mailer.Mail(), timeout: patience)
            try await eventually("the effect begins") { hasBegun.withLock { $0 } }
            host.raft.applications.endEffects()
            closed.continuation.finish()
            // Long enough for the leader to give the effect up, if it would.
            try await Task.sleep(for: .milliseconds(500))
        }
        try await host(Office.self) { host in
            host.onEffect(of: Mailer.self) { _, _, _, _ in isRepeated.withLock { $0 = true } }
            try await eventually("the effect is repeated") { isRepeated.withLock { $0 } }
        }
    }

    @Test(
        "Near its memory limit a host creates no actors or keys, and serves the rest",
        .enabled(if: ProcessMemory.residentBytes != nil))
    func memoryLimit() async throws {
        try await host(town) { try await $0.actor(Purse.self, "old").send(Pay(), key: "first", timeout: patience) }
        var small = HostOptions()
        small.configuration.memoryLimitBytes = 1
        try await host(town, options: small) { host in
            var probeCount = 0
            while (try? await host.actor(Purse.self, "probe \(probeCount)").send(Pay(), timeout: patience)) != nil {
                probeCount += 1
                try await Task.sleep(for: .milliseconds(50))
            }
            let old = host.actor(Purse.self, "old")
            let error = await #expect(throws: RaftClientError.self) {
                try await old.send(Pay(), key: "second", timeout: patience)
            }
            #expect(error?.reason == .noMemory)
            #expect(try await old.send(Pay(), key: "first", timeout: patience) == 1)
            try await client(town) { client in
                // Together, so that batches have messages of both sorts.
                try await withThrowingDiscardingTaskGroup { tasks in
                    for number in 1...20 {
                        tasks.addTask { try await client.actor(Purse.self, "old").send(Pay()) }
                        tasks.addTask {
                            await expect(.refused, "host 1 is near its memory limit") {
                                try await client.actor(Purse.self, "new \(number)").send(Pay())
                            }
                        }
                    }
                }
            }
            #expect(try await host.ids(of: Purse.self, timeout: patience).count == 1 + probeCount)
        }
        try await host(town) { host in
            let count = try await host.actor(Purse.self, "old").send(Pay(), key: "second", timeout: patience)
            #expect(count == 22)
        }
    }

    @Test("A waiter is asked after messages to its own actor, and not after others")
    func waiters() async throws {
        let group = town.groupIndex(of: "purse", "watched")
        let neighbour = try #require((1...99).map { "p\($0)" }.first { town.groupIndex(of: "purse", $0) == group })
        try await host(town) { host in
            let node = try host.raft.group(GroupLayout(groupCount: 2, replicaCount: 1).names[group])
            let question = try ActorQuestion<Town<Purse>, Coins>(Coins(), of: "watched")
            let answers = Locked<[Int?]>([])
            node.state.add(StateWait(.linearizable, timeout: nil, topic: question.topic) { _ in }) { group, _ in
                let answer = try? question.answer(from: group)
                answers.withLock { $0.append(answer) }
                return false
            }
            for count in 1...3 {
                for _ in 1...5 { try await host.actor(Purse.self, neighbour).send(Pay(), timeout: patience) }
                try await host.actor(Purse.self, "watched").send(Pay(), timeout: patience)
                try await eventually("it hears of its own") { answers.withLock { $0.contains(count) } }
            }
            // The first read and the first pass ask it in any case.
            #expect(answers.withLock { $0.count } <= 2 + 3)
        }
    }

    @Test("A permission that hangs holds up no other group")
    func hangingPermission() async throws {
        let group = Sleepy.groupIndex(of: "purse", "sleeper")
        let other = try #require((1...99).map { "p\($0)" }.first { Sleepy.groupIndex(of: "purse", $0) != group })
        try await host(Sleepy.self) { _ in
            try await client(Sleepy.self) { client in
                async let late = client.actor(Purse.self, "sleeper").send(Pay())
                try await eventually("the hang", limit: patience) { Sleepy.isAsleep.withLock { $0 } }
                let count = try? await client.actor(Purse.self, other).send(Pay())
                Sleepy.alarm.signal()
                #expect(try await [count, late] == [1, 1])
            }
        }
    }

    @Test("Unknown, oversized, forbidden and misdirected calls are refused, and create no actor")
    func refusals() async throws {
        try await host(town) { host in
            try await client(town) { client in
                for count in [1_700_000, TransportLimits().maximumMessageBytes] {
                    let large = Pay(key: String(repeating: "x", count: count))
                    let limit = count == 1_700_000 ? "maximumCommandBytes" : "bytes"
                    await expect(.refused, limit) { try await client.actor(Purse.self, "a").send(large) }
                }
                await expect(.refused, "1 to 255") { try await client.actor(Purse.self, "").query(Coins()) }
                await expect(.notAuthorized, "may not") { try await client.actor(Purse.self, "mayor").send(Pay()) }
                await expect(.notAuthorized, "may not") { try await client.actor(Purse.self, "mayor").query(Coins()) }
            }
            try await client(Town<Wallet>.self) { client in
                let wallet = client.actor(Wallet.self, "a")
                await expect(.refused, "no message \"fold\"") { try await wallet.send(Wallet.Fold()) }
                await expect(.refused, "`queries`") { try await wallet.query(Wallet.Cards()) }
            }
            try await client(City.self) { client in
                await expect(.refused, "groupCount is 32") { try await client.actor(Purse.self, "a").send(Pay()) }
                await expect(.refused, "groupCount is 32") { try await client.actor(Purse.self, "a").query(Coins()) }
            }
            let wrong = host.raft.client(of: "actors-\(1 - town.groupIndex(of: "purse", "a"))-of-2").actor(
                Purse.self, "a")
            await expect(.refused, "belongs to group") { try await wrong.send(Pay(), timeout: patience) }
            await expect(.refused, "belongs to group") { try await wrong.query(Coins(), timeout: patience) }
            for name in host.raft.groupNames {
                let count = try await host.raft.group(name).read { $0.actorCount }
                #expect(count == 0)
            }
        }
    }

    @Test("A host keeps its actors, and starts neither with another group count nor anew on an emptied directory")
    func restarts() async throws {
        for count in 1...2 {
            try await host(town) { host in
                let reply = try await host.actor(Purse.self, "mayor").send(Pay(), timeout: patience)
                #expect(reply == count)
            }
            let error = await #expect(throws: RaftError.self) { try await host(City.self) { _ in } }
            #expect(error?.message.contains("set it to 2") == true)
        }
        try FileManager.default.removeItem(atPath: lab.data(1))
        let error = await #expect(throws: RaftError.self) { try await host(town) { _ in } }
        #expect(error?.message.contains("has had data there") == true)
    }

    @Test("A release with another initial state starts neither beside the earlier one nor on its data")
    func otherInitialState() async throws {
        let filled = Town<FilledPurse>.self
        try await host(town) { _ in
            let error = await #expect(throws: RaftError.self) { try await host(filled, 2) { _ in } }
            #expect(error?.message.contains("host 1: the state of purse begins with bonus = 20") == true)
        }
        let error = await #expect(throws: RaftError.self) { try await host(filled) { _ in } }
        #expect(error?.message.contains("bonus = 20") == true)
        try await host(town) { _ in }
    }

    @Test("Actors send each other messages while their groups move, and a key applies a message once")
    func messagesBetweenActors() async throws {
        let ids = (1...8).map { "p\($0)" }
        try await host(town) { first in
            try await host(town, 2) { second in
                try await client(town) { client in
                    var count = 0
                    repeat {
                        for id in ids + ids {
                            try await client.actor(Purse.self, id).send(Give(receivers: ids), key: "\(count)")
                        }
                        count += ids.count
                        try await Task.sleep(for: .milliseconds(300))
                    } while first.status.groupCount != 1 || second.status.leaderCount != 1
                    try await client.actor(Purse.self, "p1").send(Give(receivers: ids))
                    for id in ids {
                        let coins = try await client.actor(Purse.self, id).until(Coins()) { $0 > count }
                        #expect(coins.value == count + 1)
                    }
                    await expect(.refused, "used for another message") {
                        try await client.actor(Purse.self, "p1").send(Pay(), key: "0")
                    }
                }
            }
        }
    }

    @Test("An empty host begins no new service beside the backups of a lost one")
    func bootstrapBesideBackups() async throws {
        var options = HostOptions()
        options.backup = BackupSettings(directory: lab.directory.path)
        try Data([1]).write(to: URL(filePath: lab.directory.file("test-20261220T153715Z-1-1.snapshot.enc")))
        for _ in 1...2 {
            let error = await #expect(throws: RaftError.self) {
                try await withActorHost(
                    town, id: 1, directory: lab.data(1), listen: address(1), tls: lab.files(1), hosts: [1: address(1)],
                    bootstrap: true, options: options, logger: lab.logger
                ) { _ in }
            }
            #expect(error?.message.contains("has run before") == true)
        }
    }

    @Test("A single node runs the same actors, for itself and for clients")
    func singleNode() async throws {
        var options = NodeOptions<ActorGroup<City>>()
        options.clients.allowActors()
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: ActorGroup<City>(), listen: address(1), tls: lab.files(1),
            members: [1: address(1)], options: options, logger: lab.logger
        ) { node in
            try await withClusterClient(ActorGroup<City>.self, endpoints: [address(1)], tls: ann) { client in
                try await node.untilLeader()
                try await node.send(Give(receivers: ["c"]), to: "d")
                try await client.actor(Purse.self, "c").until(Coins()) { $0 == 1 }
                let purse = client.actor(Purse.self, "a")
                #expect(try await purse.send(Promise(receiver: "b"), timeout: patience) != nil)
                var seen: [Int] = []
                for try await coins in purse.changes(of: Coins()).prefix(2) {
                    seen.append(coins.value)
                    #expect(try await node.send(Pay(), to: "a") == seen.count)
                }
                #expect(seen == [0, 1])
            }
        }
    }
}
