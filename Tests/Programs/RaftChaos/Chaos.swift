internal import ArgumentParser
internal import Raft
internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// The program `raft-chaos`. Its nodes run the `raft` that was built beside it.
@main
struct Chaos: RootCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft-chaos",
        abstract: "Test a temporary cluster under load with faults, and check what its clients saw.",
        discussion: """
            Each run starts a new cluster of `raft serve` processes with mutual TLS on this machine, in its own directory. \
            Clients put, get and compare-and-swap a few keys while the command injects faults:

            kill       Kill one, two or all nodes with SIGKILL, most often the leader,
                       and restart them; sometimes kill them again during the restart.
            power      Like kill, but unsynced writes are lost, completely or in part.
                       Plain kills happen in between.
            pause      Suspend nodes with SIGSTOP for 0.5 to 20 election timeouts.
            partition  Drop packets between some nodes, in one or both directions.
                       Needs root and Linux namespaces.
            mixed      All of the faults above at the same time.
            members    Run every kind of `raft member` command, in random order, while
                       one node is down or cut off. The cluster must accept writes
                       afterwards, whether or not the command succeeded. --seconds
                       limits the time, --cycles the number of commands; --clients,
                       --keys and --rate have no effect. Needs root and Linux
                       namespaces.
            damage     Flip bits, remove files and kill processes, at one member at a
                       time, and lose one machine for good. Three voters and a standby,
                       with permissions and unequal disks, must heal with no operator.
                       Every answer is compared with a ledger. --rate is that of the
                       writes, by default 400; --nodes, --keys, --runs, --least-rate
                       and --grace have no effect. The disks take up to 4 GiB of
                       memory, and need root or `unshare -rm`.
            operator   Restart, upgrade, wipe, replace and fill one of three members
                       after another, and mount volumes late, at times on all of them.
                       Each step follows as soon as `raft health` passes. Nothing may
                       be lost, and no member may need a repair. It also tests a
                       service of actors: see --program and --check. The options and
                       the disks are as for damage.

            In the first five modes the command also creates and sends snapshots, and transfers leadership. In some rounds clients write \
            in sessions, read by leases, or let nodes forward their writes.

            After every \(ChaosRun.Plan.cyclesPerRound) faults, and at the end, all faults are healed and the cluster is \
            checked. There must be a leader within ten times the longest election timeout. Every key must be readable and \
            writable, and every node must have applied the same entries. The history must be linearizable, and no call may \
            have exceeded its deadline by more than --grace.

            A run is void, which means that it proves nothing, if the clients did not reach --least-rate before the first \
            fault, or if a kind of fault never happened. The directories of runs that failed or are void are kept; use \
            `raft-simulate --check FILE` to check their histories again. A seed repeats the sequence of faults, not the \
            exact run.

            Exit codes: 0 every run passed; 1 a run failed; 2 wrong usage; 3 a run is void and none failed.
            """)

    @Argument(help: "The kind of faults: \(ChaosMode.allCases.map(\.rawValue).joined(separator: ", ")).")
    var mode: ChaosMode
    @Option(help: "The number of faults in each run. Default: 50, unless --seconds is given.") var cycles: Int?
    @Option(help: "Start no new fault after this many seconds of a run.") var seconds: Double?
    @Option(help: "The number of runs, each with a new cluster.") var runs = 1
    @Option(help: "The seed of the first run's faults; each further run adds 1. Default: random.") var seed: UInt64?
    @Option(help: "The number of nodes, 1 to 9.") var nodes = 3
    @Option(help: "The number of concurrent clients.") var clients = 8
    @Option(help: "The number of keys.") var keys = 10
    @Option(help: ArgumentHelp("Make this many calls per second in total. Default: no limit.", valueName: "calls"))
    var rate: Double?
    @Option(help: "The calls per second that a run must reach before its first fault; otherwise it is void.")
    var leastRate = 100.0
    @Option(
        help: ArgumentHelp(
            "The nodes' minimum election timeout. The maximum is twice that, the heartbeat interval an eighth of it.",
            valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var electionTimeout = TimeArgument(.milliseconds(200))
    @Option(
        help: ArgumentHelp("The timeout of a call.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var timeout = TimeArgument(.seconds(3))
    @Option(
        help: ArgumentHelp("How much longer than --timeout a call may take before the run fails.", valueName: "time"),
        transform: { try TimeArgument(parsing: $0) })
    var grace = TimeArgument(.milliseconds(100))
    @Option(
        help: ArgumentHelp(
            "The parent directory for the runs' data. Default: the temporary directory.", valueName: "dir"))
    var data: String?
    @Option(
        help: ArgumentHelp(
            "For operator: the program of the members, such as a service of actors. Default: the `raft` beside this program.",
            valueName: "file"))
    var program: String?
    @Option(
        help: ArgumentHelp(
            "For operator: an earlier release of that program, from which to upgrade.", valueName: "file"))
    var from: String?
    @Option(
        help: ArgumentHelp(
            "For operator and a service of actors: a command that sends messages, and fails if an earlier one is lost. It runs again and again in the run's directory, with RAFT_CONTEXT.",
            valueName: "command"))
    var check: String?
    @Flag(help: "Also keep the directories of runs that passed.") var keep = false

    static func main() async { await execute() }

    func validate() throws {
        for (name, count, range) in [
            ("--nodes", nodes, 1...9), ("--clients", clients, 1...64), ("--keys", keys, 1...1000),
            ("--runs", runs, 1...10_000), ("--cycles", cycles ?? 1, 1...1_000_000),
        ] where !range.contains(count) {
            throw ValidationError("\(name) \(count): must be \(range.lowerBound) to \(range.upperBound)")
        }
        if let seconds, !(seconds > 0 && seconds <= 86_400) {
            throw ValidationError("--seconds \(seconds): above 0, to 86400")
        }
        if mode != .operator, program ?? from ?? check != nil {
            throw ValidationError("--program, --from and --check belong to the mode operator")
        }
        if check != nil, program == nil { throw ValidationError("--check needs the service's program: --program") }
        if mode == .members, !(3...5).contains(nodes) {
            throw ValidationError("--nodes \(nodes): must be 3 to 5 for the mode members")
        }
        if nodes == 1, mode.kinds.contains(.partition) {
            throw ValidationError("--nodes 1: a partition needs at least two nodes")
        }
        guard electionTimeout.duration >= .milliseconds(50) else {
            throw ValidationError("--election-timeout \(electionTimeout.duration.formatted): at least 50 ms")
        }
        if let rate, !(rate >= 1 && rate <= 1_000_000) { throw ValidationError("--rate \(rate): must be 1 to 1000000") }
        if let rate, rate < leastRate, ![.damage, .operator].contains(mode) {
            throw ValidationError("--rate \(rate) is below --least-rate \(leastRate): every run would be void")
        }
    }

    func run() async throws {
        let executable = try built("raft", by: "raft")
        var settings = ChaosCluster.Settings(executable: executable)
        settings.nodeCount = nodes
        settings.electionTimeout = electionTimeout.duration
        settings.usesNamespaces = mode.kinds.contains(.partition) || mode == .members
        if mode.kinds.contains(.power) { settings.shim = try library() }
        let parent = URL(fileURLWithPath: data ?? FileManager.default.temporaryDirectory.path).standardizedFileURL.path
        let folder = "\(parent)/raft-chaos-\(ProcessInfo.processInfo.processIdentifier)"
        let firstSeed = seed ?? UInt64.random(in: 1...999_999)
        Console.error(
            "\(mode.rawValue), seed \(firstSeed), \(mode == .damage ? 4 : mode == .operator ? 3 : nodes) nodes in \(folder)",
            prefix: "")

        if mode == .members { return try await runMembers(firstSeed, folder, settings) }
        if mode == .damage {
            let run = try await DamageRun(plan(seed: firstSeed), directory: folder, settings)
            return try await runOnce(in: folder, stop: run.stop, run.run)
        }
        if mode == .operator {
            let subject = OperatorRun.Subject(program: program ?? executable, earlierProgram: from, check: check)
            let run = try OperatorRun(plan(seed: firstSeed), subject, directory: folder, settings)
            return try await runOnce(in: folder, stop: run.stop, run.run)
        }
        var reports: [ChaosReport] = []
        var problem: (any Error)?
        do { try await runAll(firstSeed, folder, settings, &reports) } catch { problem = error }
        if (try? FileManager.default.contentsOfDirectory(atPath: folder))?.isEmpty == true {
            try? FileManager.default.removeItem(atPath: folder)
        } else {
            Console.error("kept: \(folder)", prefix: "")
        }
        try Console.out(ChaosReport.text(reports, color: Console.usesColor), orExitWith: .unwritten)
        if let problem { throw problem }
        if reports.contains(where: { if case .failed = $0.verdict { true } else { false } }) { throw ExitCode(1) }
        if reports.contains(where: { $0.verdict != .held }) { throw ExitCode(3) }
    }

    private func runMembers(_ seed: UInt64, _ folder: String, _ settings: ChaosCluster.Settings) async throws {
        let signals = Signals([.interrupt, .terminate])
        let run = try await MemberTrials(
            folder, settings, seed: seed, maximumCount: cycles, time: seconds.map { .seconds(1) * $0 })
        let watch = watch(signals, stop: run.stop)
        defer { watch.cancel() }
        let report = try await run.run()
        if report.failures.isEmpty, !keep {
            try? FileManager.default.removeItem(atPath: folder)
        } else {
            Console.error("kept: \(folder)", prefix: "")
        }
        try Console.out(report.text, orExitWith: .unwritten)
        if !report.failures.isEmpty { throw ExitCode(1) }
        if report.count == 0 { throw ExitCode(3) }
    }

    private func runOnce(
        in folder: String, stop: @escaping @Sendable () -> Void,
        _ run: (_ keepsData: Bool) async throws -> (verdict: ChaosReport.Verdict, text: String)
    ) async throws {
        let watch = watch(Signals([.interrupt, .terminate]), stop: stop)
        defer { watch.cancel() }
        let (verdict, text) = try await run(keep)
        if verdict == .held, !keep {
            try? FileManager.default.removeItem(atPath: folder)
        } else {
            Console.error("kept: \(folder)", prefix: "")
        }
        try Console.out(text, orExitWith: .unwritten)
        if case .failed = verdict { throw ExitCode(1) }
        if verdict != .held { throw ExitCode(3) }
    }

    private func watch(_ signals: Signals, stop: @escaping @Sendable () -> Void) -> Task<Void, Never> {
        Task {
            for await _ in signals.events {
                signals.leaveIfRepeated()
                stop()
            }
        }
    }

    private func plan(seed: UInt64) -> ChaosRun.Plan {
        ChaosRun.Plan(
            mode: mode, cycles: cycles ?? (seconds == nil ? 50 : nil), time: seconds.map { .seconds(1) * $0 },
            seed: seed,
            clientCount: clients, keyCount: keys, rate: rate, timeout: timeout.duration, grace: grace.duration,
            leastRate: leastRate)
    }

    private func library() throws(Failure) -> String {
        guard raft_has(RAFT_POWER_CUTS) else {
            throw Failure(.usage, "power cuts can be simulated only on Linux; use `raft-chaos kill` here")
        }
        return try built("libdrop-unsynced.so", by: "drop-unsynced")
    }

    /// Returns the path of a file that a product of this package has left beside this program.
    private func built(_ name: String, by product: String) throws(Failure) -> String {
        let folder = URL(fileURLWithPath: try ChildProcess.ownProgram()).deletingLastPathComponent().path
        let path = "\(folder)/\(name)"
        guard FileManager.default.fileExists(atPath: path) else {
            throw Failure(
                .usage, "\(path) is missing; build it with `RAFT_TEST_TARGETS=all swift build --product \(product)`")
        }
        return path
    }

    /// - Parameter reports: gets the report of every completed run, even if this function throws.
    private func runAll(
        _ firstSeed: UInt64, _ folder: String, _ settings: ChaosCluster.Settings, _ reports: inout [ChaosReport]
    ) async throws {
        let signals = Signals([.interrupt, .terminate])
        let current = Locked<ChaosRun?>(nil)
        let isStopped = Locked(false)
        let watch = watch(signals) {
            isStopped.withLock { $0 = true }
            current.withLock { $0 }?.stop()
        }
        defer { watch.cancel() }
        for number in 1...runs where !isStopped.withLock({ $0 }) {
            let plan = plan(seed: firstSeed &+ UInt64(number - 1))
            let directory = "\(folder)/run-\(number)"
            let run = try await ChaosRun(plan, number: number, directory: directory, settings)
            current.withLock { $0 = run }
            let progress = Task { try await say(run) }
            defer { progress.cancel() }
            let report = try await run.run()
            reports.append(report)
            if runs > 1 { Console.error("run \(number) of \(runs): \(report.summary)", prefix: "") }
            if report.verdict == .held, !keep { try? FileManager.default.removeItem(atPath: directory) }
        }
    }

    /// Reports the progress of a run every five seconds.
    private func say(_ run: ChaosRun) async throws {
        let begin = ContinuousClock.now
        while true {
            try await Task.sleep(for: .seconds(5))
            let report = run.progress
            let seconds = (ContinuousClock.now - begin).components.seconds
            let of = cycles.map { " of \($0)" } ?? ""
            Console.error(
                "run \(report.number) of \(runs): \(report.cycles)\(of) cycles in \(seconds) s, \(report.done) calls checked",
                prefix: "")
        }
    }
}
