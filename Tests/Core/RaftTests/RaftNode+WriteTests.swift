import Logging
import TestSupport
import Testing

@testable import Raft

/// Members in one process, for any state machine.
private struct Members<Machine: StateMachine & Sendable> {
    let network = LocalNetwork()
    var nodes: [RaftNode<Machine>] = []

    /// - Parameter count: how many of the three voters are started.
    init(
        starting count: Int = 3, _ machine: () -> Machine, configure: (inout Configuration) -> Void = { _ in }
    ) async throws {
        for id in [1, 2, 3].prefix(count).map({ NodeID($0) }) {
            let loops = NodeLoops.threads(name: "node-\(id)")
            var configuration = LocalCluster.configuration(id)
            configure(&configuration)
            var logger = Logger(label: "test")
            logger.logLevel = .critical
            let node = try RaftNode(
                configuration: configuration, machine: machine(), store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops.loop), loops: loops,
                bootstrap: LocalCluster.members([1, 2, 3]), snapshots: nil, peers: MemoryPeerMemory(), logger: logger)
            try await node.start()
            nodes.append(node)
        }
    }

    /// Waits for a leader, and returns it first.
    func leaderFirst() async throws -> [RaftNode<Machine>] {
        try await eventually("a leader") { nodes.contains { $0.status.role == .leader } }
        let leads = nodes.map { $0.status.role == .leader }
        return zip(nodes, leads).sorted { $0.1 && !$1.1 }.map(\.0)
    }

    func cutOff(_ id: NodeID, _ isCut: Bool = true) {
        for other in nodes.map(\.settings.id) where other != id {
            network.setCut(isCut, from: id, to: other)
            network.setCut(isCut, from: other, to: id)
        }
    }

    func stop() async { for node in nodes { await node.stop() } }
}

/// Remembers the entry of each command, and returns nothing.
private struct Silent: InMemoryStateMachine {
    var entries: [Int64: [LogID]] = [:]
    mutating func apply(_ command: Counter.Add, at id: LogID) { entries[command.amount, default: []].append(id) }
}

@Suite("The write and the query of a node", .live, .timeLimit(.minutes(20)))
struct RaftNodeWriteTests {
    /// Long enough for a busy computer.
    private static let patience = Duration.seconds(300)

