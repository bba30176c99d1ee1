import Foundation
import RaftActors
import TestSupport
import Testing

@Suite("A real trap in a state machine", .live, .timeLimit(.minutes(20)))
struct TrapTests {
    private struct Divider: StateMachine, Codable {
        var total = 0
        mutating func apply(_ command: Counter.Add, at id: LogID) -> Int {
            total += 100 / command.amount
            return total
        }
    }

    private struct Shares: ReplicatedApplication, Codable {
        static let divisor = Locked(0)
        static let migrations = [
            StateMigration<Self>(to: 2) { if $0.total > 0 { $0.total /= divisor.withLock { $0 } } }
        ]
        var total = 0
        mutating func apply(_ command: Counter.Add, in context: inout Context) -> Int {
            total += command.amount
            return total
        }
    }

    private struct Notifier: ReplicatedApplication, Codable {
        typealias Effect = Int
        var hasRequested = false
        mutating func apply(_ command: Counter.Add, in context: inout Context) -> Int {
            if !exchange(&hasRequested, with: true) { context.request(command.amount) }
            return 0
        }
    }

    private struct Till: ReplicatedApplication, Codable {
        typealias Effect = Int
        var outcome: String?

        static func limits(of effect: Int) -> EffectLimits { EffectLimits(maximumAttempts: 1) }

        mutating func apply(_ command: Counter.Add, in context: inout Context) -> Int {
            if command.amount > 0 { context.request(command.amount) } else { outcome = "paid" }
            return 0
        }

        mutating func gaveUp(on effect: Int, id: EffectID, reason: String, in context: inout Context) {
            outcome = reason
        }
    }

    private struct Stock: ReplicatedApplication, Codable {
        struct SoldOut: Error {}
        var left = 10

        mutating func apply(_ command: Counter.Add, in context: inout Context) throws -> Int {
            guard command.amount <= left else { throw SoldOut() }
            if command.amount < 0 { context.setTimer("audit", after: .milliseconds(1)) } else { left -= command.amount }
            return left
        }

        func fire(_ timer: String, in context: inout Context) throws { throw SoldOut() }
    }

    /// The process that traps runs the test again, and must use the same directory.
    private func directory(_ name: String) -> String {
        let owner = ProcessInfo.processInfo.environment["RAFT_TRAP_MARK"] == nil ? getpid() : getppid()
        return FileManager.default.temporaryDirectory.appending(path: "raft-trap-\(name)-\(owner)").path
    }

    private func requireTrap(_ body: @escaping @Sendable () async throws -> Void) async throws {
        let hasTrapped = try await endsInTrap {
            let ended = DispatchSemaphore(value: 0)
            Task {
                try? await body()
                ended.signal()
            }
            ended.wait()
        }
        try #require(hasTrapped)
    }

    @Test("A migration that traps is named, stops its replica instead of the process, and costs no command")
    func migration() async throws {
        let (lab, directory) = (try RuntimeLab(), directory("migration"))
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (files, logger) = (lab.files(1), lab.logger)
        @Sendable func add(_ amount: Int, inVersion version: UInt32, holdsVersion: Bool = false) async throws -> Int {
            let configure = { (configuration: inout Configuration) in
                RuntimeLab.quick(&configuration)
                (configuration.applicationVersion, configuration.acceptsChangedReplay) = (version, true)
                configuration.raisesClusterVersion = !holdsVersion
            }
            return try await withRaftNode(
                id: 1, directory: directory, machine: Shares(), listen: "127.0.0.1:0", tls: files,
                members: [1: "127.0.0.1:9"], configure: configure, logger: logger
            ) { node in
                _ = try await node.until(within: .seconds(600)) {
                    $0.role == .leader && (holdsVersion || $0.applicationVersion >= version)
                }
                return try await node.propose(.init(amount: amount))
            }
        }
        try await requireTrap {
            _ = try await add(0, inVersion: 1)
            // The data on which the migration traps arrives after its rehearsal.
            _ = try await add(8, inVersion: 2, holdsVersion: true)
            _ = try await add(0, inVersion: 2)
        }
        let error = await #expect(throws: RaftError.self) { try await add(0, inVersion: 2) }
        #expect("\(String(describing: error))".contains("trapped in the migration to version 2"))
        Shares.divisor.withLock { $0 = 2 }
        let total = try await add(0, inVersion: 3)
        #expect(total == 4)
    }

