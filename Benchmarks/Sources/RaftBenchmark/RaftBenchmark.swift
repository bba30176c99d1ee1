internal import ArgumentParser
internal import Benchmarking
internal import Foundation

/// The program `raft-benchmark`, with one command for each claim about performance.
///
/// To add a command, create a folder beside the others, and list the command in `subcommands`.
@main
struct RaftBenchmark: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft-benchmark",
        abstract: "Measure the performance of swift-raft, and compare it with the best that this machine can do.",
        subcommands: [
            ClusterCommand.self, DurableCommand.self, FailoverCommand.self, GroupHostCommand.self, GroupsCommand.self,
            NeighboursCommand.self, SteadyCommand.self,
        ])

    static func main() async {
        // A write to a closed pipe or socket then returns an error instead of ending the process.
        signal(SIGPIPE, SIG_IGN)
        do {
            var command = try parseAsRoot()
            if var command = command as? any AsyncParsableCommand { try await command.run() } else { try command.run() }
        } catch {
            exit(withError: error)
        }
    }
}

enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case table, json

    func print(_ report: some Encodable, _ text: String) throws {
        switch self {
        case .table: Output.print(text)
        case .json: Output.print(try Output.json(report))
        }
    }
}

/// Parses a list of numbers such as "1,64,1024".
///
/// - Throws: If the list is empty, or if a number is not between 1 and `limit`.
func numbers(_ list: String, of option: String, through limit: Int) throws -> [Int] {
    let numbers = try list.split(separator: ",").map { text in
        guard let number = Int(text), (1...limit).contains(number) else {
            throw ValidationError("\(option) \(list): \"\(text)\" is not a number from 1 to \(limit)")
        }
        return number
    }
    guard !numbers.isEmpty else { throw ValidationError("\(option) needs at least one number") }
    return numbers
}

/// The options of every command that starts `raft serve` processes.
struct ClusterOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The `raft` program, built for release.", valueName: "path"))
    var raft = ".build/release/raft"
    @Option(
        help: ArgumentHelp(
            "The parent directory for certificates and data; it should be on a real disk. Default: the temporary directory.",
            valueName: "dir"))
    var data: String?
    @Flag(help: "Keep the certificates, data and logs after the run.") var keep = false
    @Option(
        help: ArgumentHelp(
            "The nodes' minimum election timeout, in milliseconds. The heartbeat interval is a tenth of it.",
            valueName: "ms"))
    var electionTimeout = 1000
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func validate() throws {
        guard (50...60_000).contains(electionTimeout) else {
            throw ValidationError("--election-timeout \(electionTimeout): 50 to 60000 ms")
        }
    }

    /// In nanoseconds.
    var electionTimeoutNanoseconds: Int64 { Int64(electionTimeout) * 1_000_000 }

    func cluster() throws -> ServerCluster {
        try ServerCluster(
            raft: raft, in: data, keeps: keep,
            settings: ["--election-timeout", "\(electionTimeout)ms", "--heartbeat", "\(electionTimeout / 10)ms"])
    }

    /// Runs `body` with a new cluster, and closes the cluster afterwards, even if `body` throws.
    ///
    /// - Parameter hasDefaultTimers: whether the nodes derive their timers, instead of taking ``electionTimeout``.
    func withCluster<Result: Sendable>(hasDefaultTimers: Bool = false, _ body: (ServerCluster) async throws -> Result)
        async throws -> Result
    {
        let cluster = try hasDefaultTimers ? ServerCluster(raft: raft, in: data, keeps: keep) : cluster()
        do {
            let result = try await body(cluster)
            await cluster.close()
            return result
        } catch {
            await cluster.close()
            throw error
        }
    }

    func print(_ report: some Encodable, _ text: String) throws { try output.print(report, text) }
}

/// The options of every command that puts at a fixed rate.
struct LoadOptions: ParsableArguments {
    @Option(help: ArgumentHelp("Puts per second, whether or not earlier ones were answered.", valueName: "n"))
    var rate = 500.0
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256
    @Option(help: ArgumentHelp("The timeout of each put.", valueName: "seconds")) var putTimeout = 10.0

    func validate() throws {
        guard rate >= 1, rate <= 100_000 else { throw ValidationError("--rate \(rate): 1 to 100000 puts per second") }
        guard (12...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 12 to 1000000 bytes")
        }
        guard putTimeout >= 0.1, putTimeout <= 600 else {
            throw ValidationError("--put-timeout \(putTimeout): 0.1 to 600 seconds")
        }
        // During a stall, rate × timeout puts are pending at the same time.
        guard rate * putTimeout <= 500_000 else {
            throw ValidationError(
                "--rate \(rate) × --put-timeout \(putTimeout): at most 500000 puts may be pending; reduce one of them")
        }
    }

    var timeout: Duration { .seconds(1) * putTimeout }
}

/// The options of every command that compares this library with others.
struct PeerOptions: ParsableArguments {
    @Option(
        name: .customLong("peer"),
        help: ArgumentHelp(
            "Another library's name and a program that measures it, for example one of the folder Peers. Can be repeated.",
            valueName: "name=path"), transform: Peer.init(_:))
    var peers: [Peer] = []
}

/// The options of every command that needs files.
struct DirectoryOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "The parent directory for certificates and data; it should be on a real disk. Default: the temporary directory.",
            valueName: "dir"))
    var data: String?

    /// Runs `body` with a new directory, and removes the directory afterwards, even if `body` throws.
    func withDirectory<Result>(_ body: (String) async throws -> Result) async throws -> Result {
        let parent = data ?? NSTemporaryDirectory()
        let directory = (parent.hasSuffix("/") ? parent : parent + "/") + "raft-benchmark-part-\(getpid())"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        return try await body(directory)
    }
}
