internal import RaftCommandLine

/// The hosts of a program's `dev` command.
struct DevHosts<Program: ActorProgram>: ProgramCluster {
    static var noun: String { "host" }
    static var help: String? {
        "The hosts are compared after each message. At the first difference, `dev` names the message, its actor and the field, and exits with 1."
    }

    static func kinds() throws -> [String] {
        try Program.validate()
        return Program.actors.map { $0.kind }
    }

    let layout: DevLayout

    var variables: [String: String] { recordingVariables }

    func prepareWatch() throws -> @Sendable () async -> String? { try prepareComparison() }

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
