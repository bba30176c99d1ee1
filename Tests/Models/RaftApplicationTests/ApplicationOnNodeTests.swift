import Dispatch
import Logging
import RaftApplication
import TestSupport
import Testing

private struct Till: ReplicatedApplication, Codable {
    struct Add: ReplicatedCommand, Codable {
        var amount: Int
        var delay: Duration?
    }
    struct Negative: Error, Codable, Equatable {}
    struct Total: Query {
        var limit = Int.max
        func answer(from till: Till) throws -> Int {
            guard till.total <= limit else { throw Negative() }
            return till.total
        }
    }
    typealias Effect = Int

    var total = 0
    var hasAlwaysHadTime = true

    mutating func apply(_ add: Add, in context: inout Context) -> Result<Int, Negative> {
        guard add.amount >= 0 else { return .failure(Negative()) }
        hasAlwaysHadTime = hasAlwaysHadTime && context.now.sinceEpoch > .seconds(1_500_000_000)
        if let delay = add.delay { context.setTimer(add.amount, after: delay) } else { total += add.amount }
        return .success(total)
    }

    mutating func fire(_ amount: Int, in context: inout Context) {
        total += amount
        context.request(total)
    }
}

private struct Biller: ReplicatedApplication, Codable {
    struct Bill: ReplicatedCommand, Codable { var requiredVersion: UInt32 }
    typealias Effect = Int

    var hasGivenUp = false

    static func limits(of effect: Int) -> EffectLimits { EffectLimits(maximumAttempts: 1) }

    func apply(_ bill: Bill, in context: inout Context) { context.request(1) }

    mutating func gaveUp(on effect: Int, id: EffectID, reason: String, in context: inout Context) { hasGivenUp = true }
}

private struct Mailer: ReplicatedApplication, Codable {
    enum Order: ReplicatedCommand, Codable {
        case send(count: Int)
        case block
    }
    typealias Effect = Int

    static let blockedCount = Locked(0)
    static let gate = DispatchSemaphore(value: 0)

    func apply(_ order: Order, in context: inout Context) {
        guard case .send(let count) = order else {
            Self.blockedCount.withLock { $0 += 1 }
            return Self.gate.wait()
        }
        for number in 0..<count { context.request(number) }
    }
}

