internal import ArgumentParser
internal import Benchmarking

struct FailoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover",
        abstract: "Measure how soon writes succeed after a lost leader or a restart, and what idle nodes cost.",
        discussion: """
            Three `raft serve` processes use mutual TLS. First they are idle, and the command measures the processor \
            time and the memory of each.

            Then clients put at a fixed rate. Again and again the leader is either killed, so that its connections \
            break, or suspended with SIGSTOP, so that they stay open and silent. The command measures the time until \
            the cluster acknowledges a put that was due after this. The old leader returns with its data before the \
            next one is lost.

            Finally all three nodes are killed and started at the same time, again and again, and the command measures \
            the time until the first put is acknowledged.

            All times include what the clients need to find the new leader.

            The exit code is 1 if an acknowledged write was lost or a refused one was applied.
            """)

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var load: LoadOptions
    @Option(help: ArgumentHelp("The number of times that the leader is killed.", valueName: "n")) var kills = 50
    @Option(help: ArgumentHelp("The number of times that the leader is suspended.", valueName: "n")) var stops = 20
    @Option(help: ArgumentHelp("The number of times that all three nodes are restarted.", valueName: "n"))
    var starts = 20
    @Option(help: ArgumentHelp("How long the nodes are idle.", valueName: "seconds")) var idle = 20.0
    @Flag(help: "Let the nodes derive their timers, as they do by default, and ignore --election-timeout.")
    var defaultTimers = false

    func validate() throws {
        for (name, count) in [("--kills", kills), ("--stops", stops), ("--starts", starts)]
        where !(0...10_000).contains(count) {
            throw ValidationError("\(name) \(count): 0 to 10000")
        }
        guard idle >= 1, idle <= 3600 else { throw ValidationError("--idle \(idle): 1 to 3600 seconds") }
    }

    func run() async throws {
        let report = try await cluster.withCluster(hasDefaultTimers: defaultTimers) {
            try await FailoverRun($0, self).report()
        }
        try cluster.print(report, report.text)
        if !report.verdict.isSound { throw ExitCode(1) }
    }
}
