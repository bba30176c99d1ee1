import Logging
import TestSupport
import Testing

@testable import RaftApplication

/// The first version of a program.
private struct Counter: StateMachine, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    var total = 0
    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

/// The second one, which can also add later.
private struct LaterCounter: Application, Codable {
    struct Add: ReplicatedCommand, Codable {
        var amount: Int
        var isLater: Bool?
        var requiredVersion: UInt32 { isLater == nil ? 0 : 1 }
    }
    static let firstVersion: UInt32 = 1
    var total = 0
    mutating func apply(_ command: Add, in context: inout Context) -> Int {
        if command.isLater == true { context.setTimer(command.amount, after: .zero) } else { total += command.amount }
        return total
    }
    mutating func fire(_ amount: Int, in context: inout Context) { total += amount }
}

/// Nodes in memory, whose data outlives them.
private struct Lab {
    let network = LocalNetwork()
    let ids: [NodeID]
    private let stores: [NodeID: (MemoryLogStore, MemorySnapshotStore)]

    init(_ ids: [NodeID]) {
        self.ids = ids
        stores = Dictionary(uniqueKeysWithValues: ids.map { ($0, (MemoryLogStore(), MemorySnapshotStore())) })
    }

    func configuration(_ id: NodeID) -> Configuration {
        var configuration = Configuration(id: id)
        configuration.electionTimeout = .milliseconds(300)...(.milliseconds(600))
        configuration.heartbeatInterval = .milliseconds(50)
        return configuration
    }

    func make<Machine>(_ machine: sending Machine, _ configuration: Configuration, _ loops: NodeLoops) throws(RaftError)
        -> RaftNode<Machine>
    {
        let id = configuration.id
        return try RaftNode(
            configuration: configuration, machine: machine, store: stores[id]!.0,
            transport: network.transport(for: id, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: ids.map { .init(id: $0, address: "n:\($0)") }),
            snapshots: stores[id]!.1)
    }

    func counters() async throws -> [RaftNode<Counter>] {
        let nodes = try ids.map { try make(Counter(), configuration($0), .threads()) }
        for node in nodes { try await node.start() }
        return nodes
    }

    func application<Machine: Application & Sendable>(_ machine: Machine, _ id: NodeID) async throws -> ApplicationNode<
        Machine
    > {
        let loops = NodeLoops.threads()
        var configuration = configuration(id)
        configuration.applicationVersion = Machine.firstVersion
        let clock = { @Sendable in LeaderTime(sinceEpoch: loops.loop.now) }
        let node = try ApplicationNode<Machine>(
            configuration, on: loops.loop, wallClock: clock,
            logger: Logger(label: "test")
        ) { configuration throws(RaftError) in try make(HostedApplication(machine), configuration, loops) }
        try await node.raft.start()
        return node
    }
}

