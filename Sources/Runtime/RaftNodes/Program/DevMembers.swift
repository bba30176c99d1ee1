internal import RaftCommandLine
internal import RaftProtocol

/// The nodes of a program's `dev` command.
struct DevMembers<Program: NodeProgram>: NodeCluster {
    static func kinds() -> [String] { ["\(Program.self)"] }

    static var help: String? {
        "The nodes are compared after each command. At the first difference, `dev` names the command and the field, and exits with 1."
    }

    let layout: DevLayout

    var variables: [String: String] { recordingVariables }

    func prepareWatch() throws -> @Sendable () async -> String? { try prepareComparison() }

    func report(_ statuses: [MemberStatus?], processes: [Int: Int32], restarts: Bool) -> String {
        let leader = leader(in: statuses).map { "Node \($0) leads; " } ?? ""
        let advice = """
            \(leader)`raft status` shows more.
            This lists the calls over HTTP. To make one, append commands or queries/NAME, and --json '{}':
              \(layout.curlCommand("/"))
            """
        return report(processes: processes, restarts: restarts, advice: advice)
    }
}
