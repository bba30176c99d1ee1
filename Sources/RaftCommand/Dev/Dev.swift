internal import ArgumentParser
internal import FoundationEssentials
internal import Glibc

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

    func validate() throws {
        if let nodes, !(1...9).contains(nodes) { throw ValidationError("--nodes \(nodes): must be 1 to 9") }
        if let basePort, !(0...65535).contains(basePort) {
            throw ValidationError("--base-port \(basePort): must be 0 to 65535")
        }
    }

    func run() async throws {
        guard let executable = PlainFile.ofThisProgram else {
            throw Failure(.refused, "cannot find the path of this program; is /proc mounted?")
        }
        try Self.checkInherited()
        let layout = try DevLayout.open(data, count: nodes, basePort: basePort)
        // The kernel releases the lock when this process ends, however it ends.
        let lock = open(layout.directory + "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw Failure.system("open", layout.directory + "/lock") }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            throw Failure(
                .refused, "another `raft dev` is running in \(layout.directory); stop it, or choose another --data")
        }
        // If an earlier `raft dev` was killed, its nodes end by themselves and soon free their ports.
        for attempt in 0... {
            do throws(Failure) {
                try layout.checkPorts()
                break
            } catch {
                guard attempt < 30 else { throw error }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
        let count = layout.addresses.count
        Console.error(
            "starting \(count) \(count == 1 ? "node" : "nodes") in \(DevReport.shown(layout.directory))", prefix: "")
        try await DevSupervisor(layout, executable: executable, restarts: !noRestart).run()
    }

    /// Checks the environment variables that the nodes inherit, so that a mistake is reported once and not by each
    /// node.
    static func checkInherited(_ environment: @escaping (String) -> String? = Console.environment) throws(Failure) {
        // These flags are valid placeholders, so only the variables can cause an error.
        let flags = ["--id", "1", "--listen", "127.0.0.1:1", "--data", ".", "--cert", ".", "--key", ".", "--ca", "."]
        guard let options = try? ServeOptions.parse(flags + ["--cluster", DevLayout.cluster]) else { return }
        _ = try options.configuration { inheritedVariables.contains($0) ? environment($0) : nil }
    }

    static let inheritedVariables = ["RAFT_ELECTION_TIMEOUT", "RAFT_HEARTBEAT", "RAFT_MAX_VALUE_BYTES"]
}
