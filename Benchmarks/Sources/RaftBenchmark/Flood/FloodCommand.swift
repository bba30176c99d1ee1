internal import ArgumentParser
internal import Benchmarking

struct FloodCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "flood",
        abstract: "Put at a steady rate during a flood of half-open and failing TLS handshakes.",
        discussion: """
            Three `raft serve` processes use mutual TLS. Clients put at a fixed rate: alone for --before seconds, for \
            --seconds during an attack, and alone again.

            The attack holds --half-open connections that begin a handshake and never continue it. Each second, \
            --opening of them are closed and replaced. At the same time, --failing handshakes per second present a \
            certificate that no node accepts. All connections come from --addresses addresses of this machine, \
            127.0.0.2 and up. The attackers also use processor time of this machine.

            The exit code is 1 if an acknowledged write was lost, a refused one was applied, the leader changed, or a \
            bad certificate was accepted.
            """)

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var load: LoadOptions
    @Option(help: ArgumentHelp("The time without attack, before it and after it.", valueName: "seconds"))
    var before = 20.0
    @Option(help: ArgumentHelp("The duration of the attack.", valueName: "seconds")) var seconds = 60.0
    @Option(help: ArgumentHelp("The number of half-open handshakes at a time.", valueName: "n")) var halfOpen = 10_000
    @Option(help: ArgumentHelp("The number of half-open handshakes begun per second.", valueName: "n"))
    var opening = 1000
    @Option(help: ArgumentHelp("The number of failing handshakes per second.", valueName: "n")) var failing = 200.0

    @Option(help: ArgumentHelp("The number of addresses that the attack comes from.", valueName: "n"))
    var addresses = 250

    func validate() throws {
        for (name, value) in [("--before", before), ("--seconds", seconds)] {
            guard value >= 1, value <= 3600 else { throw ValidationError("\(name) \(value): 1 to 3600 seconds") }
        }
        guard (1...18_000).contains(halfOpen) else { throw ValidationError("--half-open \(halfOpen): 1 to 18000") }
        guard (100...100_000).contains(opening) else { throw ValidationError("--opening \(opening): 100 to 100000") }
        guard (1...250).contains(addresses) else { throw ValidationError("--addresses \(addresses): 1 to 250") }
        guard failing > 0, failing <= 10_000 else { throw ValidationError("--failing \(failing): above 0, to 10000") }
    }

    func run() async throws {
        let report = try await cluster.withCluster { cluster in try await FloodRun(cluster, self).report() }
        try cluster.print(report, report.text)
        if !report.isSound { throw ExitCode(1) }
    }
}
