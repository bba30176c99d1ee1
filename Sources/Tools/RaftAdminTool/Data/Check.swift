internal import RaftPlatform

struct Check: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Check whether a machine is suitable for a node.",
        subcommands: [CheckDisk.self])
}

struct CheckDisk: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disk",
        abstract: "Measure how fast a disk syncs writes, and whether that is fast enough.",
        discussion: """
            Writes a file of \(DiskProbe.fileBytes >> 20) MiB to the directory, in the same way as a log, and removes it. A \
            write is acknowledged after one sync on a majority of the nodes. An election waits for four syncs in a row. A \
            leader steps down if its disk does not finish a sync within the minimum election timeout. The exit code is 1 if \
            the disk is too slow. Run the test while the disk has its usual load.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: ArgumentHelp("An existing directory on the disk.", valueName: "dir")) var directory: String

    @Option(
        help: ArgumentHelp(
            "The shortest election timeout of the nodes. Default: 400ms, like that of `raft serve`.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var electionTimeout = TimeArgument(.milliseconds(400))

    @Option(
        help: ArgumentHelp("The maximum duration of the measurement.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var time = TimeArgument(.seconds(10))

    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func run() throws {
        if isatty(2) != 0 {
            Console.error(
                "measuring for up to \(time.duration.formatted), after writing \(DiskProbe.fileBytes >> 20) MiB")
        }
        let probe: DiskProbe
        do throws(RaftError) {
            probe = try DiskProbe(in: directory, atMost: time.duration)
        } catch {
            throw Failure(error)
        }
        let verdict = DiskVerdict(syncs: probe.syncs, electionTimeout: electionTimeout.duration)
        switch output {
        case .table: try Console.out(Self.text(probe, verdict))
        case .json: try Console.out(Self.json(probe, verdict).text + "\n")
        }
        if verdict.fitness == .unfit { throw Failure(.refused, "") }
    }

    static func text(_ probe: DiskProbe, _ verdict: DiskVerdict) -> String {
        var table = Table(["WRITES", "BYTES EACH"] + LatencyHistogram.shares.map { $0.name.uppercased() } + ["MAX"])
        let times = LatencyHistogram.shares.map { probe.syncs.percentile($0.share) } + [probe.syncs.maximum]
        table.add(
            (["\(probe.syncs.count)", "\(DiskProbe.writeBytes)"] + times.map(LatencyHistogram.shown)).map { .init($0) })
        return table.text(color: Console.usesColor)
            + "in large writes: \(probe.bytesPerSecond >> 20) MiB/s\n\(verdict.fitness.rawValue): \(verdict.reason)\n"
    }

    static func json(_ probe: DiskProbe, _ verdict: DiskVerdict) -> JSON {
        .object(
            [
                .init("writes", .number(UInt64(probe.syncs.count))),
                .init("writeBytes", .number(UInt64(DiskProbe.writeBytes))),
            ]
                + LatencyHistogram.shares.map {
                    .init("\($0.name)Nanoseconds", .number(probe.syncs.percentile($0.share)))
                }
                + [
                    .init("maximumNanoseconds", .number(probe.syncs.maximum)),
                    .init("bytesPerSecond", .number(UInt64(probe.bytesPerSecond))),
                    .init("verdict", .string(verdict.fitness.rawValue)), .init("reason", .string(verdict.reason)),
                ])
    }
}
