internal import ArgumentParser
internal import Benchmarking

struct ServiceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "service",
        abstract: "Put and read through real clients, and optionally compare with etcd on the same machine.",
        discussion: """
            `raft bench` loads three `raft serve` processes that use mutual TLS. With --etcd and --etcd-benchmark, \
            three members of etcd run with the same certificates and on the same disk. etcd's own load generator calls \
            their leader, over at most --connections connections. Each series runs first on swift-raft and then on \
            etcd. Before each, everything that was written is flushed to the disk.

            Keys have 16 bytes. Otherwise both sides use their defaults: every write is synced before it is \
            acknowledged, and every read is linearizable. etcd's generator reads one key that does not exist, which is \
            the cheapest read that it can make.

            CPU is the processor time of members and clients together. All results are medians of --passes.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The `etcd` program. Without it, only swift-raft is measured.", valueName: "path"))
    var etcd: String?
    @Option(help: ArgumentHelp("The `benchmark` program from etcd's source tree.", valueName: "path"))
    var etcdBenchmark: String?
    @Flag(help: "Load swift-raft with etcd's generator too, through etcd's protocol.") var etcdProtocol = false
    @Option(help: ArgumentHelp("The numbers of concurrent clients, one series each.", valueName: "list"))
    var clients = "1,64,1024"
    @Option(help: "The kinds of calls: put, get.") var workloads: [Workload] = [.put, .get]
    @Option(
        help: ArgumentHelp("The maximum number of calls in a series; each client makes at most 2000.", valueName: "n"))
    var operations = 60_000
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 256
    @Option(help: ArgumentHelp("The maximum number of connections of etcd's clients.", valueName: "n"))
    var connections = 8
    @Option(help: ArgumentHelp("The number of times that each series is run.", valueName: "n")) var passes = 5

    var counts: [Int] { get throws { try numbers(clients, of: "--clients", through: 16_384) } }

    func validate() throws {
        _ = try counts
        guard (etcd == nil) == (etcdBenchmark == nil) else {
            throw ValidationError("--etcd and --etcd-benchmark must be given together")
        }
        guard !etcdProtocol || etcd != nil else {
            throw ValidationError("--etcd-protocol needs --etcd and --etcd-benchmark")
        }
        guard (100...100_000_000).contains(operations) else {
            throw ValidationError("--operations \(operations): 100 to 100000000")
        }
        guard (1...1_000_000).contains(valueSize) else {
            throw ValidationError("--value-size \(valueSize): 1 to 1000000")
        }
        guard (1...1000).contains(connections) else { throw ValidationError("--connections \(connections): 1 to 1000") }
        guard (1...100).contains(passes) else { throw ValidationError("--passes \(passes): 1 to 100") }
    }

    func run() async throws {
        let report = try await cluster.withCluster { try await ServiceRun($0, self).report() }
        try cluster.print(report, report.text)
    }
}

enum Workload: String, ExpressibleByArgument, CaseIterable, Codable {
    case put, get
}
