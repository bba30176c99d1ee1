import Logging
import Raft
import RaftLifecycle
import ServiceLifecycle
import TestSupport
import Testing

@Suite("A node in a service group", .live, .timeLimit(.minutes(20)))
struct RaftServiceTests {
    private struct Counter: InMemoryStateMachine {
        struct Add: ReplicatedCommand {
            func encode(into bytes: inout [UInt8]) {}
            init() {}
            init(decoding bytes: ArraySlice<UInt8>) {}
        }
        var total = 0
        mutating func apply(_ command: Add, at id: LogID) -> Int {
            total += 1
            return total
        }
    }

    private let logger: Logger = {
        var logger = Logger(label: "test")
        logger.handler = SwiftLogNoOpLogHandler()
        return logger
    }()

    private func node(bootstrap: NodeID = 1) throws -> RaftNode<Counter> {
        let loops = NodeLoops.threads(name: "service")
        var configuration = Configuration(id: 1)
        configuration.electionTimeout = .milliseconds(150)...(.milliseconds(300))
        configuration.heartbeatInterval = .milliseconds(30)
        return try RaftNode(
            configuration: configuration, machine: Counter(), store: MemoryLogStore(),
            transport: LocalNetwork().transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: [.init(id: bootstrap, address: "local:1")]), snapshots: nil,
            peers: MemoryPeerMemory(), logger: logger)
    }

    @Test("The node serves until the group shuts down, and is closed then")
    func serves() async throws {
        let node = try node()
        let group = ServiceGroup(services: [RaftService(node)], logger: logger)
        let running = Task { try await group.run() }
        try await node.untilLeader()
        #expect(try await node.propose(.init()) == 1)
        await group.triggerGracefulShutdown()
        try await running.value
        #expect(node.status.role == .stopped && node.status.stopReason == nil)
    }

    private struct Job: Service {
        let body: @Sendable () async throws -> Void
        func run() async throws { try await body() }
    }

    /// Runs `body` as a service beside the node, and shuts the group down once it calls `ready`.
    private func shutDown(
        beside body: @escaping @Sendable (RaftNode<Counter>, _ ready: () -> Void) async throws -> Void
    ) async throws {
        let node = try node()
        let (request, ready) = AsyncStream.makeStream(of: Void.self)
        let job = Job {
            try await node.untilLeader()
            try await body(node) { ready.finish() }
        }
        let group = ServiceGroup(services: [RaftService(node), job], logger: logger)
        let running = Task { try await group.run() }
        for await _ in request {}
        await group.triggerGracefulShutdown()
        try await running.value
        #expect(node.status.role == .stopped && node.status.stopReason == nil)
    }

    @Test("A shutdown ends the streams of another service without an error, also those of a busy state")
    func streams() async throws {
        try await shutDown { node, ready in
            for try await _ in node.state.changes(of: { $0.total }) { ready() }
            for try await _ in node.state.changes(of: { $0.total }) { try await node.propose(.init()) }
            for await _ in node.statuses {}
            for await _ in node.events {}
        }
    }

    @Test("A shutdown fails the waits of another service that are not met, and only those")
    func waits() async throws {
        try await shutDown { node, ready in
            async let state = #expect(throws: RaftError.self) { try await node.state.until { $0.total < 0 } }
            ready()
            let status = await #expect(throws: RaftError.self) { try await node.untilApplied(1_000_000) }
            #expect(await [state?.code, status?.code] == [.stopped, .stopped])
            try await node.untilLeader()
            try await node.propose(.init())
            try await node.state.until { $0.total == 1 }
        }
    }

    /// Asks for a shutdown, and runs the node only once that has begun.
    private struct Late: Service {
        let service: RaftService<Counter>
        let shutDown: AsyncStream<Void>.Continuation

        func run() async throws {
            shutDown.finish()
            try await gracefulShutdown()
            try await service.run()
        }
    }

    @Test("A shutdown that overtakes the start is no error")
    func earlyShutdown() async throws {
        let node = try node()
        let (request, shutDown) = AsyncStream.makeStream(of: Void.self)
        let group = ServiceGroup(services: [Late(service: RaftService(node), shutDown: shutDown)], logger: logger)
        let running = Task { try await group.run() }
        for await _ in request {}
        await group.triggerGracefulShutdown()
        try await running.value
        #expect(node.status.role == .stopped && node.status.stopReason == nil)
    }

    @Test("A node that cannot start ends the group with its error")
    func broken() async throws {
        let node = try node(bootstrap: 9)
        let error = await #expect(throws: RaftError.self) {
            try await ServiceGroup(services: [RaftService(node)], logger: logger).run()
        }
        #expect(error?.code == .invalidConfiguration)
    }
}