/// Generic code, which does not know whether it has an application.
private func withNodes<Machine: StateMachine & Sendable>(
    _ machine: Machine, _ body: (_ leader: RaftNode<Machine>, _ follower: RaftNode<Machine>) async throws -> Void
) async throws {
    let network = LocalNetwork()
    let members = try ClusterConfiguration(voters: [.init(id: 1, address: "n:1"), .init(id: 2, address: "n:2")])
    let nodes = try members.voters.map { id in
        var configuration = Configuration(id: id)
        // No election may change the roles during a test.
        configuration.electionTimeout = .seconds(5) ... .seconds(6)
        let loops = NodeLoops.threads()
        return try RaftNode(
            configuration: configuration, machine: machine, store: MemoryLogStore(),
            transport: network.transport(for: id, on: loops.loop), loops: loops, bootstrap: members, snapshots: nil,
            peers: MemoryPeerMemory())
    }
    for node in nodes { try await node.start() }
    _ = try await nodes[0].query(timeout: .seconds(600)) { _ in true }
    let leader = try await nodes[0].untilLeader().id
    try await body(#require(nodes.first { $0.status.id == leader }), #require(nodes.first { $0.status.id != leader }))
    for node in nodes { await node.stop() }
}

@Suite("An application on a RaftNode", .live, .timeLimit(.minutes(20)))
struct ApplicationOnNodeTests {
    @Test("A write at a follower returns a Result, and its timer leads to an effect")
    func timerAndEffect() async throws {
        try await withNodes(Till()) { leader, follower in
            let effects = Locked<[Int]>([])
            async let _ = leader.performEffects { total, _ in effects.withLock { $0.append(total) } }
            #expect(try await follower.write(.init(amount: -1)) == .failure(Till.Negative()))
            let (output, id) = try await follower.writeWithID(.init(amount: 2))
            #expect(output == .success(2))
            #expect(try await follower.query(Till.Total(), .atLeast(id.index)) == 2)
            _ = try await follower.write(.init(amount: 3, delay: .milliseconds(10)))
            try await eventually("the effect") { effects.withLock { $0 == [5] } }
        }
    }

    @Test("Effects go on in their order while the state machine is busy")
    func effectsBesideCommands() async throws {
        try await withNodes(Mailer()) { leader, _ in
            let sent = Locked<[Int]>([])
            async let _ = leader.performEffects(maximumConcurrent: 1) { number, _ in
                sent.withLock { $0.append(number) }
                try await eventually("both members are busy") { Mailer.blockedCount.withLock { $0 == 2 } }
            }
            try await leader.write(.send(count: 200))
            try await eventually("the first effect") { sent.withLock { !$0.isEmpty } }
            defer { for _ in 0..<2 { Mailer.gate.signal() } }
            try leader.submit(.block)
            try await eventually("all effects") { sent.withLock { $0.count == 200 } }
            #expect(sent.withLock { $0 } == Array(0..<200))
        }
    }

    @Test("An attempt whose call has to wait for a rollout does not count, even if the handler replaces the error")
    func wrappedError() async throws {
        try await withNodes(Biller()) { leader, _ in
            let attemptCount = Locked(0)
            async let _ = leader.performEffects { _, _, attempt in
                attemptCount.withLock { $0 = attempt.number }
                if attempt.number <= 2 { _ = try? await leader.write(.init(requiredVersion: 9)) }
                throw Till.Negative()
            }
            try await leader.write(.init(requiredVersion: 0))
            try await leader.state.until { $0.hasGivenUp }
            #expect(attemptCount.withLock { $0 } == 3)
        }
    }

    @Test("`propose` makes one attempt, and forwards only if its options say so")
    func oneAttempt() async throws {
        try await withNodes(Till()) { leader, follower in
            let error = await #expect(throws: RaftError.self) { try await follower.propose(.init(amount: 1)) }
            #expect(error?.code == .notLeader)
            let output = try await follower.propose(.init(amount: 1), options: .init(forwarding: .toLeader()))
            #expect(output == .success(1))
            #expect(try await leader.read { $0.total } == 1)
        }
    }

    @Test("Commands that are proposed together or submitted keep their order, and get the time")
    func batches() async throws {
        try await withNodes(Till()) { leader, _ in
            let results = await leader.propose(all: [1, -1, 2].map { .init(amount: $0) })
            #expect(try results.map { try $0.get() } == [.success(1), .failure(Till.Negative()), .success(3)])
            #expect(await leader.propose(all: []).isEmpty)
            try leader.submit(.init(amount: 4))
            try await leader.state.until { $0.total == 7 }
            #expect(try await leader.query { $0.hasAlwaysHadTime })
        }
    }

    @Test("A node waits for the answer to a query, and throws what the query throws")
    func waits() async throws {
        try await withNodes(Till()) { leader, follower in
            var totals = follower.state.changes(of: Till.Total(limit: 2)).makeAsyncIterator()
            #expect(try await totals.next()?.value == 0)
            _ = try await leader.write(.init(amount: 2))
            #expect(try await totals.next()?.value == 2)
            _ = try await leader.write(.init(amount: 1))
            #expect(try await follower.state.until(Till.Total()) { $0 > 2 }.value == 3)
            await #expect(throws: Till.Negative.self) { try await totals.next() }
            await #expect(throws: Till.Negative.self) { try await follower.query(Till.Total(limit: 2)) }
        }
    }

    @Test("An application whose output cannot be encoded gets no node, and the error says what to do")
    func opaqueOutput() async throws {
        struct Opaque: ReplicatedApplication, Codable {
            mutating func apply(_ add: Till.Add, in context: inout Context) -> (Int, Int) { (0, 0) }
        }
        let error = await #expect(throws: RaftError.self) { try await withNodes(Opaque()) { _, _ in } }
        #expect(error?.message.contains("make it Codable") == true)
    }
}