/// Repeats a call while it certainly had no effect.
private func retrying<Value>(_ body: () async throws -> Value) async throws -> Value {
    while true {
        do { return try await body() } catch let error as RaftError
            where error.outcome == .nothingHappened && error.code != .cancelled
        {
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}

private func add(_ amount: Int, _ node: RaftNode<Counter>) async throws {
    _ = try await retrying { try await node.propose(.init(amount: amount), options: .init(forwarding: .toLeader())) }
}

@Suite("Waiting, leading and effects on real threads", .live, .timeLimit(.minutes(5)))
struct WaitingTests {
    @Test(
        "Each of many waits ends with a state that meets its condition, on any member and from before the first leader")
    func until() async throws {
        let nodes = try await Lab([1, 2, 3]).counters()
        try await withThrowingTaskGroup { group in
            for number in 0..<900 {
                group.addTask {
                    let (node, wanted) = (nodes[number % 3], number % 30 + 1)
                    let seen = try await node.state.first { $0.total >= wanted ? $0.total : nil }
                    let elsewhere = try await nodes[0].read(.atLeast(seen.index)) { $0.total }
                    #expect(seen.value >= wanted && elsewhere >= seen.value)
                }
            }
            for _ in 1...30 { try await add(1, nodes[0]) }
            try await group.waitForAll()
        }
        for node in nodes { await node.stop() }
    }

    @Test("A wait ends with its timeout, its task, or the node")
    func ends() async throws {
        let node = try await Lab([1]).counters()[0]
        func code(within timeout: Duration? = nil) async -> RaftError.Code? {
            await #expect(throws: RaftError.self) { try await node.state.until(within: timeout) { $0.total > 0 } }?.code
        }
        #expect(await code(within: .milliseconds(30)) == .deadlineExceeded)
        let cancelled = Task { await code() }
        let stopped = Task { await code(within: .seconds(Int64.max)) }
        try await Task.sleep(for: .milliseconds(50))
        cancelled.cancel()
        #expect(await cancelled.value == .cancelled)
        await node.stop()
        #expect(await stopped.value == .stopped)
        #expect(await code() == .stopped)
    }

    @Test("A stream has the first value and then only different ones, with growing indexes")
    func changes() async throws {
        let node = try await Lab([1]).counters()[0]
        var stream = node.state.changes { $0.total > 1 ? $0.total : nil }.makeAsyncIterator()
        let first = try #require(try await stream.next())
        for amount in [1, 0, 4, 0] { try await add(amount, node) }
        let second = try #require(try await stream.next())
        #expect(first.value == nil && second.value == 5 && second.index > first.index)
        await node.stop()
        await #expect(throws: RaftError.self) { try await stream.next() }
    }

    @Test("A leader's task sees all earlier commands, is cancelled with the leadership, and passes its errors on")
    func whileLeader() async throws {
        let nodes = try await Lab([1, 2, 3]).counters()
        try await add(7, nodes[0])
        let running = Locked<[NodeID: Int]>([:])
        try await withThrowingTaskGroup { group in
            for node in nodes {
                group.addTask {
                    try await node.whileLeader { _ in
                        let total = try await node.read(.local) { $0.total }
                        running.withLock { $0[node.status.id] = total }
                        defer { running.withLock { $0[node.status.id] = nil } }
                        try await Task.sleep(for: .seconds(1000))
                    }
                }
            }
            for target in [1, 2, 3, 1] as [NodeID] {
                try await eventually("only node \(target) runs its task") {
                    for node in nodes { try? await node.leadership.transfer(to: target) }
                    return running.withLock { $0 } == [target: 7]
                }
            }
            group.cancelAll()
            try await group.waitForAll()
        }
        #expect(running.withLock { $0.isEmpty })
        await #expect(throws: Unexpected.self) {
            try await withThrowingTaskGroup { group in
                for node in nodes { group.addTask { try await node.whileLeader { _ in throw Unexpected("its own") } } }
                try await group.next()
            }
        }
        for node in nodes { await node.stop() }
    }

    @Test("Effects keep to their limit, and one that hangs is cancelled and tried again")
    func effects() async throws {
        let node = try await Lab([1]).application(Reminders(), 1)
        let seen = Locked((running: 0, most: 0, ids: [EffectID]()))
        async let performing: Void = node.performEffects(maximumConcurrent: 3, timeout: .milliseconds(300)) {
            text, id in
            let isFirst = seen.withLock { seen in
                seen.running += 1
                seen.most = max(seen.most, seen.running)
                defer { seen.ids.append(id) }
                return !seen.ids.contains(id)
            }
            defer { seen.withLock { $0.running -= 1 } }
            try await Task.sleep(for: text == "0" && isFirst ? .seconds(1000) : .milliseconds(5))
        }
        _ = try await retrying { try await node.propose(.setMany(20)) }
        try await node.until { $0.fired.count == 20 }
        try await eventually("all are done") { try await node.propose(.cancel("")) == 0 }
        #expect(seen.withLock { $0.most <= 3 && $0.ids.count > 20 && Set($0.ids).count == 20 })
        await #expect(throws: RaftError.self) { try await node.performEffects { _, _ in } }
        await node.raft.stop()
        try await performing
    }

    @Test("A state machine becomes an application member by member, and its new entries wait for the last one")
    func upgrade() async throws {
        let lab = Lab([1, 2])
        let old = try await lab.counters()
        try await add(1, old[0])
        _ = try await old[0].state.until { $0.total == 1 }
        try await old[0].triggerSnapshot()
        await old[0].stop()
        let first = try await lab.application(LaterCounter(), 1)
        #expect(try await retrying { try await first.propose(.init(amount: 2)) } == 3)
        let refusal = await #expect(throws: RaftError.self) { try await first.propose(.init(amount: 4, isLater: true)) }
        #expect(refusal?.code == .unsupportedByMembers)
        try await old[1].state.until { $0.total == 3 }
        await old[1].stop()
        let second = try await lab.application(LaterCounter(), 2)
        _ = try await retrying { try await second.propose(.init(amount: 4, isLater: true)) }
        for node in [first, second] { try await node.until { $0.total == 7 } }
        for node in [first, second] { await node.raft.stop() }
    }

    @Test("Every prefix of an entry is refused or decoded, and an unknown kind is refused")
    func decoding() throws {
        typealias Entry = HostedCommand<Counter.Add>
        let time = LeaderTime(sinceEpoch: .seconds(5))
        for content in [
            .command(.init(amount: 1), time, caller: "a"), .upkeep(time, done: [EffectID(index: 1, number: 2)]),
        ] as [Entry.Content] {
            var (bytes, again) = ([UInt8](), [UInt8]())
            Entry(content, requiredVersion: 0).encode(into: &bytes)
            try Entry(decoding: bytes[...]).encode(into: &again)
            #expect(again == bytes)
            for count in 0..<bytes.count where count != 13 {
                #expect(throws: RaftError.self) { try Entry(decoding: bytes[..<count]) }
            }
            bytes[4] = 9
            #expect(throws: RaftError.self) { try Entry(decoding: bytes[...]) }
        }
    }
}
