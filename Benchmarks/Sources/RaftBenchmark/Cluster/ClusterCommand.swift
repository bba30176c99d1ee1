internal import ArgumentParser
internal import Benchmarking

struct ClusterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster",
        abstract: "Write to three in-memory nodes in this process, to measure the Raft core alone.",
        discussion: """
            Three nodes keep their logs in memory and call each other directly, and their state machine does nothing. \
            So only the core and its callers are measured. Each client makes its next call when it gets its answer; a \
            call proposes one command, or --batch commands. The time ends when the last command is applied. This is \
            the same work as in openraft's benchmark of a minimal cluster.

            Clients make their calls in one of these ways (--callers):

            node        Tasks on the leader's executor, RaftNode.taskExecutor.
            pool        Tasks on the default thread pool of Swift concurrency.
            completion  No tasks: each call is made in the completion of the last one.

            The nodes run on one of these sets of threads (--loops):

            one         One loop for all nodes.
            each        One loop for each node.
            own         Threads that each node creates, as in an application.

            Baseline, in the same run: the same callers call an object on one loop that answers immediately and does \
            nothing else. All results are medians of --rounds.

            With --openraft and --peer, other libraries do the same work in turns with this one, and RATIO is this \
            library's rate divided by theirs. openraft's benchmark writes as many commands, all of them empty. The \
            programs of --peer write one command per call, for two seconds.
            """)

    @Option(help: ArgumentHelp("The numbers of concurrent clients, one series each.", valueName: "list"))
    var clients = "1,64,256,1024,4096"
    @Option(
        help: ArgumentHelp(
            "The number of commands in each series. No client makes more than 50000 calls.", valueName: "n"))
    var operations = 1_000_000
    @Option(
        help: ArgumentHelp(
            "Let every library write for at least this time. The logs grow by gigabytes.", valueName: "s"))
    var seconds: Double?
    @Option(help: ArgumentHelp("The number of commands in each call.", valueName: "n")) var batch = 1
    @Option(help: ArgumentHelp("The size of each command.", valueName: "bytes")) var valueSize = 0
    @Option(help: "How clients make their calls: node, pool or completion.") var callers: [Callers] = Callers.allCases
    @Option(help: "The threads that the nodes run on: one, each or own.")
    var loops = Loops.one
    @Option(
        help: ArgumentHelp(
            "The program `bench` of benchmarks/minimal in openraft's source tree.", valueName: "path"),
        transform: Peer.openraft)
    var openraft: Peer?
    @OptionGroup var others: PeerOptions
    @Option(help: ArgumentHelp("The number of times that each series is run.", valueName: "n")) var rounds = 5
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    private var counts: [Int] { get throws { try numbers(clients, of: "--clients", through: 65_536) } }

    func validate() throws {
        _ = try counts
        guard (1000...100_000_000).contains(operations) else {
            throw ValidationError("--operations \(operations): 1000 to 100000000")
        }
        if let seconds, !(0.1...60).contains(seconds) { throw ValidationError("--seconds \(seconds): 0.1 to 60") }
        guard (1...10_000).contains(batch) else { throw ValidationError("--batch \(batch): 1 to 10000") }
        guard (0...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 0 to 1000000")
        }
        guard (1...100).contains(rounds) else { throw ValidationError("--rounds \(rounds): 1 to 100") }
        guard openraft == nil || valueSize == 0 else {
            throw ValidationError("--openraft writes empty commands only; omit --value-size")
        }
        guard others.peers.isEmpty || batch == 1 else {
            throw ValidationError("--peer writes one command per call only; omit --batch")
        }
    }

    func run() async throws {
        var report = ClusterReport(batch: batch, valueSize: valueSize, loops: "\(loops)", series: [])
        for callers in callers {
            for count in try counts {
                Output.note("\(count) clients on \(callers)")
                report.series.append(
                    try await ClusterRun(
                        clients: count, calls: min(max(1, operations / batch / count), 50_000), seconds: seconds,
                        batch: batch,
                        valueSize: valueSize,
                        callers: callers, loops: loops, peers: (openraft.map { [$0] } ?? []) + others.peers
                    ).series(rounds: rounds))
            }
        }
        try output.print(report, report.text)
    }
}

enum Callers: String, ExpressibleByArgument, CaseIterable, Codable {
    /// Tasks on the executor that the leader offers.
    case node
    /// Tasks on the default thread pool of Swift concurrency.
    case pool
    /// No tasks: each call is made in the completion of the last one.
    case completion
}

enum Loops: String, ExpressibleByArgument, CaseIterable {
    /// One thread for all three nodes.
    case one
    /// One thread for each node.
    case each
    /// Threads that each node creates, as in an application.
    case own

    /// The number of threads to create for the three nodes. With 0, each node creates its own.
    var threadCount: Int {
        switch self {
        case .one: 1
        case .each: 3
        case .own: 0
        }
    }
}
