package import RaftRouting
internal import RaftTransport

/// The nodes or hosts that a program's ``DevCommand`` runs.
package protocol ProgramCluster: SupervisedCluster {
    /// What the help calls one process.
    static var noun: String { get }
    /// A further paragraph for the help.
    static var help: String? { get }
    /// Checks the program, and returns the names by which it knows its own data: its state machine, or its kinds of actors.
    static func kinds() throws -> [String]

    init(layout: DevLayout)
}

extension ProgramCluster {
    static var inherited: [String] {
        ["RAFT_ELECTION_TIMEOUT", "RAFT_HEARTBEAT", "RAFT_HOLD_CLUSTER_VERSION", "RAFT_LOG_LEVEL"]
    }

    package var program: String { programName }

    /// Empties the settings that are meant for another cluster, such as its folder of backups.
    package var usualVariables: [String: String] {
        var variables: [String: String] = [:]
        for name in Console.variableNames where name.hasPrefix("RAFT_") && !Self.inherited.contains(name) {
            variables[name] = ""
        }
        variables["RAFT_CONTEXT"] = layout.contextFile
        return variables
    }

    package func withAdministrator<Value>(_ body: (AdminClient) async throws -> Value) async throws -> Value {
        let files = try ClusterContext.load(layout.contextFile).tls(.admin).files
        return try await withAdminClient(endpoints: layout.addresses, tls: files, body)
    }

    /// - Parameter advice: how to try the cluster.
    package func report(processes: [Int: Int32], restarts: Bool, advice: String) -> String {
        var table = Table(["NODE", "ADDRESS", "PROCESS", "LOG"])
        for (id, address) in zip(1..., layout.addresses) {
            let cells = ["\(id)", address, processes[id].map(String.init) ?? "-", DevLayout.shown(layout.log(id))]
            table.add(cells.map { .init($0) })
        }
        let file = DevLayout.shown(layout.contextFile)
        let isFound = file == "raft-dev/context.json" && Console.setting(Console.environment("RAFT_CONTEXT")) == nil
        return """
            \(table.text(color: Console.usesColor))
            Ready. Run clients in another terminal, \(isFound ? "in this directory" : "with RAFT_CONTEXT=\(ShellWord.quoted(layout.contextFile))")
            \(advice)
            A node that you kill \(restarts ? "comes back" : "stays down (--no-restart)").
            Ctrl-C stops the nodes; the same command starts them again with their data.

            """
    }

    package func report(_: State, back node: Int, process: Int32) -> String {
        "node \(node) is back (process \(process))"
    }
}
