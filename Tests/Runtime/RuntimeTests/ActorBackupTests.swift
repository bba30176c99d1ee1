import Dispatch
import RaftGroups
import RaftStorage
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftApplication

/// One of a ring of actors that pass batons on for ever. A lost message ends a baton's run, and a repeated one is a fault.
private struct Runner: ReplicatedActor, Equatable {
    static let kind = "runner"
    static let messages: [any ActorMessage<Self>.Type] = [Pass.self, Stall.self]
    static let queries: [any ActorQuery<Self>.Type] = [Look.self]
    static let ring = 0..<8

    /// How often each baton has come by.
    var laps = ring.map { _ in 0 }
    var faultCount = 0
}

private struct Pass: ActorMessage {
    static let name = "pass"
    var baton: Int
    var step = 0

    func apply(to runner: inout Runner, in context: inout Runner.Context) {
        if step / Runner.ring.count != runner.laps[baton] { runner.faultCount += 1 }
        runner.laps[baton] += 1
        context.send(Pass(baton: baton, step: step + 1), to: "\((baton + step + 1) % Runner.ring.count)")
    }
}

private struct Stall: ActorMessage {
    static let name = "stall"
    static let end = DispatchSemaphore(value: 0)
    func apply(to runner: inout Runner) { Self.end.wait() }
}

private struct Look: ActorQuery {
    static let name = "look"
    func answer(from runner: Runner) -> Runner { runner }
}

private enum Relay: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Runner.self]
    static let groupCount = 4
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { false }
}

@Suite("Backups of actors", .loopbackRange, .timeLimit(.minutes(20)))
struct ActorBackupTests {
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private var folder: String { lab.directory.file("backups") }

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        try POSIXFileSystem().makeDirectory(folder)
    }

    private func address(_ id: NodeID) -> String { "\(ip):2500\(id)" }

    private func host<Value: Sendable>(
        _ id: NodeID, isRestored: Bool = false, backsUp: Bool = false,
        _ body: @escaping @Sendable (ActorHost<Relay>) async throws -> Value
    ) async throws -> Value {
        var options = HostOptions()
        if id == 2 || backsUp {
            options.backup = BackupSettings(directory: folder, interval: .seconds(1), maximumCount: 1000)
        }
        return try await withActorHost(
            Relay.self, id: id, directory: lab.data(id) + (isRestored ? "new" : "old"), listen: address(id),
            tls: lab.files(id), hosts: Dictionary([1, id].map { ($0, address($0)) }) { $1 },
            bootstrap: id == 1 && !isRestored, options: options, logger: lab.logger
        ) { host in
            try await host.untilReady(within: patience)
            return try await body(host)
        }
    }

    private func backups() throws -> [String] {
        try POSIXFileSystem().list(folder).filter { $0.hasSuffix(".snapshot") }
    }

    @Test("A backup pauses no messages while one group cannot answer")
    func stalledGroup() async throws {
        @Sendable func failureCount() -> Int {
            lab.warnings.withLock { $0.count { $0.contains("the actors are not ready") } }
        }
        try await host(1, backsUp: true) { host in
            let receivers = try (0..<Relay.groupCount).map {
                let node = try host.raft.group("actors-\($0)-of-\(Relay.groupCount)")
                return try #require(node.applicationEngine.batchReceiver as? MessageReceiver<ActorGroup<Relay>>)
            }
            let runner = host.actor(Runner.self, "0")
            try await runner.send(Pass(baton: 0), timeout: patience)
            try await runner.until(Look(), within: patience) { $0.laps[0] > 1 }
            async let stall: Void = runner.send(Stall(), timeout: patience)
            do {
                defer { Stall.end.signal() }
                // A backup that began before the stall may have paused the groups.
                let count = failureCount()
                try await eventually("a failed backup", limit: patience) {
                    failureCount() > count && !receivers.contains(where: \.isPaused)
                }
                let later = failureCount()
                try await eventually("another failed backup", limit: patience) {
                    try #require(receivers.allSatisfy { !$0.isPaused })
                    return failureCount() > later
                }
            }
            try await stall
        }
    }

    @Test(
        "After a restore of a backup that was made while actors sent messages, each message is applied exactly once")
    func messagesUnderWay() async throws {
        try #require(Set(Runner.ring.map { Relay.groupIndex(of: Runner.kind, "\($0)") }).count > 2)
        let name = try await host(1) { first in
            try await host(2) { second in
                for baton in Runner.ring {
                    try await first.actor(Runner.self, "\(baton)").send(Pass(baton: baton), timeout: patience)
                }
                try await eventually("groups on both hosts", limit: patience) { second.status.leaderCount == 2 }
                // The first may have begun before the batons.
                let count = try backups().count + 2
                try await eventually("a backup", limit: patience) { try backups().count >= count }
                return try #require(backups().max())
            }
        }

        let restore = try HostRestore(
            #require(try HostBackup(SavedSnapshot("\(folder)/\(name)"))), cluster: "test",
            hosts: ClusterConfiguration(voters: [.init(id: 1, address: address(1))]), attempt: 1,
            Succession(supersedesSource: false))
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        _ = try restore.apply(for: 1, into: lab.data(1) + "new", using: &generator)

        try await host(1, isRestored: true) { host in
            for id in Runner.ring {
                let runner = host.actor(Runner.self, "\(id)")
                let before = try await runner.query(Look(), timeout: patience)
                let after = try await runner.until(Look(), within: patience) {
                    zip($0.laps, before.laps).allSatisfy { $0 > $1 + 1 }
                }
                #expect(after.value.faultCount == 0)
            }
        }
        #expect(lab.warnings.withLock { $0.filter { $0.contains("left a gap") } } == [])
    }
}
