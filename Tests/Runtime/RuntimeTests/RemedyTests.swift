import Foundation
import RaftActors
import ServiceLifecycle
import TestSupport
import Testing

@Suite("Stops of an embedded node", .live, .timeLimit(.minutes(20)))
struct RemedyTests {
    private struct Mailer: ReplicatedApplication, Codable {
        typealias Effect = Int
        mutating func apply(_ command: Counter.Add, in context: inout Context) -> Bool {
            context.request(command.amount)
            return true
        }
    }
    private struct Worker: Service {
        let body: @Sendable () async throws -> Void
        func run() async throws { try await body() }
    }

    @Test("A start names the entry in which the last process has ended, and only then")
    func trap() async throws {
        /// Keeps the file as a trap would leave it.
        struct Copier: InMemoryStateMachine {
            let file: URL
            let left: Locked<(LogID, Data)?>
            mutating func apply(_ command: Counter.Add, at id: LogID) throws -> Int {
                let bytes = try Data(contentsOf: file)
                if command.amount == 2 { left.withLock { $0 = (id, bytes) } }
                return 0
            }
        }
        let lab = try RuntimeLab()
        let (file, left) = (URL(fileURLWithPath: lab.data(1) + "/applying"), Locked<(LogID, Data)?>(nil))
        var said: [String] { lab.warnings.withLock { $0.filter { $0.contains("last process") } } }
        try await lab.run(with: Copier(file: file, left: left)) { node in
            try await node.untilLeader()
            _ = await node.propose(all: (1...3).map { .init(amount: $0) })
        }
        try await lab.run(with: Forgetful()) { _ in }
        #expect(said == [])
        let (id, bytes) = try #require(left.withLock { $0 })
        try bytes.write(to: file)
        for _ in 1...2 { try await lab.run(with: Forgetful()) { _ in } }
        #expect(said.count == 1 && said[0].contains("entry \(id)") && !said[0].contains("skip"))
    }

    @Test("A service group runs effects, and shuts down during one", arguments: [true, false])
    func service(hasOwnWorker: Bool) async throws {
        let lab = try RuntimeLab()
        let raft = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Mailer(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], logger: lab.logger)
        let begun = Locked<Int?>(nil)
        let perform = { @Sendable (effect: Int, _: EffectID, _: EffectAttempt) in
            begun.withLock { $0 = effect }
            try await Task.sleep(for: .seconds(9000))
        }
        var services: [any Service] = [raft, Worker { try await raft.node.whileLeader { _ in } }]
        if hasOwnWorker {
            services.append(Worker { try await raft.node.performEffects(perform) })
        } else {
            raft.onEffect(perform)
        }
        let group = ServiceGroup(services: services, logger: lab.logger)
        async let running: Void = group.run()
        try await raft.node.untilLeader()
        try await raft.node.propose(.init(amount: 7))
        try await eventually("the effect runs") { begun.withLock { $0 == 7 } }
        await group.triggerGracefulShutdown()
        try await running
        #expect(raft.node.status.role == .stopped && raft.node.status.stopReason == nil)
    }

    @Test("A service group also ends the leader's task of a plain machine")
    func plainService() async throws {
        let lab = try RuntimeLab()
        let raft = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], logger: lab.logger)
        let hasLed = Locked(false)
        let worker = Worker { try await raft.node.whileLeader { _ in hasLed.withLock { $0 = true } } }
        let group = ServiceGroup(services: [raft, worker], logger: lab.logger)
        async let running: Void = group.run()
        try await eventually("the task runs") { hasLed.withLock { $0 } }
        await group.triggerGracefulShutdown()
        try await running
        #expect(raft.node.status.role == .stopped)
    }

    @Test("A service group shuts down although an effect ignores its cancellation")
    func stuckEffect() async throws {
        let lab = try RuntimeLab()
        let raft = try await RaftNodeService(
            id: 1, directory: lab.data(1), machine: Mailer(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], logger: lab.logger)
        let stuck = Locked<[CheckedContinuation<Void, Never>]>([])
        raft.onEffect { _, _, _ in await withCheckedContinuation { attempt in stuck.withLock { $0.append(attempt) } } }
        let group = ServiceGroup(services: [raft], logger: lab.logger)
        async let running: Void = group.run()
        try await raft.node.untilLeader()
        try await raft.node.propose(.init(amount: 7))
        try await eventually("the effect runs") { stuck.withLock { !$0.isEmpty } }
        await group.triggerGracefulShutdown()
        try await running
        #expect(raft.node.status.role == .stopped)
        for attempt in stuck.withLock({ $0 }) { attempt.resume() }
    }

    @Test("Damaged marks stop neither a start nor a running node", arguments: [0, 7, 20_000])
    func damagedMarks(byteCount: Int) async throws {
        let lab = try RuntimeLab()
        let data = lab.data(1)
        _ = try await lab.run { try await RuntimeLab.add(1, $0) }
        for name in ["applying", "applied", "served"] {
            try Data(repeating: 0xFF, count: byteCount).write(to: URL(fileURLWithPath: "\(data)/\(name)"))
        }
        let total = try await lab.run { node in
            #expect(truncate(data + "/applying", 0) == 0)
            return try await RuntimeLab.add(1, node)
        }
        #expect(total == 2)
    }
}