    @Test("An error of apply or of a timer stops the node once, and is then held like a trap", arguments: [99, -1])
    func thrownError(amount: Int) async throws {
        let (lab, directory) = (try RuntimeLab(), directory("thrown\(amount)"))
        defer { try? FileManager.default.removeItem(atPath: directory) }
        func run(_ body: @escaping @Sendable (RaftNode<Stock>) async throws -> Void) async throws {
            try await withRaftNode(
                id: 1, directory: directory, machine: Stock(), listen: "127.0.0.1:0", tls: lab.files(1),
                members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger, body)
        }
        let error = await #expect(throws: RaftError.self) {
            try await run { node in
                try await node.write(.init(amount: 1))
                _ = try? await node.write(.init(amount: amount))
                try await Task.sleep(for: .seconds(600))
            }
        }
        #expect(error?.message.contains("That counts as a trap") == true)
        try await run { node in
            #expect(try await node.write(.init(amount: 2), timeout: .seconds(600)) == 7)
            let held = try #require(node.traps?.holds.first?.subject)
            #expect(held.activity == (amount < 0 ? .timer : .command))
            #expect(held.text.hasSuffix("by throwing SoldOut"))
        }
    }

    @Test("A handler that is watched for traps uses up no attempt while its call waits for a rollout")
    func excusedAttempt() async throws {
        let (lab, directory) = (try RuntimeLab(), directory("excused"))
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try await withRaftNode(
            id: 1, directory: directory, machine: Till(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: lab.logger
        ) { node in
            try await node.untilLeader()
            async let _: Void = node.performEffects { _, _, attempt in
                guard attempt.number > 2 else { throw RaftError(.unsupportedByMembers, "it is new") }
                try await node.propose(.init(amount: 0))
            }
            try await node.propose(.init(amount: 5))
            try await node.state.until { $0.outcome != nil }
            #expect(try await node.read { $0.outcome } == "paid")
        }
    }

    @Test("An effect that traps in a callback is held after its second trap")
    func callback() async throws {
        let (lab, directory) = (try RuntimeLab(), directory("callback"))
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (files, logger) = (lab.files(1), lab.logger)
        @Sendable func run(_ body: @escaping @Sendable (RaftNode<Notifier>) async throws -> Void) async throws {
            try await withRaftNode(
                id: 1, directory: directory, machine: Notifier(), listen: "127.0.0.1:0", tls: files,
                members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: logger, body)
        }
        for _ in 1...2 {
            try await requireTrap {
                try await run { node in
                    try await node.untilLeader()
                    try await node.propose(.init(amount: 0))
                    try await node.performEffects { divisor, _ in
                        _ = await withCheckedContinuation { done in
                            DispatchQueue.global().async { done.resume(returning: 100 / divisor) }
                        }
                    }
                }
            }
        }
        try await run { node in
            try await node.untilLeader()
            #expect(node.traps?.holds.map(\.subject.activity) == [.effect])
        }
    }

    @Test("The next start names the entry, passes over it, refuses its command, and keeps everything else")
    func passedOver() async throws {
        let lab = try RuntimeLab()
        let directory = directory("entry")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let (files, logger) = (lab.files(1), lab.logger)
        @Sendable func run(_ body: @escaping @Sendable (RaftNode<Divider>) async throws -> Void) async throws {
            try await withRaftNode(
                id: 1, directory: directory, machine: Divider(), listen: "127.0.0.1:0", tls: files,
                members: [1: "127.0.0.1:9"], configure: RuntimeLab.quick, logger: logger, body)
        }
        try await requireTrap {
            try await run { for amount in [1, 0] { try await RuntimeLab.propose(.init(amount: amount), $0) } }
        }
        for total in [150, 200] {
            try await run { node in
                _ = try await node.until(within: .seconds(600)) {
                    $0.lastApplied == $0.last.index && $0.role == .leader
                }
                #expect(try await node.propose(.init(amount: 2)) == total)
                let error = await #expect(throws: RaftError.self) { try await node.propose(.init(amount: 0)) }
                #expect(error?.message.contains("has trapped") == true)
                #expect(error?.isHeld == true && error?.message.contains(Trap.remedy) == true)
            }
        }
        #expect(lab.warnings.withLock { $0.contains { $0.contains("is passed over, because") } })
        #expect(try replayRaftDirectory(directory) { Divider() }.state.total == 200)
        try Data("damaged".utf8).write(to: URL(filePath: directory + "/held"))
        let refusal = await #expect(throws: RaftError.self) { try await run { _ in } }
        #expect(refusal?.message.contains("promise") == true)
    }
}
