internal import ArgumentParser
internal import Foundation
internal import RaftNodes

/// The program `vote-benchmark`. It has the options and the output of the programs in the folder `Peers`.
@main
struct VoteBenchmark: AsyncParsableCommand {
    enum Call: String, CaseIterable, ExpressibleByArgument { case write, propose, query }
    enum Coding: String, CaseIterable, ExpressibleByArgument { case codable, generated }

    static let configuration = CommandConfiguration(
        commandName: "vote-benchmark",
        abstract: "Measure the vote counter of docs/library/tutorial.md.",
        discussion: """
            Three nodes run in this process with default settings, on disk, with mutual TLS. Each caller is a task that \
            votes again when it gets its answer. After a warm-up of a tenth of the time, the program prints \
            "measuring". It ends with one line of JSON, and fails if a vote was lost or counted twice.

            With --orders, each command is an order with an id, a date and three lines, and its output is a receipt.

            With --rate, votes arrive however slow the answers are, and each takes 1 ms to apply. The program reports \
            how many were answered in time, and how soon the latency was normal again.

            --step measures a state of accounts instead, with one node in each process. Run `snapshot`, then \
            `restart`, and `join` while that still runs. Give all the same --data and --state-megabytes.
            """)

    @Option(help: ArgumentHelp("The number of concurrent callers.", valueName: "n")) var clients = 1024
    @Option(help: ArgumentHelp("The duration of the measurement.", valueName: "s")) var seconds = 3.0
    @Option(help: ArgumentHelp("The size of each vote's note.", valueName: "bytes")) var valueSize = 16
    @Flag(help: "Put a third of the callers at each node, instead of all at the leader.") var spread = false
    @Option(help: "How callers vote: `write`, or `propose` with a timeout and forwarding. With `query` they only read.")
    var call = Call.write
    @Flag(help: "Add a caller that votes every 5 ms, and report the p99 of its calls.") var lightCaller = false
    @Option(help: ArgumentHelp("First vote for other names, until a snapshot has this size.", valueName: "n"))
    var stateMegabytes = 0
    @Option(help: "Place orders instead of votes, with this coding. `generated` needs the trait Macros.")
    var orders: Coding?
    @Option(help: ArgumentHelp("Start this many votes a second, instead of --clients.", valueName: "n")) var rate: Int?
    @Option(help: ArgumentHelp("How long each caller of --rate waits.", valueName: "s")) var timeout = 3.0
    @Option(help: "Measure the time and the memory of this step.") var step: Snapshots.Step?
    @Option(help: ArgumentHelp("A new directory for the nodes, on a real disk.", valueName: "dir")) var data: String
    @Option(help: ArgumentHelp("The nodes listen on the three ports above this one.", valueName: "n")) var port = 28140

    func validate() throws {
        guard (1...65_536).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 65536") }
        guard (0.1...600).contains(seconds) else { throw ValidationError("--seconds \(seconds): 0.1 to 600") }
        guard (0...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 0 to 1000000")
        }
        guard (1...65_532).contains(port) else { throw ValidationError("--port \(port): 1 to 65532") }
        guard (0...1000).contains(stateMegabytes) else {
            throw ValidationError("--state-megabytes \(stateMegabytes): 0 to 1000")
        }
        if let rate, !(1...100_000).contains(rate) { throw ValidationError("--rate \(rate): 1 to 100000") }
        guard (0.001...30).contains(timeout) else { throw ValidationError("--timeout \(timeout): 0.001 to 30") }
        guard [rate != nil, step != nil, orders != nil].count(where: { $0 }) <= 1 else {
            throw ValidationError("--rate, --step and --orders exclude each other; give only one")
        }
    }

    func run() async throws {
        let cluster = Cluster(directory: data, port: port)
        if let step { return try await Snapshots(cluster: cluster, megabytes: stateMegabytes).measure(step) }
        try cluster.create()
        if let rate {
            return try await cluster.run(SlowVotes.self) { nodes, leader in
                try await Overload(nodes: nodes, leader: leader, settings: self).measure(rate: rate)
            }
        }
        switch orders {
        case nil: try await measure(Votes.self, in: cluster)
        case .codable: try await measure(Shop.self, in: cluster)
        case .generated:
            #if Macros
                try await measure(GeneratedShop.self, in: cluster)
            #else
                throw ValidationError("--orders generated needs a build with --traits Networking,Macros")
            #endif
        }
    }

    private func measure<Counter: VoteCounter>(_: Counter.Type, in cluster: Cluster) async throws {
        try await cluster.run(Counter.self) { nodes, leader in
            try await Load(nodes: nodes, leader: leader, settings: self).measure()
        }
    }
}
