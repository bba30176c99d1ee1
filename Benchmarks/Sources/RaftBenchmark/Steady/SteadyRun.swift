internal import Benchmarking
internal import Foundation
internal import Raft
internal import RaftClient

/// Measures clusters of swift-raft and of etcd. All run all the time, but only one is called at a time.
struct SteadyRun {
    let options: SteadyCommand

    /// Twice the revisions that the history keeps.
    private static let warmUpCount = 200_000
    private static let aloneCount = 2000
    /// Few, because etcd's generator can read only one key.
    private static let readKeyCount = 100

    private typealias Figures = SteadyReport.Figures

    /// One store with one kind of client.
    private struct Contender {
        var series: SteadyReport.Series
        /// The folders with the members' states.
        let folders: [String]
        let putMany, putAlone, readMany: () throws -> Figures
    }

    func report() async throws -> SteadyReport {
        var report = try await withCluster(options.cluster.raft) { ours in
            guard let baseline = options.baseline else { return try await compare([(.ours, ours)]) }
            return try await withCluster(baseline) { try await compare([(.ours, ours), (.baseline, $0)]) }
        }
        Output.note("deleting 150 MB")
        do {
            report.mebibytesAfterDeleting = try await withCluster(options.cluster.raft, sizeAfterDeleting)
        } catch {
            report.failures.append("deleting 150 MB: \(error)")
        }
        return report
    }

    private func withCluster<Result: Sendable>(
        _ raft: String, _ body: (ServerCluster) async throws -> Result
    ) async throws -> Result {
        var settings = options.cluster
        settings.raft = raft
        sync()
        return try await settings.withCluster(hasDefaultTimers: true) { cluster in
            try await cluster.bootstrap([1, 2, 3])
            _ = try await term(cluster)
            return try await body(cluster)
        }
    }

    private func compare(_ clusters: [(store: SteadyReport.Store, cluster: ServerCluster)]) async throws -> SteadyReport
    {
        var report = SteadyReport(keys: options.keys, clients: options.clients, seconds: options.seconds)
        let (began, home) = (ContinuousClock.now, clusters[0].cluster)
        var firstTerms: [Int] = []
        for (_, cluster) in clusters { firstTerms.append(try await term(cluster)) }
        var contenders: [Contender] = []
        for (store, cluster) in clusters {
            let own = try repeating("filling \(store.rawValue)", &report) { try contender(store, cluster) }
            contenders.append(own)
            guard let generator = options.etcdBenchmark.map(cluster.generator) else { continue }
            contenders.append(
                try repeating("filling \(store.rawValue) with etcd's client", &report) {
                    try contender(store, generator, own.folders, cluster.usage)
                })
        }
        var etcd: EtcdCluster?
        defer { etcd?.close() }
        if let program = options.etcd, let tool = options.etcdBenchmark {
            let directory = home.directory + "/etcd"
            let cluster = try EtcdCluster(etcd: program, tool: tool, directory: directory, home.credentials)
            etcd = cluster
            let folders = (0..<3).map { "\(directory)/m\($0)/member/snap/" }
            contenders.append(
                try repeating("filling etcd", &report) {
                    try contender(.etcd, cluster.generator, folders, cluster.usage)
                })
        }
        for pass in 1...options.passes {
            for (place, one) in contenders.enumerated() {
                let name = "pass \(pass), \(one.series.name)"
                try loadStates(one.folders)
                contenders[place].series.many.append(try repeating(name, &report, one.putMany))
                contenders[place].series.alone.append(
                    try repeating(name + ", alone", &report, one.putAlone))
                contenders[place].series.reads.append(try repeating(name + ", reads", &report, one.readMany))
            }
        }
        report.series = contenders.map(\.series)
        for ((store, cluster), first) in zip(clusters, firstTerms) {
            report.clusters.append(
                SteadyReport.Cluster(
                    store: store, seconds: (ContinuousClock.now - began).inSeconds,
                    electionCount: try await term(cluster) - first,
                    electionReasons: try cluster.electionReasons(afterTerm: first),
                    anonymousMebibytes: mebibytes(try cluster.usage().anonymousBytes)))
        }
        return report
    }

