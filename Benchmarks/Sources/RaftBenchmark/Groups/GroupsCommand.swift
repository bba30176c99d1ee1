internal import ArgumentParser
internal import Benchmarking

struct GroupsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "groups",
        abstract:
            "Measure hosts of many groups: writes, idle groups, the loss of a host, the size of the log, and restarts.",
        discussion: """
            Three hosts have a replica of every group, on disk, with mutual TLS between them. Commands have 16 bytes.

            busy: the hosts run in this process, and each caller writes to one group at its leader. One group is compared \
            with withRaftNode. With --peer, dragonboat does the same in turns, with the better of its two logs. The results \
            are medians of --rounds.

            In the other parts each host is a process. idle: what a host uses while no group gets a call. loss: one host \
            leads 1,000 idle groups, and is killed or hangs; the time until another host has written to all. \
            log: one group is busy beside 999 idle ones. restart: all hosts restart with a limit on their processor time; \
            the time until five groups have taken a write, and until all rest. It also compares what a host uses while its \
            groups rest and while they have no majority.
            """)

    enum Part: String, ExpressibleByArgument, CaseIterable { case busy, idle, loss, log, restart }

    @Option(help: "The parts to run.") var part = Part.allCases
    @Option(help: ArgumentHelp("The numbers of busy groups.", valueName: "list")) var groups = "1,48,1000"
    @Option(help: ArgumentHelp("The numbers of idle groups.", valueName: "list")) var idleGroups = "10,10000"
    @Option(help: ArgumentHelp("For restart: the numbers of groups.", valueName: "list")) var restartedGroups = "1000"
    @Option(help: ArgumentHelp("For restart: the percentage of a core that each host gets.", valueName: "n"))
    var percentOfCore = 3.0
    @Option(help: ArgumentHelp("The number of concurrent callers.", valueName: "n")) var clients = 1024
    @Option(help: ArgumentHelp("The duration of each series; the log is written ten times as long.", valueName: "s"))
    var seconds = 5.0
    @Option(help: ArgumentHelp("The number of times that each busy series and loss is run.", valueName: "n"))
    var rounds = 3
    @OptionGroup var others: PeerOptions
    @OptionGroup var directory: DirectoryOptions
    @Option(name: [.customShort("o"), .customLong("output")], help: "The output format: table or json.")
    var output = OutputFormat.table

    func validate() throws {
        _ = (
            try numbers(groups, of: "--groups", through: 100_000),
            try numbers(idleGroups, of: "--idle-groups", through: 100_000),
            try numbers(restartedGroups, of: "--restarted-groups", through: 100_000)
        )
        guard (1...100).contains(percentOfCore) else {
            throw ValidationError("--percent-of-core \(percentOfCore): 1 to 100")
        }
        guard (1...65_536).contains(clients) else { throw ValidationError("--clients \(clients): 1 to 65536") }
        guard seconds >= 0.1, seconds <= 600 else { throw ValidationError("--seconds \(seconds): 0.1 to 600") }
        guard (1...100).contains(rounds) else { throw ValidationError("--rounds \(rounds): 1 to 100") }
    }

    func run() async throws {
        let report = try await directory.withDirectory { directory in
            _ = try DurableCluster.certificates(in: directory)
            var report = GroupsReport()
            let busy = BusyGroups(directory: directory, clients: clients, seconds: seconds, peers: others.peers)
            for count in try numbers(groups, of: "--groups", through: 100_000) where part.contains(.busy) {
                report.busy.append(try await busy.series(groups: count, rounds: rounds))
            }
            for count in try numbers(idleGroups, of: "--idle-groups", through: 100_000) where part.contains(.idle) {
                report.idle.append(try HostProcesses(in: directory).idle(groups: count, seconds: seconds * 2))
            }
            for hangs in [false, true] where part.contains(.loss) {
                let times = try (1...rounds).map { _ in
                    try HostProcesses(in: directory, firstLeads: true).loss(hangs: hangs).seconds
                }
                report.losses.append(.init(hangs: hangs, seconds: median(times), range: extremes(times)))
            }
            if part.contains(.log) { report.log = try HostProcesses(in: directory).log(seconds: seconds * 10) }
            for count in try numbers(restartedGroups, of: "--restarted-groups", through: 100_000)
            where part.contains(.restart) {
                report.restarts.append(
                    try HostProcesses(in: directory).restart(
                        groups: count, share: percentOfCore / 100, seconds: seconds * 2))
            }
            return report
        }
        try output.print(report, report.text)
    }
}
