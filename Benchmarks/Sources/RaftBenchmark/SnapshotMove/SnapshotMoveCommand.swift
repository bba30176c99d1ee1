internal import ArgumentParser
internal import Benchmarking

struct SnapshotMoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot-move",
        abstract: "Send a large state to new members during puts, with and without lost connections.",
        discussion: """
            Three voters with a state of --mebibytes run as `raft serve` processes with mutual TLS. New nodes are \
            added one at a time during puts, and each receives the state as a snapshot, in one of these ways:

            throttled    At most --throttle MiB/s.
            unthrottled  Without a limit.
            proxied      Without a limit, through a proxy.
            cut          Like proxied, but the proxy cuts the snapshot's connection
                         after a quarter, a half and three quarters.

            DURING is the time from adding the node until it has caught up. The rate of the transfer is measured from \
            the first to the last byte in the new node's file. The proxy counts the bytes that it passes to the new \
            node on the snapshot's connections, including TLS and frames.

            The exit code is 1 if a put failed other than by a definite refusal, or if a node did not receive its \
            state as a snapshot.
            """)

    @OptionGroup var cluster: ClusterOptions
    @OptionGroup var load: LoadOptions
    @Option(help: ArgumentHelp("The size of the state, at least 64.", valueName: "MiB")) var mebibytes = 512
    @Option(help: ArgumentHelp("The maximum rate of the throttled run.", valueName: "MiB/s")) var throttle = 64
    @Option(help: ArgumentHelp("How long clients put before a node is added.", valueName: "seconds")) var before =
        10.0
    @Option(
        help: ArgumentHelp(
            "The runs, separated by commas: throttled, unthrottled, proxied, cut. cut needs proxied before it, to compare with.",
            valueName: "list"))
    var runs = "throttled,unthrottled,proxied,cut"

    var kinds: [SnapshotMoveReport.Kind] {
        get throws {
            try runs.split(separator: ",").map { name in
                guard let kind = SnapshotMoveReport.Kind(rawValue: String(name)) else {
                    throw ValidationError("--runs \(runs): \"\(name)\" is not throttled, unthrottled, proxied or cut")
                }
                return kind
            }
        }
    }

    func validate() throws {
        // With less, the leader would keep the whole log despite the snapshot, and send the log instead.
        guard (64...65_536).contains(mebibytes) else {
            throw ValidationError("--mebibytes \(mebibytes): 64 to 65536")
        }
        guard (1...100_000).contains(throttle) else {
            throw ValidationError("--throttle \(throttle): 1 to 100000 MiB/s")
        }
        guard before >= 1, before <= 3600 else { throw ValidationError("--before \(before): 1 to 3600 seconds") }
        guard try !kinds.isEmpty else { throw ValidationError("--runs needs at least one name") }
    }

    func run() async throws {
        let kinds = try kinds
        let report = try await cluster.withCluster { cluster in
            try await SnapshotMoveRun(cluster, self).report(kinds)
        }
        try cluster.print(report, report.text)
        if !report.isSound { throw ExitCode(1) }
    }
}
