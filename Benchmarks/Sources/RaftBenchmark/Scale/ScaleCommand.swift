internal import ArgumentParser
internal import Benchmarking

struct ScaleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale",
        abstract: "Measure how the cost of a call and the memory of a node grow with the number of keys.",
        discussion: """
            One `raft serve` process is the only member, so that the machine holds only one copy of the state. It is \
            filled with 16-byte keys in random order. At each number of --keys, clients put and then read random \
            existing keys. CPU is the processor time of the node, including any snapshot that it builds meanwhile.

            Anonymous memory is what the node needs. Resident memory includes the mapped state, which Linux drops when \
            it needs memory. The memory of a connection is measured first, with idle clients that have made one call.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The numbers of keys.", valueName: "list")) var keys = "10000,100000,1000000"
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 64
    @Option(help: ArgumentHelp("The number of concurrent clients.", valueName: "n")) var clients = 256
    @Option(help: ArgumentHelp("The number of puts, and of reads, at each number of keys.", valueName: "n"))
    var operations = 100_000

    var keyCounts: [Int] { get throws { try numbers(keys, of: "--keys", through: 1_000_000_000).sorted() } }

    func validate() throws {
        _ = try keyCounts
        guard (1...8192).contains(valueSize) else { throw ValidationError("--value-size \(valueSize): 1 to 8192") }
        guard (1...1000).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 1000") }
        guard (1000...100_000_000).contains(operations) else {
            throw ValidationError("--operations \(operations): 1000 to 100000000")
        }
    }

    func run() async throws {
        let report = try await cluster.withCluster { try await ScaleRun(cluster: $0, options: self).report() }
        try cluster.print(report, report.text)
    }
}
