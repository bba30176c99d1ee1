package import ArgumentParser

/// The `dev` command of a program, or of `raft`.
package struct DevCommand<Cluster: ProgramCluster>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        let noun = Cluster.noun
        let paragraphs = [
            """
            Creates certificates, and starts each \(noun) as a separate `serve` process. You may kill one: it is restarted \
            after a second. The \(noun)s log and print to DIR/node-N.log. Clients and `raft` find the cluster with \
            DIR/context.json. Ctrl-C stops the cluster; the same command starts it again with its data.
            """,
            "Of the variables of `serve`, the \(noun)s use only \(Cluster.inherited.joined(separator: ", ")).",
            Cluster.help,
        ]
        return CommandConfiguration(
            commandName: "dev", abstract: "Run a cluster on this machine for development and tests.",
            discussion: paragraphs.compactMap { $0 }.joined(separator: "\n\n"))
    }

    @Option(help: "The number of processes, 1 to 9. Default: 3, or the number in an existing directory.")
    var nodes: Int?
    @Option(help: ArgumentHelp("The directory for certificates, data and logs.", valueName: "dir"))
    var data = "./raft-dev"
    @Option(
        help: ArgumentHelp(
            """
            The port of the first process; the others use the next ports. 0 chooses free ports. Default: \
            \(Cluster.usesFreePorts ? 0 : 7001), or the ports of an existing directory.
            """))
    var basePort: Int?
    @Flag(name: .customLong("no-restart"), help: "Do not restart a process that has ended.")
    var noRestart = false

    package init() {}

    package func validate() throws { try DevLayout.validate(nodes: nodes, basePort: basePort) }

    package func run() async throws {
        let kinds = try Cluster.kinds()
        let layout = try DevLayout.open(data, count: nodes, basePort: basePort ?? (Cluster.usesFreePorts ? 0 : nil))
        try layout.reserve(forKinds: kinds)
        try await DevSupervisor(Cluster(layout: layout), restarts: !noRestart).run()
    }
}
