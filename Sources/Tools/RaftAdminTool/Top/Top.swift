internal import Dispatch
internal import RaftPlatform

struct Top: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Watch the nodes of a cluster: roles, load, latencies, lag, disks and certificates.",
        discussion: """
            Works without a leader. Rates and latencies are those between two answers of a node. P99 and SYNC are the times \
            that 99 of 100 writes, reads and syncs of the log did not exceed. LAG is the number of committed entries that a \
            node has not applied yet. DISK is the used part of the disk with the data, and CERT the days until the node's \
            certificate expires. A narrow terminal shows fewer columns.

            Keys: \(TopView.help). The same key again reverses the order.

            \(Failure.exitCodeHelp)
            """)

    @Flag(help: "Print one picture and exit; needs no terminal. Takes one --interval.")
    var once = false

    @Option(
        help: ArgumentHelp("The time between two questions to each node. Default: 2s.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0, maximumDays: 1) })
    var interval = TimeArgument(.seconds(2))

    @Option(help: "The order of the nodes: node, zone, writes, reads, lag, disk or certificate.")
    var sort = TopOrder.node

    @OptionGroup var options: AdminOptions

    func validate() throws {
        if options.output == .json, !once { throw ValidationError("-o json prints one picture; add --once") }
    }

    func run() async throws {
        if once { return try await printOnce() }
        guard Console.isOutputTerminal, isatty(0) != 0, Console.environment("TERM") != "dumb" else {
            throw Failure(
                .usage,
                "a live view needs a terminal; use `raft top --once` for one picture, or `raft status -o json` in a script"
            )
        }
        var options = options
        // A node that does not answer must not hold up the others' figures for longer.
        options.timeout = TimeArgument(min(options.timeout.duration, max(interval.duration, .seconds(1))))
        try await options.withAdmin(saysWaiting: false) { client, context in
            // Errors are printed as usual until the first answers arrive.
            let first = try await client.retrying(for: self.options.timeout.duration) {
                try await Status.gather(client, context, allowsConflict: true)
            }
            let screen = TopScreen(TopView(first, order: sort))
            try TerminalMode.begin()
            defer { TerminalMode.restore() }
            DispatchQueue(label: "terminal").async { screen.run() }
            while true {
                try await Task.sleep(for: interval.duration)
                do {
                    let status = try await Status.gather(client, context, allowsConflict: true)
                    screen.update { $0.update(status) }
                } catch let error as RaftClientError {
                    screen.update { $0.failure = error.message }
                }
            }
        }
    }

    private func printOnce() async throws {
        let view = try await options.withAdmin(saysWaiting: false) { client, context in
            let first = try await client.retrying(for: options.timeout.duration) {
                try await Status.gather(client, context, allowsConflict: true)
            }
            try await Task.sleep(for: interval.duration)
            return TopView(try await Status.gather(client, context, allowsConflict: true), since: first, order: sort)
        }
        switch options.output {
        case .table:
            let width = Console.isOutputTerminal ? TerminalMode.size.width : .max
            let lines = view.lines(width: width, color: Console.usesColor)
            try Console.out(lines.joined(separator: "\n") + "\n")
        case .json: try Console.out(view.json.text + "\n")
        }
    }
}
