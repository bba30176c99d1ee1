import RaftActors
import TestSupport
import Testing

@testable import Raft

private protocol TillRelease: Sendable {
    static var fee: Int { get }
    static var tip: Int? { get }
    static var bonus: (@Sendable () -> Int)? { get }
}

extension TillRelease {
    static var fee: Int { 2 }
    static var tip: Int? { nil }
    static var bonus: (@Sendable () -> Int)? { nil }
}

private enum Original: TillRelease {}
private enum PlainFix: TillRelease { static let fee = 1 }
private enum WithTip: TillRelease { static let tip: Int? = 20 }
private enum FixedBonus: TillRelease { static let bonus: (@Sendable () -> Int)? = { 100 } }
private enum RandomBonus: TillRelease { static let bonus: (@Sendable () -> Int)? = { .random(in: 0..<1 << 60) } }

private struct Till<Release: TillRelease>: ReplicatedApplication, Codable {
    static var migrations: [StateMigration<Self>] {
        guard let bonus = Release.bonus else { return [] }
        return [StateMigration(to: 2) { $0.total += bonus() }]
    }

    var total = 0
    var tip = Release.tip

    mutating func apply(_ command: Counter.Add, in context: inout ApplicationContext<Self>) -> Int {
        total += command.amount - Release.fee
        return total
    }
}

@Suite("A new build of an application rehearses before it serves", .live, .timeLimit(.minutes(20)))
struct RehearsalTests {
    private let lab: RuntimeLab
    init() throws { lab = try RuntimeLab() }

    /// Starts the node, pays ten, and stops it cleanly. Only version 1 is raised to.
    @discardableResult
    private func pay<Release: TillRelease>(_: Release.Type, version: UInt32, accepts: Bool = false, traps: Bool = false)
        async throws -> Int
    {
        let configure: (inout Configuration) -> Void = {
            RuntimeLab.quick(&$0)
            $0.applicationVersion = version
            $0.acceptsChangedReplay = accepts
            $0.raisesClusterVersion = version == 1
            $0.maximumKeptEntries = version == 1 ? 0 : 1000
        }
        return try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Till<Release>(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: configure, logger: lab.logger
        ) { node in
            try await node.state.until { _ in true }
            try await node.until { $0.role == .leader && $0.applicationVersion >= 1 }
            if traps { _ = node.traps?.record(TrapSubject(.query, key: "q", text: "a query"), at: nil) }
            return try await node.propose(.init(amount: 10))
        }
    }

    @Test("A plain fix is refused after a clean stop. Once it is accepted, it does not count against the next release")
    func plainFix() async throws {
        try await pay(Original.self, version: 1)
        let error = await #expect(throws: RaftError.self) { try await pay(PlainFix.self, version: 2) }
        #expect(error?.message.contains("differs in: total") == true)
        let total = try await pay(PlainFix.self, version: 2, accepts: true)
        #expect(try await pay(PlainFix.self, version: 3) == total + 9)
    }

    @Test("A trial on the data refuses a changed initial state with the words of the start")
    func trial() async throws {
        func replay(accepts: Bool) throws -> [String] {
            let configure: (inout Configuration) -> Void = {
                $0.applicationVersion = 2
                $0.acceptsChangedReplay = accepts
            }
            return try replayRaftDirectory(lab.data(1), configure: configure) { Till<WithTip>() }.warnings
        }
        try await pay(Original.self, version: 1)
        let offline = #expect(throws: RaftError.self) { try replay(accepts: false) }
        #expect(try replay(accepts: true).contains { $0.contains("begins with tip") })
        let error = await #expect(throws: RaftError.self) { try await pay(WithTip.self, version: 2) }
        #expect(offline == error)
    }

    @Test("A build that has trapped here before does not replay the entries of another")
    func rollback() async throws {
        // To the ledger, the releases of this test differ only in their versions.
        try await pay(Original.self, version: 1)
        try await pay(Original.self, version: 2, traps: true)
        let total = try await pay(PlainFix.self, version: 1, accepts: true)
        #expect(try await pay(Original.self, version: 2) == total + 8)
    }

    @Test("A faulty migration is refused while the earlier release still starts, and a rehearsal changes no state")
    func migration() async throws {
        try await pay(Original.self, version: 1)
        let offline = #expect(throws: RaftError.self) {
            try replayRaftDirectory(
                lab.data(1), configure: { $0.applicationVersion = 2 }, machine: { Till<RandomBonus>() })
        }
        let error = await #expect(throws: RaftError.self) { try await pay(RandomBonus.self, version: 2) }
        for error in [offline, error] { #expect(error?.message.contains("two runs differ first in total") == true) }
        #expect(try await pay(Original.self, version: 1) == 16)
        #expect(try await pay(FixedBonus.self, version: 2) == 24)
    }
}
