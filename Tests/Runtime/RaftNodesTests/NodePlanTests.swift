import ArgumentParser
import Foundation
import RaftCommandLine
import RaftEmbeddedNode
import RaftStorage
import TestSupport
import Testing

@testable import RaftNodes

private struct Tally: NodeProgram, Codable {
    struct Add: ReplicatedCommand, Codable { var amount: Int }
    struct Total: Query {
        func answer(from tally: Tally) -> Int { tally.total }
    }
    struct Dev: ParsableCommand {}

    static let commands: [any ParsableCommand.Type] = [Dev.self]
    var total = 0

    mutating func apply(_ command: Add, at id: LogID) -> Int {
        total += command.amount
        return total
    }
}

private struct Web: ParsableCommand {
    @Option var logLevel = "info"
    @OptionGroup var flags: NodeFlags
}

@Suite("The settings of a program's node", .heavy)
struct NodePlanTests {
    private static let required = [
        "RAFT_ID": "1", "RAFT_CLUSTER": "dev", "RAFT_LISTEN": "127.0.0.1:1", "RAFT_DATA": "data", "RAFT_CERT": "cert",
        "RAFT_KEY": "key", "RAFT_CA": "ca",
    ]

    private func values(_ line: String, _ variables: [String: String] = [:]) throws -> SettingValues {
        let flags = try ServeCommand<ServedMember<Tally>>.parse(line.split(separator: " ").map(String.init)).flags
        return SettingValues(flags: flags) { variables[$0] ?? Self.required[$0] }
    }

    @Test("A flag wins over its variable, and that over the program's default")
    func precedence() throws {
        let given = try values("--zone flag", ["RAFT_ZONE": "variable", "RAFT_AUDIT": "/variable"])
        let process = try NodePlan<Tally>(given) { options, node in
            node.zone = "program"
            node.applicationVersion = 3
            options.audit = "/program"
            options.health = "program"
            options.rejoins = true
        }.serve.process
        #expect([process.node.zone, process.audit, process.health] == ["flag", "/variable", "program"])
        #expect(process.node.applicationVersion == 3 && process.rejoins && process.origin == .refuse)
    }

    @Test("A node has the server's settings, except those about keys and values")
    func flags() {
        func flags(_ kind: NodeStart.Starter) -> Set<String> { Set(SettingTable.settings(of: kind).map(\.flag)) }
        #expect(flags(.program).isSubset(of: flags(.server)))
        #expect(
            flags(.server).subtracting(flags(.program)) == [
                "--history-revisions", "--history-bytes", "--history-age", "--quota",
                "--max-value-bytes", "--max-txn-operations", "--max-watches", "--trace",
            ])
    }

    @Test("A witness makes none of the program's backups, and a service with data refuses to be one")
    func witness() throws {
        let plan = try NodePlan<Tally>(values("--witness")) { options, _ in
            options.backup = BackupSettings(directory: "backups")
        }
        #expect(plan.isWitness && plan.serve.process.backup == nil)
        let error = #expect(throws: RaftError.self) { try RaftNodeService<Tally>.plan(values("--witness")) { _, _ in } }
        #expect(error?.message.contains("WitnessMachine") == true)
        #expect(try RaftNodeService<WitnessMachine>.plan(values("--witness")) { _, _ in }.isWitness)
    }

    @Test("A program's own command wins over ours of the same name")
    func ownCommand() throws {
        #expect(try NodeCommand<Tally>.parseAsRoot(["dev"]) is Tally.Dev)
        #expect(try NodeCommand<Tally>.parseAsRoot(["serve"]) is ServeCommand<ServedMember<Tally>>)
    }

    @Test("A release that is refused at its start leaves the record of the last one, and marks no directory")
    func refusedRollback() async throws {
        let directory = try TemporaryDirectory()
        let address = "127.0.0.1:\(try Ports.free(1)[0])"
        let layout = try DevLayout.make(directory.file("cluster"), addresses: [address])
        func open(version: UInt32, _ flags: [String] = []) async throws -> RaftNodeService<Tally> {
            let web = try Web.parse(layout.serveArguments(1, data: layout.data(1)).dropFirst() + flags)
            return try await RaftNodeService(machine: Tally(), flags: web.flags) { $1.applicationVersion = version }
        }
        let raft = try await open(version: 2, ["--bootstrap", "--members", "1=\(address)"])
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await raft.run() }
            defer { tasks.cancelAll() }
            try await raft.node.until { $0.applicationVersion == 2 }
        }
        let (record, mark) = (layout.data(1) + "/release", ProgramMark(in: layout.data(1)))
        let recorded = try #require(FileManager.default.contents(atPath: record))
        mark.remove()
        await #expect(throws: RaftError.self) { try await open(version: 1).run() }
        #expect(FileManager.default.contents(atPath: record) == recorded && mark.machine == nil)
    }

    @Test("A program with its own main gets a node from the flags, reads its settings back, and serves clients")
    func service() async throws {
        let directory = try TemporaryDirectory()
        let address = "127.0.0.1:\(try Ports.free(1)[0])"
        let layout = try DevLayout.make(directory.file("cluster"), addresses: [address])
        let first = ["--bootstrap", "--members", "1=\(address)", "--zone", "paris", "--log-level", "debug"]
        let web = try Web.parse(layout.serveArguments(1, data: layout.data(1)).dropFirst() + first)
        #expect(web.logLevel == "debug")
        let raft = try await RaftNodeService(machine: Tally(), flags: web.flags) { options, node in
            options.clients.allow(Tally.Total.self)
            node.maximumSessions = 7
        }
        let configuration = raft.node.configuration
        #expect(configuration.id == 1 && configuration.zone == "paris" && configuration.maximumSessions == 7)
        #expect(raft.node.location?.listen == address && raft.node.location?.directory == layout.data(1))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await raft.run() }
            defer { tasks.cancelAll() }
            try await raft.node.untilLeader()
            #expect(try await raft.node.write(.init(amount: 2)) == 2)
            // Other tests can keep all threads busy with parsing for longer than the default timeout.
            let total = try await withClusterClient(Tally.self, context: layout.contextFile) {
                try await $0.read(Tally.Total(), timeout: .seconds(300))
            }
            #expect(total == 2)
        }
    }
}
