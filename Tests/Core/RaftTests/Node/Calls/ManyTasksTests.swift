import RaftPlatform
import TestSupport
import Testing

@testable import Raft

@Suite("Writes from many tasks", .live, .timeLimit(.minutes(20)))
struct ManyTasksTests {
    private typealias Answer = (amount: Int64, result: Result<Int64, RaftError>)

    /// Makes calls of every kind, each with amounts of its own.
    private static func calls(of caller: Int, count: Int, to node: RaftNode<Counter>) async -> [Answer] {
        var answers: [Answer] = []
        for number in 0..<count {
            let amount = Int64(caller * 10_000 + number * 10)
            if (caller + number) % 3 == 0 {
                let amounts = amount..<(amount + Int64(1 + number % 5))
                answers += zip(amounts, await node.propose(all: amounts.map { .init($0) })).map { ($0, $1) }
                continue
            }
            do {
                let timeout: Duration? = number % 4 == 0 ? .seconds(600) : nil
                answers.append(
                    (
                        amount,
                        .success(try await node.propose(.init(amount), options: ProposalOptions(timeout: timeout)))
                    ))
            } catch {
                answers.append((amount, .failure(error)))
            }
        }
        return answers
    }

    private func start(_ callers: Int, calls: Int, to node: @escaping @Sendable (Int) -> RaftNode<Counter>) -> [Task<
        [Answer], any Error
    >] {
        (0..<callers).map { caller in
            let priority = [TaskPriority.medium, .medium, .high, .low, .background][caller % 5]
            return (caller % 7 == 0 ? CallerPlace.otherExecutor : .pool).start(priority: priority) {
                await Self.calls(of: caller, count: calls, to: node(caller))
            }
        }
    }

    /// Checks each answer against the commands that were applied. Returns the number of outputs.
    private func check(_ answers: [[Answer]], _ history: [Int64]) -> Int {
        var totals: [Int64: (place: Int, total: Int64)] = [:]
        var total: Int64 = 0
        for (place, amount) in history.enumerated() {
            total += amount
            #expect(totals.updateValue((place, total), forKey: amount) == nil)
        }
        var count = 0
        for own in answers {
            var latest = -1
            for (amount, result) in own {
                switch result {
                case .success(let output):
                    #expect(output == totals[amount]?.total && latest < totals[amount]?.place ?? -1)
                    latest = totals[amount]?.place ?? latest
                    count += 1
                case .failure(let error):
                    #expect(error.outcome == .unknown || totals[amount] == nil, "\(error)")
                }
            }
        }
        return count
    }

    private func values(_ tasks: [Task<[Answer], any Error>]) async throws -> [[Answer]] {
        var answers: [[Answer]] = []
        for task in tasks { answers.append(try await task.value) }
        return answers
    }

    @Test("Each caller gets the outputs of its own commands, which are applied once and in its order")
    func outputs() async throws {
        let lone = try await LoneNode()
        let answers = try await values(start(400, calls: 20) { [node = lone.node] _ in node })
        #expect(check(answers, try await lone.history()) == answers.joined().count)
        await lone.node.stop()
    }

    @Test("While leadership moves and callers are cancelled, every answer is true")
    func changes() async throws {
        let cluster = try await LocalCluster([1, 2, 3])
        _ = try await cluster.propose(-1)
        let nodes = cluster.nodes.keys.sorted().map { cluster.nodes[$0]! }
        let tasks = start(150, calls: 60) { nodes[$0 % 3] }
        for (round, target) in [NodeID(2), 3, 1, 2].enumerated() {
            try? await nodes.first { $0.status.role == .leader }?.leadership.transfer(to: target)
            for task in tasks[(round * 10)..<(round * 10 + 10)] { task.cancel() }
        }
        let answers = try await values(tasks)
        // The totals follow from the history, so entries after the last answer do not matter.
        _ = try await cluster.propose(-2)
        var history: [Int64] = []
        for node in nodes {
            let own = try await node.read(.local) { $0.history }
            if own.count > history.count { history = own }
        }
        _ = check(answers, history)
        #expect(history.last == -2)
        await cluster.stop()
    }

