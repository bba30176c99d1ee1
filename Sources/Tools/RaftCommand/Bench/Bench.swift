internal import ArgumentParser
internal import NIOPosix
internal import Raft
internal import RaftBench
internal import RaftClient
internal import RaftHistory
internal import RaftPlatform
internal import RaftTransport

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

struct Bench: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Measure the throughput and latency of a cluster.",
        discussion: """
            Many clients call the cluster for a fixed time or number of calls. The command prints the throughput and the \
            latencies. By default, each client makes its next call when it gets its answer. With --rate, calls are due at \
            fixed times, whether or not earlier calls have been answered, and latency is measured from the time at which the \
            call was due. So if the cluster stalls for a second, every call of that second counts as late.

            Reads are linearizable and go to the leader, or to a much nearer node, unless changed with \
            --spread-reads, --lease, --no-older-than, --at-least or --local. To measure a single node, use a \
            context file with only that node in "endpoints".

            By default, all clients share one connection to each node and one thread, which costs the least processor time \
            per call. If that thread becomes the bottleneck, use --connections to share more connections, on up to one \
            thread per processor. Clients handle their answers on the connection's thread. With --tasks or --rate, each \
            client is a task that awaits its answers, as in most programs; that costs more processor time.

            get and mixed first give every key a value, which is not measured. The keys are kept and used again by later \
            runs. With --history, each run uses new keys, so that every key is absent at the beginning.

            --history records every answered call and every write with an unknown outcome, as one JSON object per line. Each \
            value is recorded as the number that it begins with. Calls that certainly had no effect are omitted. Check with \
            `raft-simulate --check FILE` whether the history is linearizable.

            --plot draws throughput, failures and latencies over time, as SVG.

            Ctrl-C ends the run and prints its results; a second Ctrl-C exits immediately.

            The exit code is 0 if at least one call succeeded, and 7 if the results, the history or the plot could not be \
            written.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The kind of calls: put, get or mixed.") var workload: BenchWorkload
    @Option(help: "The number of concurrent clients.") var clients = 16
    @Option(help: "The number of connections to each node, shared by the clients; at most one per client.")
    var connections = 1
    @Option(help: "End after this many calls.") var total: Int?
    @Option(help: "End after this many seconds. Default: 10, unless --total is given.") var seconds: Double?
    @Option(help: "The number of keys; each call uses a random one.") var keys = 1000
    @Option(help: ArgumentHelp("The size of each key.", valueName: "bytes")) var keySize = 16
    @Option(help: ArgumentHelp("The size of each value.", valueName: "bytes")) var valueSize = 128
    @Flag(help: "Fill values with random bytes. By default they hold dots, which compress to almost nothing.")
    var randomValues = false
    @Option(help: ArgumentHelp("For mixed: the share of gets. Default: 0.5.", valueName: "0…1")) var readRatio: Double?
    @Option(
        help: ArgumentHelp(
            "For mixed: the share of compare-and-swaps among the writes. Default: 0.", valueName: "0…1"))
    var casRatio: Double?
    @Option(help: ArgumentHelp("Make this many calls per second in total.", valueName: "calls")) var rate: Double?
    @Option(
        help: ArgumentHelp(
            "Write the history of all calls to this file. With -, it goes to standard output, and the results to standard error.",
            valueName: "file"))
    var history: String?
    @Option(help: ArgumentHelp("Write a plot of the run to this file, as SVG; - as for --history.", valueName: "file"))
    var plot: String?
    @Flag(help: "Run each client as a task that awaits its answers.") var tasks = false
    @Flag(help: "Write in sessions: if a reply is lost, the write is repeated, and applied only once.") var sessions =
        false
    @OptionGroup var forwarding: ForwardOption
    @Flag(help: "Send reads to all nodes in turn instead of to the leader.") var spreadReads = false
    @OptionGroup var reads: ReadOptions
    @OptionGroup var options: ClientOptions

    func validate() throws {
        if total != nil, seconds != nil { throw ValidationError("--total and --seconds exclude each other; give one") }
        if let seconds, !(seconds > 0 && seconds <= 86_400) {
            throw ValidationError("--seconds \(seconds): above 0, to 86400")
        }
        if history == "-", plot == "-" { throw ValidationError("--history - and --plot -: give one of them a file") }
        if workload != .mixed, readRatio != nil || casRatio != nil {
            throw ValidationError("--read-ratio and --cas-ratio are for mixed only, not for \(workload.rawValue)")
        }
        if workload == .put, spreadReads || reads.consistency != .linearizable {
            throw ValidationError("the put workload has no reads; remove the options for reads")
        }
        if history != nil, reads.consistency != .linearizable, reads.consistency != .lease {
            throw ValidationError("with --history, reads must be linearizable or use --lease")
        }
        guard (1...min(1000, max(clients, 1))).contains(connections) else {
            throw ValidationError(
                "--connections \(connections): must be 1 to 1000, and no more than --clients, \(clients)")
        }
        do throws(ArgumentProblem) { try plan(tag: tag).check() } catch {
            throw ValidationError(error.description)
        }
    }

    /// A unique prefix for this run's keys if a history is recorded, since every key in a history begins absent.
    private var tag: String {
        guard history != nil else { return "" }
        return hexadecimal(UInt32.random(in: .min ... .max), digits: 8) + "-"
    }

    func plan(tag: String) -> BenchPlan {
        var plan = BenchPlan()
        plan.workload = workload
        plan.clientCount = clients
        plan.limit = total.map { .total($0) } ?? .time(.seconds(1) * (seconds ?? 10))
        plan.keyCount = keys
        plan.keySize = keySize
        plan.valueSize = valueSize
        plan.hasRandomValues = randomValues
        plan.readRatio = readRatio ?? plan.readRatio
        plan.casRatio = casRatio ?? plan.casRatio
        plan.rate = rate
        plan.reads = reads.consistency
        plan.tag = tag
        return plan
    }

    func run() async throws {
        let plan = plan(tag: tag)
        let context = try options.loadContext()
        #if DEBUG
            Console.error(
                "this is a debug build, several times slower than a release build; build with -c release for meaningful results"
            )
        #endif
        let ways = try (0..<connections).map { _ throws(Failure) in
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let client = try KeyValueClient(
                context, .client, timeout: options.timeout.duration, usesSessions: sessions, spreadsReads: spreadReads,
                forwardsWrites: forwarding.forward, on: loop)
            return BenchRun.Way(client: client, executor: LoopExecutor(loop), usesCompletions: !tasks)
        }
        // Open the files before the run, so that a wrong path does not fail after an hour.
        let file = try history.map { path throws(Failure) in try OutputFile(path) }
        let picture = try plot.map { path throws(Failure) in try OutputFile(path) }
        let run = BenchRun(plan, ways, keepsHistory: file != nil, keepsTimeline: picture != nil)
        let report = try await Self.watched(run) {
            if plan.workload != .put { try await run.fill() }
            return try await run.run()
        }
        for way in ways { await way.client.close() }
        try file?.write(run.history)
        if let timeline = run.timeline {
            try picture?.write(BenchPlot(title: report.title, timeline: timeline, elapsed: report.elapsed).svg)
        }
        let isOutputTaken = history == "-" || plot == "-"
        let text =
            options.output == .json
            ? report.json.text + "\n" : report.text(color: Console.usesColor && !isOutputTaken)
        if isOutputTaken {
            Console.error(text, prefix: "", ending: "")
        } else {
            try Console.out(text, orExitWith: .unwritten)
        }
        guard report.tally.doneCount == 0, let code = report.tally.errorCounts.keys.min(by: { "\($0)" < "\($1)" })
        else {
            return
        }
        throw Failure(RaftClientError(code, "no call succeeded: \(report.tally.messages[code] ?? "")"))
    }

    /// Runs `body`. Meanwhile Ctrl-C stops the run, and its progress is shown on a terminal.
    private static func watched(
        _ run: BenchRun, _ body: @Sendable @escaping () async throws -> BenchReport
    ) async throws -> BenchReport {
        let signals = Signals([.interrupt, .terminate])
        let isTerminal = isatty(2) != 0
        defer { if isTerminal { Console.replaceLine(with: "") } }
        return try await withThrowingTaskGroup(of: BenchReport?.self) { group in
            group.addTask { try await body() }
            group.addTask {
                for await _ in signals.events {
                    signals.leaveIfRepeated()
                    run.stop()
                }
                return nil
            }
            if isTerminal {
                group.addTask {
                    let start = ContinuousClock.now
                    while (try? await Task.sleep(for: .milliseconds(500))) != nil {
                        let (done, failed, p99) = run.progress
                        let seconds = (ContinuousClock.now - start).components.seconds
                        Console.replaceLine(
                            with: "\(seconds) s: \(done) done, p99 \(LatencyHistogram.shown(p99)), \(failed) failed")
                    }
                    return nil
                }
            }
            while let finished = try await group.next() {
                guard let report = finished else { continue }
                group.cancelAll()
                return report
            }
            throw Failure(.refused, "the run ended without a report")
        }
    }
}

/// An output file for a history or a plot, opened before the run and written after it. `-` is standard output.
private final class OutputFile {
    private let path: String
    private let descriptor: Int32

    init(_ path: String) throws(Failure) {
        descriptor = path == "-" ? dup(1) : open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw .system("write", path) }
        self.path = path
    }

    deinit { close(descriptor) }

    /// Writes the history in pieces, so that the text of a long run is never in memory as a whole.
    func write(_ operations: [HistoryOperation]) throws(Failure) {
        try write(
            stride(from: 0, to: operations.count, by: 10_000).lazy.map { start in
                HistoryFormat.text(operations[start..<min(start + 10_000, operations.count)])
            })
    }

    func write(_ text: String) throws(Failure) { try write(CollectionOfOne(text)) }

    private func write(_ pieces: some Sequence<String>) throws(Failure) {
        for piece in pieces {
            guard let problem = Console.write(descriptor, Array(piece.utf8)) else { continue }
            // A closed pipe is not an error.
            if problem == EPIPE { return }
            throw Failure(.unwritten, "cannot write \(path): \(Failure.reason(problem))")
        }
    }
}
