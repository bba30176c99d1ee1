internal import ArgumentParser
internal import Benchmarking

struct StallsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stalls",
        abstract: "Put during segment rolls and snapshots, and with a slow or dead follower.",
        discussion: """
            Three `raft serve` processes use mutual TLS. Each client puts again when it gets its answer. Each pass has \
            one period with each of these disturbances:

            segment rolls  Large values, 16 MiB per second in total, so that the
                           log often continues in a new segment.
            snapshots      The members build snapshots one after another, without a
                           pause, and purge their logs after each.
            slow follower  One follower is suspended for 50 ms of every 100 ms.
            dead follower  One follower is killed, and restarted after the period.

            Before and after each of them is a quiet period, with which its throughput is compared. All results are \
            medians of --passes, except the maximum, which is the longest latency of all passes.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The number of concurrent clients.", valueName: "n")) var clients = 64
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256
    @Option(help: ArgumentHelp("The duration of each period.", valueName: "seconds")) var seconds = 10.0
    @Option(help: ArgumentHelp("The number of passes.", valueName: "n")) var passes = 3

    func validate() throws {
        guard (1...1000).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 1000") }
        guard (1...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 1 to 1000000")
        }
        guard seconds >= 1, seconds <= 3600 else { throw ValidationError("--seconds \(seconds): 1 to 3600") }
        guard (1...100).contains(passes) else { throw ValidationError("--passes \(passes): 1 to 100") }
    }

    func run() async throws {
        let report = try await cluster.withCluster { try await StallsRun.report($0, self) }
        try cluster.print(report, report.text)
    }
}
