internal import ArgumentParser
internal import RaftStorage

struct Dev: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a cluster on this machine for development and tests.",
        discussion: """
            Creates certificates, and starts each node as a separate `raft serve` process. You may kill a node: it is \
            restarted after a second. The nodes log to DIR/node-N.log. The other commands find the cluster with \
            DIR/context.json. Ctrl-C stops the cluster; the same command starts it again with its data.

            The nodes use RAFT_ELECTION_TIMEOUT, RAFT_HEARTBEAT and RAFT_MAX_VALUE_BYTES if they are set; see \
            `raft help serve`.

            \(Failure.exitCodeHelp)
            """)

    @Option(help: "The number of nodes, 1 to 9. Default: 3, or the number in an existing directory.") var nodes: Int?
    @Option(help: ArgumentHelp("The directory for certificates, data and logs.", valueName: "dir"))
    var data = "./raft-dev"
    @Option(
        help: """
            The port of the first node; the others use the next ports. 0 chooses free ports. Default: 7001, or the ports \
            of an existing directory.
            """)
    var basePort: Int?
    @Flag(name: .customLong("no-restart"), help: "Do not restart a node that has ended.") var noRestart = false

    func validate() throws { try DevLayout.validate(nodes: nodes, basePort: basePort) }

    func run() async throws {
        try Self.checkInherited()
        let layout = try DevLayout.open(data, count: nodes, basePort: basePort)
        try await DevSupervisor(DevNodes(layout: layout), restarts: !noRestart).run()
    }

    /// Checks the environment variables that the nodes inherit, so that a mistake is reported once and not by each
    /// node.
    static func checkInherited(_ environment: @escaping (String) -> String? = Console.environment) throws(Failure) {
        // The required settings get valid placeholders, so only the variables can cause an error.
        let required = SettingTable.settings(of: .server).filter(\.isRequired).map {
            ($0.flag, $0.flag == "--listen" ? "a:1" : "1")
        }
        let values = SettingValues(flags: Dictionary(uniqueKeysWithValues: required)) {
            inheritedVariables.contains($0) ? environment($0) : nil
        }
        _ = try ServePlan(.server, values)
    }

    static let inheritedVariables = ["RAFT_ELECTION_TIMEOUT", "RAFT_HEARTBEAT", "RAFT_MAX_VALUE_BYTES"]
}
