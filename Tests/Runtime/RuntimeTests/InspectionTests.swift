import Foundation
import RaftStorage
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftProcess

private struct Alarms: ReplicatedApplication, Codable {
    struct Set: ReplicatedCommand, Codable { var name: String }
    typealias Effect = String
    var names: [String] = []

    mutating func apply(_ command: Set, in context: inout Context) -> Bool {
        names.append(command.name)
        context.setTimer(command.name, after: .seconds(1_000_000))
        context.request(command.name)
        return true
    }
    mutating func fire(_ name: String, in context: inout Context) {}
}

private struct Jar: ReplicatedActor {
    static let kind = "jar"
    static let messages: [any ActorMessage<Self>.Type] = [Fill.self]
    var count = 0

    struct Fill: ActorMessage {
        static let name = "fill"
        var next: String?

        func apply(to jar: inout Jar, in context: inout Jar.Context) {
            jar.count += 1
            if let next { context.send(Fill(), to: next) }
        }
    }
}

private enum Pantry: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Jar.self]
    static let groupCount = 1
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { false }
}

/// Its snapshot is no CBOR.
private struct Raw: InMemoryStateMachine {
    static let makesSnapshots = true
    mutating func apply(_ command: Counter.Add, at id: LogID) -> Int { 0 }
    func snapshot() -> StateSnapshot { StateSnapshot { try $0(Array("RAFT and more of its own".utf8)[...]) } }
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws { _ = try contents.all() }
}

@Suite("What an operator sees of a running program", .loopbackRange, .live, .timeLimit(.minutes(20)))
struct InspectionTests {
    private static let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    /// No other test listens on this network, and outgoing connections take none of its ports.
    private let ip = "127.140.\(Int.random(in: 0...255)).\(Int.random(in: 1...250))"

    init() throws { lab = try RuntimeLab() }

    @Test("The log can be read while the node writes and purges it, and the node keeps its lock")
    func busyLog() async throws {
        try await lab.run(with: Counter()) { node in
            async let writing: Void = {
                for round in 1...300 {
                    try await node.write(.init(amount: 1, padding: Array(repeating: 7, count: 20_000)))
                    if round % 100 == 0 { try await node.triggerSnapshot() }
                }
            }()
            var last = LogID.zero
            while try await node.query(.linearizable, timeout: Self.patience, { $0.total }) < 300 {
                let log = try OfflineLog(unlocked: lab.data(1))
                #expect(log.damage == nil && log.last >= last)
                last = log.last
                // Other tests need the threads too.
                try await Task.sleep(for: .milliseconds(20))
                guard last > log.purged else { continue }
                #expect(try log.read(from: last.index, through: last.index, maximumBytes: 1 << 20).count == 1)
            }
            try await writing
            let applied = node.status.lastApplied
            #expect(try OfflineLog(unlocked: lab.data(1)).last.index >= applied)
            #expect(throws: RaftError.self) { try OfflineLog(lab.data(1)) }
        }
    }

    @Test("Damage is not taken for a write in progress")
    func damagedLog() async throws {
        try await lab.run { node in
            try await ScrubbingTests.addAndDamage(node, in: lab.data(1) + "/log/0000000000000001.segment")
            _ = try await RuntimeLab.add(1, node)
            #expect(try OfflineLog(unlocked: lab.data(1)).damage?.code == .corrupt)
        }
    }

    private func state<Machine: StateMachine>(of machine: sending Machine, after command: Machine.Command)
        async throws -> String?
    {
        let path = lab.directory.file("backup")
        try await lab.run(with: machine) { node in
            _ = try await node.write(command, timeout: Self.patience)
            _ = try await node.saveBackup(to: path)
        }
        return try ProgramState.json(of: SavedSnapshot(path).reader)
    }

    @Test("The state in a backup is JSON, without the sessions")
    func plainState() async throws {
        #expect(try await state(of: Counter(), after: .init(amount: 4)) == #"{"total":4}"#)
    }

    @Test("That of an application has no timers and effects")
    func applicationState() async throws {
        #expect(try await state(of: Alarms(), after: .init(name: "a\"\n")) == #"{"names":["a\"\n"]}"#)
    }

    @Test("A state in a format of its own has no JSON")
    func rawState() async throws { #expect(try await state(of: Raw(), after: .init(amount: 4)) == nil) }

    @Test("Actors are shown by kind and id")
    func actors() async throws {
        let folder = lab.directory.file("backups")
        try POSIXFileSystem().makeDirectory(folder)
        var options = HostOptions()
        options.backup = BackupSettings(directory: folder, interval: .seconds(1), maximumCount: 1000)
        try await withActorHost(
            Pantry.self, id: 1, directory: lab.data(1), listen: ip + ":7001", tls: lab.files(1),
            hosts: [1: ip + ":7001"], bootstrap: true, options: options, logger: lab.logger
        ) { host in
            try await host.actor(Jar.self, "a").send(Jar.Fill(next: "b\""), timeout: Self.patience)
            try await eventually("a backup has both actors", limit: Self.patience) {
                try POSIXFileSystem().list(folder).filter { $0.hasSuffix(".snapshot") }.contains { name in
                    let groups = try HostBackup(SavedSnapshot(folder + "/" + name))?.groups ?? []
                    return try groups.map { try ProgramState.json(of: $0.snapshot) }
                        == [#"{"jar":{"a":{"count":1},"b\"":{"count":1}}}"#]
                }
            }
        }
    }

    @Test("Gauges follow the state, lose the labels that it no longer has, and end with the node")
    func gauges() async throws {
        var options = NodeOptions<Counter>()
        options.metrics = ip + ":7002"
        options.gauges = { [StateGauge("inspected_total_now", $0.total, labels: ["even": "\($0.total % 2 == 0)"])] }
        @Sendable func lines() -> [Substring] {
            ProgramMetrics.shared.text.split(separator: "\n").filter { $0.hasPrefix("inspected_") }
        }
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: ip + ":7001", tls: lab.files(1),
            members: [1: ip + ":7001"], options: options, logger: lab.logger
        ) { node in
            try await eventually("the first reading") { lines() == [#"inspected_total_now{even="true"} 0"#] }
            try await node.write(.init(amount: 3))
            try await eventually("the next reading") { lines() == [#"inspected_total_now{even="false"} 3"#] }
        }
        #expect(lines().isEmpty)
    }
}
