import ArgumentParser
import RaftCommandLine
import RaftStorage
import TestSupport
import Testing

@testable import RaftNodes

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
}