    /// Writes and queries from many tasks at each of the nodes while `events` runs, and checks each write was applied once.
    private func underLoad(at nodes: [RaftNode<Counter>], _ events: () async throws -> Void) async throws {
        let (last, isOver) = (Locked<Int64>(0), Locked(false))
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in nodes {
                for _ in 0..<8 {
                    group.addTask {
                        while !isOver.withLock({ $0 }) {
                            let number = last.withLock { exchange(&$0, with: $0 + 1) + 1 }
                            let total = try await node.write(.init(number), timeout: Self.patience)
                            #expect(try await node.query(timeout: Self.patience) { $0.total } >= total)
                            try await Task.sleep(for: .milliseconds(2))
                        }
                    }
                }
            }
            try await eventually("the first writes") { last.withLock { $0 } > 50 }
            try await events()
            isOver.withLock { $0 = true }
            try await group.waitForAll()
        }
        let history = try await nodes[0].query(timeout: Self.patience) { $0.history }
        #expect(history.sorted() == Array(1...last.withLock { $0 }))
    }

    @Test("A burst beyond every limit, made before the first election, is applied once")
    func burst() async throws {
        let members = try await Members(Counter.init) { $0.maximumForwardedCalls = 100 }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 1...1200 {
                let node = members.nodes[number % 3]
                group.addTask { try await node.write(.init(Int64(number)), timeout: Self.patience) }
            }
            try await group.waitForAll()
        }
        #expect(try await members.nodes[0].query { $0.history.sorted() } == Array(1...1200))
        await members.stop()
    }

    @Test("No call fails and none is doubled while the leader hands over, links break, and the leader is lost")
    func events() async throws {
        let members = try await Members(Counter.init)
        try await underLoad(at: members.nodes) {
            for _ in 0..<3 { try? await members.leaderFirst()[0].leadership.transfer() }
            for node in members.nodes {
                members.cutOff(node.settings.id)
                members.cutOff(node.settings.id, false)
                _ = try await node.query(timeout: Self.patience) { $0.total }
            }
            let nodes = try await members.leaderFirst()
            members.cutOff(nodes[0].settings.id)
            _ = try await nodes[1].query(timeout: Self.patience) { $0.total }
            members.cutOff(nodes[0].settings.id, false)
        }
        await members.stop()
    }

    @Test("A node that stops lets its open calls finish, and refuses later ones", arguments: [0, 1])
    func stopping(place: Int) async throws {
        let members = try await Members(Counter.init) { $0.electionTimeout = .seconds(1)...(.seconds(4)) }
        let node = try await members.leaderFirst()[place]
        try await node.write(.init(0), timeout: Self.patience)
        let errors = Locked<[RaftError?]>([])
        for _ in 0..<20 {
            node.write(.init(1)) { result in errors.withLock { $0.append(result.failure) } }
            node.query(
                .linearizable, { $0.total }, completion: { result in errors.withLock { $0.append(result.failure) } })
        }
        await node.stop()
        #expect(errors.withLock { $0 } == Array(repeating: nil, count: 40))
        let late = await #expect(throws: RaftError.self) { try await node.write(.init(1)) }
        #expect(late?.code == .stopped && late?.outcome == .nothingHappened)
        #expect(await #expect(throws: RaftError.self) { try await node.query { $0.total } }?.code == .stopped)
        await members.stop()
    }

    @Test("Without a leader, calls end at their timeout, a cancellation or the stop, and nothing has happened")
    func noLeader() async throws {
        let node = try await Members(starting: 1, Counter.init).nodes[0]
        let short = Duration.milliseconds(200)
        let late = await #expect(throws: RaftError.self) { try await node.write(.init(1), timeout: short) }
        #expect(late?.code == .deadlineExceeded && late?.outcome == .nothingHappened)
        let unread = await #expect(throws: RaftError.self) { try await node.query(timeout: short) { $0.total } }
        #expect(unread?.code == .deadlineExceeded && unread?.message.contains("knows no leader") == true)
        #expect(await #expect(throws: RaftError.self) { try await node.read { $0.total } }?.code == .notLeader)

        let task = Task { try await node.write(.init(1), timeout: Self.patience) }
        try await eventually("the write waits") { node.writes.withLock { $0.queue.hasWork } }
        task.cancel()
        let cancelled = await #expect(throws: RaftError.self) { try await task.value }
        #expect(cancelled?.code == .cancelled && cancelled?.outcome == .nothingHappened)

        let errors = Locked<[RaftError?]>([])
        node.write(.init(1), timeout: Self.patience) { result in errors.withLock { $0.append(result.failure) } }
        node.query(
            timeout: Self.patience, { $0.total },
            completion: { result in errors.withLock { $0.append(result.failure) } })
        await node.stop()
        #expect(errors.withLock { $0.map { $0?.code } } == [.stopped, .stopped])
    }

    @Test("A write finds a new session when its own has ended")
    func endedSession() async throws {
        let members = try await Members(Counter.init)
        let nodes = try await members.leaderFirst()
        try await nodes[1].write(.init(1), timeout: Self.patience)
        _ = try await nodes[0].query { $0.total }
        let sessions = await withCheckedContinuation { done in nodes[0].sessions.list { done.resume(returning: $0) } }
        #expect(sessions.count == 1)
        try await nodes[0].sessions.close(sessions[0].id, forwarding: .toLeader())
        #expect(try await nodes[1].write(.init(2), timeout: Self.patience) == 3)
        await members.stop()
    }

    @Test("A command that is refused for good fails at once, and the error of a query's closure reaches its caller")
    func refusals() async throws {
        let members = try await Members(Counter.init) { $0.maximumCommandBytes = 30 }
        let error = await #expect(throws: RaftError.self) { try await members.nodes[0].write(.init(1)) }
        #expect(error?.code == .tooLarge && error?.outcome == .nothingHappened)
        await #expect(throws: Unexpected.self) { try await members.nodes[0].query { _ in throw Unexpected("own") } }
        await members.stop()
    }

    @Test("The first write of a new cluster waits until the leader has recorded the program's version")
    func firstVersion() async throws {
        struct Versioned: InMemoryStateMachine {
            struct Command: ReplicatedCommand {
                var requiredVersion: UInt32 { 2 }
                init() {}
                init(decoding bytes: ArraySlice<UInt8>) {}
                func encode(into bytes: inout [UInt8]) {}
            }
            func apply(_ command: Command, at id: LogID) -> Int { 1 }
        }
        let members = try await Members(Versioned.init) { settings in
            settings.applicationVersion = 2
            settings.electionTimeout = .seconds(1)...(.seconds(20))
        }
        #expect(try await members.nodes[0].write(.init(), timeout: Self.patience) == 1)
        await members.stop()
    }

    @Test("Work that a leader's task has left behind is refused in later terms, even if the same node leads again")
    func fencedWrite() async throws {
        let members = try await Members(Counter.init) { $0.electionTimeout = .seconds(5)...(.seconds(6)) }
        let node = try await members.leaderFirst()[0]
        let (leftovers, leave) = AsyncStream.makeStream(of: Task<[RaftError.Code?], any Error>.self)
        let job = Task {
            try await node.whileLeader { term in
                try await node.write(.init(1))
                // Nothing cancels this task.
                let leftover = Task {
                    _ = try await node.until { $0.role == .leader && $0.currentTerm > term }
                    let written = await #expect(throws: RaftError.self) { try await node.write(.init(10)) }
                    let proposed = await #expect(throws: RaftError.self) { try await node.propose(.init(10)) }
                    let batch = await node.propose(all: [.init(10)])
                    try node.submit(.init(10))
                    _ = try await Task.detached { try await node.write(.init(100)) }.value
                    return [written?.code, proposed?.code, batch[0].failure?.code]
                }
                leave.yield(leftover)
            }
        }
        let leftover = try #require(await leftovers.first { _ in true })
        job.cancel()
        try await node.leadership.transfer()
        let others = members.nodes.filter { $0 !== node }
        try await eventually("another leader") { others.contains { $0.status.role == .leader } }
        let next = try #require(others.first { $0.status.role == .leader })
        try await next.write(.init(0))
        try await next.leadership.transfer(to: node.settings.id)
        #expect(try await leftover.value == [.leaderChanged, .leaderChanged, .leaderChanged])
        #expect(try await node.query { $0.total } == 101)
        await members.stop()
    }

    @Test("A read waits during a handover, at every member")
    func readsInHandover() async throws {
        // On a busy computer a handover can take longer than the usual election timeout.
        let members = try await Members(Counter.init) { $0.electionTimeout = .seconds(5)...(.seconds(6)) }
        for node in members.nodes { _ = try await node.query(timeout: Self.patience) { $0.total } }
        let isOver = Locked(false)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for node in members.nodes {
                group.addTask { while !isOver.withLock({ $0 }) { _ = try await node.read { $0.total } } }
            }
            for _ in 0..<6 {
                for node in members.nodes { try await node.write(.init(1), timeout: Self.patience) }
                try? await members.leaderFirst()[0].leadership.transfer()
            }
            isOver.withLock { $0 = true }
            try await group.waitForAll()
        }
        await members.stop()
    }

    @Test(
        "The first write of a new cluster has a session, also with an output of Void, and each caller can learn its entry"
    )
    func plainOutput() async throws {
        let members = try await Members { Silent() }
        var ids: [Int64: [LogID]] = [:]
        for node in members.nodes {
            let number = Int64(ids.count)
            ids[number] = [try await node.writeWithID(.init(number), timeout: Self.patience).id]
            try await node.query { _ in }
            #expect(node.status.sessions.sessions >= ids.count)
        }
        #expect(try await members.nodes[0].query { $0.entries } == ids)
        await members.stop()
    }

    @Test("A machine with files and no word about sessions is refused at its first start")
    func filesWithoutSessions() async throws {
        struct Filed: StateMachine {
            var lastApplied: LogID?
            mutating func apply(_ command: Counter.Add, at id: LogID) { lastApplied = id }
        }
        let loops = NodeLoops.threads()
        var logger = Logger(label: "test")
        logger.handler = SwiftLogNoOpLogHandler()
        let node = try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Filed(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: LocalCluster.members([1]), snapshots: nil, peers: MemoryPeerMemory(), logger: logger)
        let error = await #expect(throws: RaftError.self) { try await node.start() }
        #expect(error?.code == .stateMachine && error?.message.contains("return .kept from `sessions`") == true)
    }

    @Test("Beside a member of the last release, an output of Void is written in a session")
    func plainOutputBesideOlderMember() async throws {
        let members = try await Members(starting: 3) {
            Silent()
        } configure: { settings in
            if settings.id == 3 { settings.environment.supportedVersion = .lowest }
        }
        for number in 0..<10 { try await members.nodes[number % 2].write(.init(Int64(number)), timeout: Self.patience) }
        for node in members.nodes {
            #expect(try await node.query { $0.entries.count } == 10)
            #expect(node.status.clusterVersion == .lowest && node.status.sessions.sessions > 0)
        }
        await members.stop()
    }
}
