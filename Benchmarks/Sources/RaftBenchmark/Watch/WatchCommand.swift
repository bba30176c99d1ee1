internal import ArgumentParser
internal import Benchmarking

struct WatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "watch",
        abstract: "Run many watches on one node during changes, with and without stalled watches.",
        discussion: """
            Three `raft serve` processes use mutual TLS. --watchers watches are spread evenly over --keys keys, all on \
            one follower, or on the leader with --at-leader. Puts are made at --rate, to the keys in turn, whether or \
            not earlier ones were answered. Each value contains the time at which the put was due. The latency of a \
            delivery is the time from then until the watching task has the event. So it includes the put, and the way \
            to the watched node and from there to the client.

            Each watch must receive each change of its key once and in order, and no change may be missing at the end. \
            Otherwise the run fails.

            Then the same load runs with --stalled additional watches, which watch all keys but read no events. The \
            two loads alternate, --passes times each, and the results are medians. The command also measures the \
            anonymous memory of the watched node: what each watch adds to it, and what remains at the end.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The number of watches.", valueName: "n")) var watchers = 10_000
    @Option(help: ArgumentHelp("The number of watched keys; each put changes one.", valueName: "n"))
    var keys = 1000
    @Option(help: ArgumentHelp("Puts per second.", valueName: "n")) var rate = 1000.0
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256
    @Option(help: ArgumentHelp("The duration of each load.", valueName: "seconds")) var seconds = 10.0
    @Option(help: ArgumentHelp("The number of stalled watches, which read no events.", valueName: "n"))
    var stalled = 100
    @Option(help: ArgumentHelp("The number of times that each load is run.", valueName: "n")) var passes = 3
    @Flag(help: "Watch the leader instead of a follower.") var atLeader = false

    func validate() throws {
        guard (1...20_000).contains(watchers) else { throw ValidationError("--watchers \(watchers): 1 to 20000") }
        guard (1...watchers).contains(keys) else {
            throw ValidationError("--keys \(keys): 1 to the number of watches, which is \(watchers)")
        }
        guard rate >= 1, rate <= 100_000 else { throw ValidationError("--rate \(rate): 1 to 100000 puts per second") }
        guard (16...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 16 to 1000000")
        }
        guard seconds >= 1, seconds <= 3600 else { throw ValidationError("--seconds \(seconds): 1 to 3600") }
        guard (0...1000).contains(stalled) else { throw ValidationError("--stalled \(stalled): 0 to 1000") }
        guard (1...100).contains(passes) else { throw ValidationError("--passes \(passes): 1 to 100") }
    }

    func run() async throws {
        let report = try await cluster.withCluster { try await WatchRun($0, self).report() }
        try cluster.print(report, report.text)
    }
}
