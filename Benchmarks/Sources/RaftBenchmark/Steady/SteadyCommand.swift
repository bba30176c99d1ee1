internal import ArgumentParser
internal import Benchmarking

struct SteadyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "steady",
        abstract: "Put for minutes, with a full history and snapshots, and optionally compare with etcd.",
        discussion: """
            Three `raft serve` processes run with their default settings, timers included. Every key gets a value, and \
            puts run until the history is full. Then the command measures: many clients for --seconds; one client alone; \
            and the size of a member's directory after 150 MB were written, deleted and compacted in a new cluster.

            With --etcd and --etcd-benchmark, etcd's load generator also puts through etcd's protocol, and three members of \
            etcd follow on the same disk.

            Written bytes are those that the disk has received, divided by three members. Nothing else should use that disk. \
            Processor time is that of the members.

            Goals; a missed one is printed, but does not change the exit code: six times etcd's puts, a quarter of its p99, \
            800 written bytes for each put, 0.4 times its latency for one client, a fifth of its processor time through its \
            protocol, and a directory of less than 150 MiB.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The `etcd` program. Without it, only swift-raft is measured.", valueName: "path"))
    var etcd: String?
    @Option(help: ArgumentHelp("The `benchmark` program from etcd's source tree.", valueName: "path"))
    var etcdBenchmark: String?
    @Option(help: ArgumentHelp("How long many clients are measured.", valueName: "n")) var seconds = 60
    @Option(help: ArgumentHelp("The number of concurrent clients.", valueName: "n")) var clients = 1024
    @Option(help: ArgumentHelp("The number of keys.", valueName: "n")) var keys = 100_000
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256

    func validate() throws {
        guard (etcd == nil) == (etcdBenchmark == nil) else {
            throw ValidationError("--etcd and --etcd-benchmark must be given together")
        }
        guard (1...3600).contains(seconds) else { throw ValidationError("--seconds \(seconds): 1 to 3600") }
        guard (1...16_384).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 16384") }
        guard (1...100_000_000).contains(keys) else { throw ValidationError("--keys \(keys): 1 to 100000000") }
        guard (1...100_000).contains(valueSize) else { throw ValidationError("--value-size \(valueSize): 1 to 100000") }
    }

    func run() async throws {
        let report = try await SteadyRun(options: self).report()
        try cluster.print(report, report.text)
    }
}
