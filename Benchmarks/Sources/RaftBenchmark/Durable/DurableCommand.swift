internal import ArgumentParser
internal import Benchmarking

struct DurableCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "durable",
        abstract: "Write to and read from three nodes in this process, on disk, with mutual TLS between them.",
        discussion: """
            The three nodes run as a program embeds them. Each has the production log in its own directory, its own \
            event loop and threads, and the production transport with mutual TLS over loopback. The clients' protocol \
            is not involved.

            Each caller makes its next call when it gets its answer, and the time ends with the last answer. A write \
            is answered when it is on the disks of a majority. This is the same work as in the benchmarks of libraries \
            such as dragonboat and hashicorp/raft.

            With --peer, other libraries do the same writes in turns with this one, on the same disk. RATIO is this \
            library's rate divided by theirs.

            Baselines, in the same run: one fdatasync, and one round trip over a bare TLS stream. For the writes of a \
            single caller, BASELINE/CALL is the sum of both divided by the time of a call. SYNCS/CALL counts the syncs \
            of the leader's disk. All results are medians of --rounds.
            """)

    @Option(help: ArgumentHelp("The numbers of concurrent callers, one series each.", valueName: "list"))
    var clients = "1,64,256,1024"
    @Option(help: ArgumentHelp("The minimum duration of each series.", valueName: "s")) var seconds = 3.0
    @Option(help: ArgumentHelp("The size of each command.", valueName: "bytes")) var valueSize = 16
    @Option(help: "How callers make their calls: node, pool or completion (see `cluster`).")
    var callers = [Callers.node, .completion]
    @Option(help: "The kinds of calls.") var work = DurableReport.Work.allCases
    @OptionGroup var others: PeerOptions
    @OptionGroup var directory: DirectoryOptions
    @Option(help: ArgumentHelp("The number of times that each series is run.", valueName: "n")) var rounds = 5
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    private var counts: [Int] { get throws { try numbers(clients, of: "--clients", through: 65_536) } }

    func validate() throws {
        _ = try counts
        guard seconds >= 0.1, seconds <= 600 else { throw ValidationError("--seconds \(seconds): 0.1 to 600") }
        guard (0...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 0 to 1000000")
        }
        guard (1...100).contains(rounds) else { throw ValidationError("--rounds \(rounds): 1 to 100") }
    }

    func run() async throws {
        let report = try await directory.withDirectory { directory in
            try await DurableRun(
                counts: try counts, callers: callers, work: work, seconds: seconds, valueSize: valueSize,
                directory: directory,
                peers: others.peers
            ).report(rounds: rounds)
        }
        try output.print(report, report.text)
    }
}

extension DurableReport.Work: ExpressibleByArgument {}
