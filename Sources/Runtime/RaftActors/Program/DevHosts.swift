internal import RaftCommandLine

/// The hosts of a program's `dev` command.
struct DevHosts<Program: ActorProgram>: ProgramCluster {
    static var noun: String { "host" }
    static var help: String? {
        "The hosts are compared after each message. One that is not deterministic is named here, with its actor and field."
    }

    static func kinds() throws -> [String] {
        try Program.validate()
        return Program.actors.map { $0.kind }
    }

    let layout: DevLayout

    var variables: [String: String] { usualVariables.merging([DevRecorder.variable: callFile]) { $1 } }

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
        try await withAdministrator { client in
            while true {
                var lists: [GroupList?] = []
                for address in layout.addresses {
                    lists.append(try? await client.groups(of: address, timeout: .seconds(1)))
                }
                let led = lists.compactMap { $0 }.flatMap { list in list.replicas.filter { $0.leader == list.host } }
                let answers = node.map { lists[$0 - 1] != nil } ?? !lists.contains(nil)
                if answers, Set(led.map(\.group)).count == Program.groupCount { return }
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    // Every host leads some groups.
    func currentLeader() async -> Int? { nil }
    func leader(in _: Void) -> Int? { nil }

    func report(_: Void, processes: [Int: Int32], restarts: Bool) -> String {
        let advice = """
            This lists the calls over HTTP. To make one, append /KIND/ID/NAME --json '{}':
              \(layout.curlCommand("/actors"))
            """
        return report(processes: processes, restarts: restarts, advice: advice)
    }
}
