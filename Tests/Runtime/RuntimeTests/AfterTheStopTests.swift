import RaftActors
import TestSupport
import Testing

@Suite("After a node or a host has stopped", .live, .timeLimit(.minutes(20)))
struct AfterTheStopTests {
    /// Runs a node, alone or as a group of a host, and returns what `body` returns once it has stopped.
    private func run<Value: Sendable>(
        isHosted: Bool, _ body: @escaping @Sendable (RaftNode<Counter>) async throws -> Value
    ) async throws -> Value {
        let lab = try RuntimeLab()
        guard isHosted else { return try await lab.run(with: Counter(), body) }
        return try await withRaftHost(
            id: 1, directory: lab.data(1), listen: "127.0.0.1:0", tls: lab.files(1), hosts: [1: "127.0.0.1:0"],
            logger: lab.logger, machine: { _ in Counter() },
            { host in
                try await host.create("a", on: [1], timeout: .seconds(200))
                return try await body(host.group("a"))
            })
    }

    @Test("A task on the node's executor continues, and its calls are refused", arguments: [false, true])
    func task(isHosted: Bool) async throws {
        let hasStopped = Locked(false)
        let caller = try await run(isHosted: isHosted) { node in
            Task(executorPreference: node.taskExecutor) {
                while !hasStopped.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(1)) }
                return try await node.propose(.init(amount: 1), options: .init(timeout: .seconds(5)))
            }
        }
        hasStopped.withLock { $0 = true }
        #expect(await #expect(throws: RaftError.self) { try await caller.value }?.code == .stopped)
    }

    @Test("Calls with a timeout are refused, and their timers do not reach the event loop", arguments: [false, true])
    func lateCalls(isHosted: Bool) async throws {
        let node = try await run(isHosted: isHosted) { $0 }
        let calls: [@Sendable () async throws -> Void] = [
            { _ = try await node.propose(.init(amount: 1), options: .init(timeout: .seconds(5))) },
            { _ = try await node.read(.linearizable, timeout: .seconds(5)) { $0.total } },
            { try await node.untilApplied(1000, within: .seconds(5)) },
        ]
        for call in calls { #expect(await #expect(throws: RaftError.self) { try await call() }?.code == .stopped) }
        let isTold = Locked(false)
        node.loop.after(.seconds(3), AwaitedBlock({}, ifEnded: { isTold.withLock { $0 = true } }))
        #expect(isTold.withLock { $0 })
    }
}
