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
private struct LaterCounter: ReplicatedApplication, Codable {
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
    let began = ContinuousClock.now
    let ids: [NodeID]
    /// How far each wall clock is ahead.
    let skews = Locked<[NodeID: Duration]>([:])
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
            snapshots: stores[id]!.1, peers: MemoryPeerMemory())
    }

    func counters() async throws -> [RaftNode<Counter>] {
        let nodes = try ids.map { try make(Counter(), configuration($0), .threads()) }
        for node in nodes { try await node.start() }
        return nodes
    }

    func application<Machine: ReplicatedApplication & Sendable>(_ machine: Machine, _ id: NodeID) async throws
        -> RaftNode<Machine>
    {
        let loops = NodeLoops.threads()
        var configuration = configuration(id)
        configuration.applicationVersion = Machine.firstVersion
        let clock = { @Sendable [skews, began] in
            LeaderTime(sinceEpoch: .seconds(1000) + began.duration(to: .now) + skews.withLock { $0[id] ?? .zero })
        }
        let node = try ApplicationEngine<Machine>(
            configuration, on: loops.loop, leaderTime: clock,
            logger: Logger(label: "test")
        ) { configuration throws(RaftError) in try make(HostedApplication(machine), configuration, loops) }
        try await node.raft.start()
        return node.makeProgramNode()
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

@Suite("Waiting, leading and effects on real threads", .live, .timeLimit(.minutes(20)))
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

    @Test("A removed node ends its streams, and refuses local reads and new waits")
    func removed() async throws {
        let nodes = try await Lab([1, 2, 3]).counters()
        try await add(1, nodes[0])
        let leader = try #require(nodes.first { $0.status.role == .leader })
        let removed = try #require(nodes.first { $0 !== leader })
        var totals = removed.state.changes { $0.total }.makeAsyncIterator()
        #expect(try await totals.next()?.value == 1)
        async let removal: Void = retrying { try await leader.membership.remove(removed.status.id) }
        let ended = await #expect(throws: RaftError.self) { try await totals.next() }
        try await removal
        let read = await #expect(throws: RaftError.self) { try await removed.read(.local) { $0.total } }
        let wait = await #expect(throws: RaftError.self) { try await removed.state.until(.local) { _ in true } }
        #expect([ended, read, wait].map { $0?.code } == [.notLeader, .notLeader, .notLeader])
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

    // An attempt that outlasts its timeout loses its slot, as any may on a busy machine. So the limit is checked without one.
    @Test("Effects keep to their limit, and one that hangs is cancelled and tried again", arguments: [false, true])
    func effects(oneHangs: Bool) async throws {
        let node = try await Lab([1]).application(Reminders(), 1)
        let seen = Locked((running: 0, most: 0, ids: [EffectID]()))
        let timeout = oneHangs ? Duration.milliseconds(300) : .seconds(3600)
        async let performing: Void = node.performEffects(maximumConcurrent: 3, timeout: timeout) {
            text, id in
            let isFirst = seen.withLock { seen in
                seen.running += 1
                seen.most = max(seen.most, seen.running)
                defer { seen.ids.append(id) }
                return !seen.ids.contains(id)
            }
            defer { seen.withLock { $0.running -= 1 } }
            try await Task.sleep(for: oneHangs && text == "0" && isFirst ? .seconds(1000) : .milliseconds(5))
        }
        _ = try await retrying { try await node.propose(.setMany(20)) }
        try await node.state.until { $0.fired.count == 20 }
        try await eventually("all are done") { try await node.propose(.cancel("")) == 0 }
        let end = seen.withLock { $0 }
        #expect(Set(end.ids).count == 20)
        #expect(oneHangs ? end.ids.count > 20 : end.most <= 3)
        await #expect(throws: RaftError.self) { try await node.performEffects { _, _ in } }
        await node.stop()
        try await performing
    }

    @Test("A cancelled attempt is repeated even if it returns without an error")
    func cancelledAttempt() async throws {
        let node = try await Lab([1]).application(Reminders(), 1)
        let highest = Locked(0)
        async let performing: Void = node.performEffects(timeout: .milliseconds(200)) { _, _, attempt in
            highest.withLock { $0 = max($0, attempt.number) }
            try? await Task.sleep(for: .seconds(1000))
        }
        _ = try await retrying { try await node.propose(.set("a", after: .zero)) }
        try await eventually("it is repeated") { highest.withLock { $0 > 1 } }
        #expect(node.applicationEngine.gauges["failing_effects"] == 1)
        await node.stop()
        try await performing
    }

    @Test("A wrong clock moves no time, and a timeout does not turn forwarding off", arguments: [1, 2] as [NodeID])
    func wrongClock(of wrong: NodeID) async throws {
        let lab = Lab([1, 2])
        lab.skews.withLock { $0[wrong] = .seconds(1_000_000) }
        let nodes = [try await lab.application(Reminders(), 1), try await lab.application(Reminders(), 2)]
        for node in nodes {
            try await eventually("the command is applied") {
                (try? await node.propose(.cancel(""), options: .init(timeout: .seconds(60), forwarding: .toLeader())))
                    != nil
            }
        }
        let times = try await nodes[0].state.first { $0.times }.value
        #expect(times.count >= 2 && times.allSatisfy { (.seconds(1000)..<(.seconds(10_000))).contains($0.sinceEpoch) })
        try await eventually("the clock is named") {
            nodes.contains {
                $0.applicationEngine.agendaStatus?.problems.contains { $0.contains("clock of node \(wrong)") } == true
            }
        }
        try await eventually("a follower refuses a command that names the current term") {
            guard let follower = nodes.first(where: { $0.status.role == .follower }) else { return false }
            do throws(RaftError) {
                try await follower.propose(.cancel(""), options: .init(term: follower.status.currentTerm))
                return false
            } catch {
                return error.code == .notLeader || error.code == .leaderChanged
            }
        }
        for node in nodes { await node.stop() }
    }

    @Test("An operator sets the time back once, and it stays there after a restart", arguments: [true, false])
    func reset(movesTimers: Bool) async throws {
        let lab = Lab([1])
        lab.skews.withLock { $0[1] = .seconds(1_000_000) }
        var node = try await lab.application(Reminders(), 1)
        func view() async throws -> AgendaView<Reminders> {
            try await withCheckedThrowingContinuation { task in
                node.applicationEngine.viewAgenda(timeout: nil) { task.resume(with: $0) }
            }
        }
        func reset(_ view: AgendaView<Reminders>) async -> String? {
            await withCheckedContinuation { task in
                view.carryOut(.resetTime(movesTimers: movesTimers)) { task.resume(returning: $0?.message) }
            }
        }
        _ = try await retrying { try await node.propose(.set("a", after: .seconds(50_000))) }
        lab.skews.withLock { $0 = [:] }
        try await eventually("the offset shows") { [node] in
            node.applicationEngine.gauges["time_offset_seconds"] ?? 0 > 990_000
        }
        let before = try await view()
        #expect(await reset(before) == nil)
        #expect(await reset(before)?.contains("not ahead") == true)
        try await node.propose(.cancel(""))
        await node.stop()
        node = try await lab.application(Reminders(), 1)
        _ = try await retrying { try await node.propose(.cancel("")) }
        #expect(try await node.read { $0.times.map { $0.sinceEpoch < .seconds(10_000) } } == [false, true, true])
        let due = try #require(try await view().timers(limit: 1).first?.due).sinceEpoch
        #expect((due - .seconds(movesTimers ? 51_000 : 1_051_000)).magnitude < .seconds(1000))
        await node.stop()
    }

    @Test("Waits that have ended keep nothing, although no entry arrives")
    func memory() async throws {
        final class Token: Sendable {
            let count: Locked<Int>
            init(_ count: Locked<Int>) { self.count = count }
            deinit { count.withLock { $0 += 1 } }
        }
        let node = try await Lab([1]).counters()[0]
        try await add(1, node)
        let (looked, released) = (Locked(Set<Int>()), Locked(0))
        try await withThrowingTaskGroup { group in
            for number in 0..<90 {
                group.addTask {
                    let look = { @Sendable [token = Token(released)] in
                        withExtendedLifetime(token) { _ = looked.withLock { $0.insert(number) } }
                        return false
                    }
                    switch number % 3 {
                    case 0: _ = try? await node.state.until(within: .seconds(9000)) { _ in look() }
                    case 1: _ = try? await node.until { _ in look() }
                    default: _ = try? await node.state.until(.atLeast(9000)) { _ in look() }
                    }
                }
            }
            try await eventually("all wait") { looked.withLock { $0.count == 60 } }
            group.cancelAll()
        }
        try await eventually("all are released") { released.withLock { $0 == 90 } }
        await node.stop()
    }

    @Test("NaN is no change")
    func notANumber() async throws {
        let node = try await Lab([1]).counters()[0]
        var values: [Double] = []
        try await withThrowingTaskGroup { group in
            for try await seen in node.state.changes(of: { $0.total < 3 ? Double.nan : 1 }) {
                if values.isEmpty { group.addTask { for _ in 1...3 { try await add(1, node) } } }
                values.append(seen.value)
                if seen.value == 1 { break }
            }
        }
        #expect(values.count == 2)
        await node.stop()
    }

    @Test("A Codable command is shown as JSON, with or without an envelope")
    func shown() {
        let command = Counter.Add(amount: -3)
        for content in [.bare(command), .command(command, .unstamped, caller: "a")]
            as [HostedCommand<Counter.Add>.Content]
        {
            var bytes: [UInt8] = []
            HostedCommand(content, requiredVersion: 0).encode(into: &bytes)
            #expect(ProgramEntry(bytes[...]).content == .json(#"{"amount":-3}"#))
        }
        #expect(ProgramEntry([1, 2]).content == .bytes([1, 2]))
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
        #expect(
            try await retrying { try await first.propose(.init(amount: 2), options: .init(forwarding: .toLeader())) }
                == 3)
        let refusal = await #expect(throws: RaftError.self) { try await first.propose(.init(amount: 4, isLater: true)) }
        #expect(refusal?.code == .unsupportedByMembers)
        try await old[1].state.until { $0.total == 3 }
        await old[1].stop()
        let second = try await lab.application(LaterCounter(), 2)
        _ = try await retrying {
            try await second.propose(.init(amount: 4, isLater: true), options: .init(forwarding: .toLeader()))
        }
        for node in [first, second] { try await node.state.until { $0.total == 7 } }
        for node in [first, second] { await node.stop() }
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
