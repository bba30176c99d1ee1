internal import RaftProtocol
internal import RaftStorage

/// The key-value servers of `raft dev`.
struct DevNodes: NodeCluster {
    static let help: String? = Failure.exitCodeHelp
    static let inherited: [String] = usuallyInherited + ["RAFT_MAX_VALUE_BYTES"]
    static let usesFreePorts = false

    static func kinds() throws -> [String] {
        try checkInherited()
        return []
    }

    /// Checks the environment variables that the nodes inherit, before a directory is created. A program cannot do that,
    /// because its own defaults decide what is valid.
    static func checkInherited(_ environment: @escaping (String) -> String? = Console.environment) throws(Failure) {
        // The required settings get valid placeholders, so only the variables can cause an error.
        let required = SettingTable.settings(of: .server).filter(\.isRequired).map {
            ($0.flag, $0.flag == "--listen" ? "a:1" : "1")
        }
        let values = SettingValues(flags: Dictionary(uniqueKeysWithValues: required)) {
            inherited.contains($0) ? environment($0) : nil
        }
        _ = try ServePlan(.server, values)
    }

    let layout: DevLayout
    var program: String { "raft" }

    func report(_ statuses: [MemberStatus?], processes: [Int: Int32], restarts: Bool) -> String {
        DevReport(
            layout: layout, roles: statuses.map { $0?.role ?? "starting" }, processes: processes, restarts: restarts
        ).text
    }
}