    /// Tries a step three times, and reports each failure. An election fails a series of etcd's generator.
    private func repeating<Value>(_ step: String, _ report: inout SteadyReport, _ body: () throws -> Value) throws
        -> Value
    {
        Output.note(step)
        for _ in 1...2 {
            do { return try body() } catch { report.failures.append("\(step): \(error)") }
        }
        return try body()
    }

    /// Waits for a leader, and returns its term.
    private func term(_ cluster: ServerCluster) async throws -> Int {
        let admin = try cluster.admin(cluster.running.map(\.address))
        let leader = try await cluster.waitForLeader(admin)
        let status = try await admin.status(of: cluster.node(leader)?.address ?? "", timeout: .seconds(10))
        await admin.close()
        return Int(status.last.term.rawValue)
    }

    /// Reads the files of the states into memory. Some virtual machines drop pages that were not used for a minute.
    private func loadStates(_ folders: [String]) throws {
        for folder in folders {
            for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
                guard let file = FileHandle(forReadingAtPath: folder + name) else { continue }
                while try file.read(upToCount: 1 << 20)?.isEmpty == false {}
            }
        }
    }

    private func sizeAfterDeleting(_ cluster: ServerCluster) async throws -> Double {
        let client = try cluster.client(cluster.running.map(\.address), timeout: .seconds(60))
        let value = (0..<500_000).map { _ in UInt8.random(in: 0...255) }
        for number in 0..<300 { _ = try await client.put(FixedKeys.key(number), value) }
        for number in 0..<300 { _ = try await client.delete(FixedKeys.key(number)) }
        await client.close()
        _ = try Program.run(cluster.raft, ["compact", "1000000000"], environment: try cluster.environment())
        try await Task.sleep(for: .seconds(8))
        let sizes = try cluster.running.map {
            try Program.run("/usr/bin/du", ["-sk", $0.data]).output.prefix(while: \.isNumber)
        }
        return mebibytes((sizes.compactMap { Int($0) }.max() ?? 0) << 10)
    }

    // MARK: Loads

    /// Fills the keys and the history with `raft bench`.
    private func contender(_ store: SteadyReport.Store, _ cluster: ServerCluster) throws -> Contender {
        let folders = cluster.running.map { $0.data + "/state/" }
        _ = try bench(cluster, "get", clients: options.clients, keys: options.keys, ["--total", "\(options.clients)"])
        try loadStates(folders)
        _ = try bench(cluster, "put", clients: options.clients, keys: options.keys, ["--total", "\(Self.warmUpCount)"])
        func run(_ workload: String, clients: Int, keys: Int, _ end: [String]) throws -> Figures {
            try measure(folders, cluster.usage) { try bench(cluster, workload, clients: clients, keys: keys, end) }
        }
        let timed = ["--seconds", "\(options.seconds)"]
        return Contender(
            series: .init(store: store, usesEtcdClient: false), folders: folders,
            putMany: { try run("put", clients: options.clients, keys: options.keys, timed) },
            putAlone: { try run("put", clients: 1, keys: options.keys, ["--total", "\(Self.aloneCount)"]) },
            readMany: { try run("get", clients: options.clients, keys: Self.readKeyCount, timed) })
    }

    /// Fills the keys with etcd's generator.
    private func contender(
        _ store: SteadyReport.Store, _ generator: EtcdLoadGenerator, _ folders: [String],
        _ usage: @escaping () throws -> Program.Usage
    ) throws -> Contender {
        let least = 10 * max(options.clients, 100)
        let put = [
            "put", "--key-size", "16", "--val-size", "\(options.valueSize)", "--key-space-size", "\(options.keys)",
        ]
        let read = ["range", "benchkey12345678", "--consistency", "l"]
        func run(_ arguments: [String], clients: Int, count: Int) throws -> Figures {
            try measure(folders, usage) { try load(generator, arguments, clients: clients, count: count) }
        }
        func timed(_ arguments: [String], after warmUp: Figures) -> () throws -> Figures {
            var length = RunLength(
                seconds: Double(options.seconds), minimumCount: least, expectedRate: warmUp.perSecond)
            return { try length.run(rate: \.perSecond) { try run(arguments, clients: options.clients, count: $0) } }
        }
        let firstPuts = try run(put + ["--sequential-keys"], clients: options.clients, count: max(options.keys, least))
        let firstReads = try run(read, clients: options.clients, count: 4 * least)
        return Contender(
            series: .init(store: store, usesEtcdClient: true), folders: folders, putMany: timed(put, after: firstPuts),
            putAlone: { try run(put, clients: 1, count: Self.aloneCount) }, readMany: timed(read, after: firstReads))
    }

    private func bench(_ cluster: ServerCluster, _ workload: String, clients: Int, keys: Int, _ end: [String]) throws
        -> Figures
    {
        let run = try Program.run(
            cluster.raft,
            [
                "bench", workload, "--clients", "\(clients)", "--keys", "\(keys)", "--value-size",
                "\(options.valueSize)", "-o", "json",
            ] + end,
            environment: try cluster.environment())
        let result = try JSONDecoder().decode(BenchResult.self, from: Data(run.output.utf8))
        return Figures(
            count: result.all.done, failedCount: result.unknown + result.nothingHappened,
            perSecond: result.donePerSecond,
            p50Milliseconds: result.all.p50Nanoseconds / 1e6, p99Milliseconds: result.all.p99Nanoseconds / 1e6,
            p999Milliseconds: result.all.p999Nanoseconds / 1e6, maximumMilliseconds: result.all.maximumNanoseconds / 1e6
        )
    }

    private func load(_ generator: EtcdLoadGenerator, _ arguments: [String], clients: Int, count: Int) throws -> Figures
    {
        let figures = try generator.load(
            arguments + ["--total", "\(count)"], connections: min(clients, 8), clients: clients
        ).figures
        return Figures(
            count: count, perSecond: figures.perSecond, p50Milliseconds: figures.p50Milliseconds,
            p99Milliseconds: figures.p99Milliseconds, p999Milliseconds: figures.p999Milliseconds,
            maximumMilliseconds: figures.maximumMilliseconds)
    }

    private func measure(_ folders: [String], _ usage: () throws -> Program.Usage, _ run: () throws -> Figures) throws
        -> Figures
    {
        // No series must wait for the data of an earlier one.
        sync()
        let (writtenBefore, timeBefore) = (Self.writtenBytes(folders[0]), try usage().processorTime)
        var figures = try run()
        figures.cpuMicroseconds = (try usage().processorTime - timeBefore) * 1e6 / Double(figures.count)
        if let writtenBefore, let written = Self.writtenBytes(folders[0]) {
            figures.writtenBytes = (written - writtenBefore) / Double(3 * figures.count)
        }
        Output.note(
            "  \(shown(figures.perSecond)) calls/s, p50 \(shown(figures.p50Milliseconds)) ms, \(shown(figures.cpuMicroseconds)) µs each"
        )
        return figures
    }

    /// What the device with a path has received so far.
    private static func writtenBytes(_ path: String) -> Double? {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        let (major, minor) = (status.st_dev >> 8 & 0xFFF, status.st_dev & 0xFF | status.st_dev >> 12 & 0xFFF00)
        let text = try? String(contentsOfFile: "/sys/dev/block/\(major):\(minor)/stat", encoding: .utf8)
        // The seventh field counts sectors of 512 bytes.
        return text?.split(separator: " ").dropFirst(6).first.flatMap { Double($0) }.map { $0 * 512 }
    }
}
