internal import RaftCommandLine

struct DevCommand<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "dev", abstract: "Run a cluster on this machine for development and tests.",
            discussion: """
                Creates certificates, and starts each host as a separate `serve` process. You may kill one: it is restarted \
                after a second. The hosts log and print to DIR/node-N.log. Clients and `raft` find the cluster with \
                DIR/context.json. Ctrl-C stops the cluster; the same command starts it again with its data.

                The hosts are compared after each message. One that is not deterministic is named here, with its actor and field.

                Of the variables of `serve`, the hosts use only \(DevHosts.inherited.joined(separator: ", ")).
                """)
    }

    @Option(help: "The number of hosts, 1 to 9. Default: 3, or the number in an existing directory.") var nodes: Int?
    @Option(help: ArgumentHelp("The directory for certificates, data and logs.", valueName: "dir"))
    var data = "./raft-dev"
    @Option(help: "The port of the first host; the others use the next ports. 0 chooses free ports at the first start.")
    var basePort = 0
    @Flag(name: .customLong("no-restart"), help: "Do not restart a host that has ended.") var noRestart = false

    func validate() throws { try DevLayout.validate(nodes: nodes, basePort: basePort) }

    func run() async throws {
        try Program.validate()
        let layout = try DevLayout.open(data, count: nodes, basePort: basePort)
        try layout.reserve(forKinds: Program.actors.map { $0.kind })
        try await DevSupervisor(DevHosts(layout: layout, groupCount: Program.groupCount), restarts: !noRestart).run()
    }
}
