internal import ArgumentParser
internal import Benchmarking

struct NeighboursCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "neighbours",
        abstract: "Put 100 times a second while another client goes to the limits of the leader.",
        discussion: """
            Each row starts three `raft serve` processes with mutual TLS. A neighbour repeats one thing for --seconds, \
            and finishes its last round. The rows are: \(Nuisance.all.map(\.name).joined(separator: ", ")).

            The exit code is 1 if there was an election, a call of either client failed or hung, or a node's anonymous \
            memory was more than 64 MiB above --max-memory.
            """)

    @OptionGroup var cluster: ClusterOptions
    @Option(help: ArgumentHelp("The rows to run. Default: all.", valueName: "name,…")) var only: String?
    @Option(help: ArgumentHelp("Run each row with its limit divided by each of these.", valueName: "n,…"))
    var divisors = "1,10"
    @Option(help: ArgumentHelp("The time after which no further round begins.", valueName: "seconds")) var seconds = 5.0
    @Option(help: ArgumentHelp("The nodes' memory for clients.", valueName: "MiB")) var maxMemory = 512
    @Option(help: ArgumentHelp("The number of times that each row is run.", valueName: "n")) var passes = 3

    func validate() throws {
        guard seconds >= 0, seconds <= 3600 else { throw ValidationError("--seconds \(seconds): 0 to 3600") }
        guard (16...65_536).contains(maxMemory) else { throw ValidationError("--max-memory \(maxMemory): 16 to 65536") }
        guard (1...100).contains(passes) else { throw ValidationError("--passes \(passes): 1 to 100") }
        _ = try (nuisances(), numbers(divisors, of: "--divisors", through: 100))
    }

    private func nuisances() throws -> [Nuisance] {
        try only?.split(separator: ",").map { name in
            guard let nuisance = Nuisance.all.first(where: { $0.name == name }) else {
                throw ValidationError("--only \(name): there is no such row; --help lists them")
            }
            return nuisance
        } ?? Nuisance.all
    }

    /// Returns the pass with the median p99, but with the faults and the highest memory of all passes.
    private func row(_ nuisance: Nuisance?, size: Int) async throws -> NeighboursReport.Row {
        var all: [NeighboursReport.Row] = []
        for _ in 1...passes {
            all.append(try await cluster.withCluster { try await NeighboursRun($0, self).row(nuisance, size: size) })
        }
        let times = all.map { $0.puts?.p99Milliseconds ?? 0 }
        var row = zip(times, all).sorted { $0.0 < $1.0 }[passes / 2].1
        row.p99Range = extremes(times)
        row.elections = all.map(\.elections).reduce(0, +)
        row.lostCalls = all.map(\.lostCalls).reduce(0, +)
        row.lostExample = all.compactMap(\.lostExample).first
        row.anonymousMebibytes = extremes(all.map(\.anonymousMebibytes)).upperBound
        return row
    }

    func run() async throws {
        Output.note("puts alone")
        let alone = try await row(nil, size: 0)
        var report = NeighboursReport(maximumMemoryMebibytes: maxMemory, alone: alone)
        for nuisance in try nuisances() {
            for divisor in try numbers(divisors, of: "--divisors", through: 100) {
                let size = nuisance.size / divisor
                Output.note("\(nuisance.name): \(size) \(nuisance.unit)")
                report.rows.append(try await row(nuisance, size: size))
            }
        }
        try cluster.print(report, report.text)
        if !report.isSound { throw ExitCode(1) }
    }
}
