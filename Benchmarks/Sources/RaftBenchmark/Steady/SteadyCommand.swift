internal import ArgumentParser
internal import Benchmarking
internal import Foundation

struct SteadyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "steady",
        abstract: "Put for minutes, with a full history and snapshots, and optionally compare with etcd.",
        discussion: """
            Three `raft serve` processes run with their default settings, timers included. Every key gets a value, and \
            puts run until the history is full. Each of --passes then measures many clients for --seconds, one client \
            alone, and linearizable reads of many clients. The results are medians, with their range.

            With --etcd and --etcd-benchmark, three members of etcd run on the same disk, and etcd's load generator puts \
            to every store. --baseline adds another `raft` program. All clusters run all the time, and get their load in \
            turns. A ratio compares the figures of one pass. With all three, the command takes about twenty minutes.

            Last, it measures a member's directory after 150 MB were written, deleted and compacted in a new cluster.

            Written bytes are those that the disk has received, divided by three members. Nothing else should use that disk. \
            Processor time is that of the members.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The `etcd` program. Without it, only swift-raft is measured.", valueName: "path"))
    var etcd: String?
    @Option(help: ArgumentHelp("The `benchmark` program from etcd's source tree.", valueName: "path"))
    var etcdBenchmark: String?
    @Option(
        help: ArgumentHelp(
            "Another `raft` program to compare with, such as one from before a change.", valueName: "path"))
    var baseline: String?
    @Option(help: ArgumentHelp("How long many clients are measured.", valueName: "n")) var seconds = 30
    @Option(help: ArgumentHelp("The number of times that each series is run.", valueName: "n")) var passes = 3
    @Option(help: ArgumentHelp("The number of concurrent clients.", valueName: "n")) var clients = 1024
    @Option(help: ArgumentHelp("The number of keys.", valueName: "n")) var keys = 100_000
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256

    func validate() throws {
        guard (etcd == nil) == (etcdBenchmark == nil) else {
            throw ValidationError("--etcd and --etcd-benchmark must be given together")
        }
        guard (1...3600).contains(seconds) else { throw ValidationError("--seconds \(seconds): 1 to 3600") }
        guard (1...100).contains(passes) else { throw ValidationError("--passes \(passes): 1 to 100") }
        guard (1...16_384).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 16384") }
        guard (1...100_000_000).contains(keys) else { throw ValidationError("--keys \(keys): 1 to 100000000") }
        guard (1...100_000).contains(valueSize) else { throw ValidationError("--value-size \(valueSize): 1 to 100000") }
    }

    func run() async throws {
        let report = try await SteadyRun(options: self).report()
        try cluster.print(report, report.text)
    }
}
