internal import RaftCommandLine

/// The hosts of a program's `dev` command.
struct DevHosts: SupervisedCluster {
    static let inherited = ["RAFT_ELECTION_TIMEOUT", "RAFT_HEARTBEAT", "RAFT_HOLD_CLUSTER_VERSION", "RAFT_LOG_LEVEL"]

    let layout: DevLayout
    let groupCount: Int
    var program: String { programName }

    /// Empties the settings that are meant for another cluster, such as its folder of backups.
    var variables: [String: String] {
        Console.variableNames.filter { $0.hasPrefix("RAFT_") && !Self.inherited.contains($0) }
            .reduce(into: [:]) { $0[$1] = "" }.merging([
                "RAFT_CONTEXT": layout.contextFile, DevRecorder.variable: callFile,
            ]) { $1 }
    }

    private var callFile: String { layout.directory + "/calls" }

    /// Compares what each call of an actor has done on the hosts.
    func prepareWatch() throws -> @Sendable () async -> Void {
        let emptied = try DevCallFile(callFile)
        return {
            var file = emptied
            var comparison = DevComparison()
            while (try? await Task.sleep(for: .milliseconds(100))) != nil {
                do {
                    for record in try file.newRecords() {
                        if let report = comparison.add(record) { Console.error(report, prefix: "") }
                    }
                } catch {
                    return Console.error("the hosts are no longer compared: \(error)", prefix: "")
                }
            }
        }
    }

    func untilReady(node: Int?) async throws {
        let files = try ClusterContext.load(layout.contextFile).tls(.admin).files
        try await withAdminClient(endpoints: layout.addresses, tls: files) { client in
            while true {
                var lists: [GroupList?] = []
                for address in layout.addresses {
                    lists.append(try? await client.groups(of: address, timeout: .seconds(1)))
                }
                let led = lists.compactMap { $0 }.flatMap { list in list.replicas.filter { $0.leader == list.host } }
                let answers = node.map { lists[$0 - 1] != nil } ?? !lists.contains(nil)
                if answers, Set(led.map(\.group)).count == groupCount { return }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    // Every host leads some groups.
    func currentLeader() async -> Int? { nil }
    func leader(in _: Void) -> Int? { nil }

    func report(_: Void, processes: [Int: Int32], restarts: Bool) -> String {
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
            This lists the calls over HTTP. To make one, append /KIND/ID/NAME --json '{}':
              \(layout.curlCommand("/actors"))
            A node that you kill \(restarts ? "comes back" : "stays down (--no-restart)").
            Ctrl-C stops the nodes; the same command starts them again with their data.

            """
    }

    func report(_: Void, back node: Int, process: Int32) -> String { "node \(node) is back (process \(process))" }
}