    @Test("Cancellation and deadlines end single calls while the disk stalls", arguments: CallerPlace.allCases)
    func stalled(_ place: CallerPlace) async throws {
        let lone = try await LoneNode { $0.electionTimeout = .seconds(1) ... .seconds(2) }
        let node = lone.node
        try await node.barrier()
        let before = node.status.last.index
        lone.store.stall()
        let patient = (1...20).map { amount in place.start { try await node.propose(.init(amount)) } }
        let cancelled = place.start { try await node.propose(.init(100)) }
        let late = place.start {
            await node.propose(all: [.init(200), .init(300)], options: ProposalOptions(timeout: .milliseconds(30)))
        }
        while node.status.last.index < before.advanced(by: 23) { try await Task.sleep(for: .milliseconds(1)) }
        cancelled.cancel()
        let error = await #expect(throws: RaftError.self) { try await cancelled.value }
        #expect(error?.code == .cancelled && error?.outcome == .unknown)
        for result in try await late.value {
            let error = #expect(throws: RaftError.self) { try result.get() }
            #expect(error?.message == "there was no result within 0.03 seconds" && error?.outcome == .unknown)
        }
        lone.store.resume()
        for task in patient { #expect(try await task.value > 0) }
        #expect(try await lone.history().count == 23)
        await node.stop()
    }

    @Test("A task that blocks after its answer stops neither the other tasks nor their commands")
    func blocking() async throws {
        let lone = try await LoneNode()
        let (node, left) = (lone.node, Locked(50))
        let tasks = (0...50).map { caller in
            CallerPlace.pool.start {
                for number in 0..<20 {
                    _ = try await node.propose(.init(1))
                    while caller == 0, number == 3, left.withLock({ $0 }) > 0 { usleep(200) }
                }
                if caller > 0 { left.withLock { $0 -= 1 } }
            }
        }
        for task in tasks { try await task.value }
        #expect(try await lone.history().count == 51 * 20)
        await node.stop()
    }

    @Test("A caller continues on its own actor, with its task-local values")
    func isolation() async throws {
        actor Writer {
            @TaskLocal static var name = ""
            nonisolated let loop = ThreadLoop(name: "writer")
            nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

            func write(to node: RaftNode<Counter>) async throws -> Bool {
                _ = try await node.propose(.init(1))
                let isAtHome = loop.isIsolatingCurrentContext() == true
                _ = await node.propose(all: [.init(1), .init(1)])
                return isAtHome && loop.isIsolatingCurrentContext() == true && Self.name == "ann"
            }
        }
        let (lone, writer) = (try await LoneNode(), Writer())
        let tasks = (0..<50).map { _ in
            CallerPlace.pool.start { [node = lone.node] in
                try await Writer.$name.withValue("ann") { try await writer.write(to: node) }
            }
        }
        for task in tasks { #expect(try await task.value) }
        await lone.node.stop()
        writer.loop.stop()
    }

    @Test("Commands that tasks propose while the node is busy reach it in a few messages")
    func fewMessages() async throws {
        let loop = ManualLoop()
        let node = try RaftNode(
            configuration: LocalCluster.configuration(1), machine: Counter(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loop),
            loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop), snapshots: nil,
            peers: MemoryPeerMemory(), logger: .silent)
        let begun = Latch(600)
        let tasks = (0..<600).map { _ in
            CallerPlace.otherExecutor.start {
                begun.countDown()
                return try await node.propose(.init(1))
            }
        }
        await begun.wait()
        // The executor has one thread, so this runs after the last task has suspended.
        try await CallerPlace.otherExecutor.start {}.value
        let messages = node.mailbox.close()
        #expect(messages.map(\.callCount) == [256, 256])
        // The others are still in the open batch.
        loop.run()
        for case .client(.propose(let proposal)) in messages { proposal.call.fail(RaftError(.stopped, "ended")) }
        for task in tasks { await #expect(throws: RaftError.self) { try await task.value } }
    }

    @Test("Each command of a batch counts while it waits for the node to start")
    func beforeStart() async throws {
        let lone = try await LoneNode(starts: false) { $0.maximumWaitingCalls = 64 }
        let node = lone.node
        let first = await node.propose(
            all: (1...63).map { .init($0) }, options: ProposalOptions(timeout: .milliseconds(20)))
        for result in first {
            let error = #expect(throws: RaftError.self) { try result.get() }
            #expect(error?.code == .deadlineExceeded)
        }
        for result in await node.propose(all: [.init(4), .init(5)]) {
            let error = #expect(throws: RaftError.self) { try result.get() }
            #expect(error?.code == .overloaded && error?.outcome == .nothingHappened)
        }
        await node.stop()
    }
}
