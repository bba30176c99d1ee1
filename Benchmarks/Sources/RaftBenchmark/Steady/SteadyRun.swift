internal import Benchmarking
internal import Foundation
internal import Raft
internal import RaftClient

/// Measures a cluster of swift-raft, and then one of etcd.
struct SteadyRun {
    let options: SteadyCommand

    /// Twice the revisions that the history keeps.
    private static let warmUpCount = 200_000
    private static let aloneCount = 5000

    private typealias Load = (count: Int, perSecond: Double, p50Milliseconds: Double, p99Milliseconds: Double)

    func report() async throws -> SteadyReport {
        var report = try await withCluster(of: [1, 2, 3], measureOurs)
        Output.note("deleting 150 MB")
        report.mebibytesAfterDeleting = try await withCluster(of: [1, 2, 3], sizeAfterDeleting)
        guard let program = options.etcd, let tool = options.etcdBenchmark else { return report }
        Output.note("etcd")
        report.etcd = try await withCluster(of: []) { cluster in
            let etcd = try EtcdCluster(
                etcd: program, tool: tool, directory: cluster.directory + "/etcd", cluster.credentials)
            defer { etcd.close() }
            return SteadyReport.Side(
                many: try measureMany(with: etcd.generator, cluster, etcd.usage),
                alone: try measure(cluster, etcd.usage) { try load(etcd.generator, clients: 1, count: Self.aloneCount) }
            )
        }
        return report
    }

    private func withCluster<Result: Sendable>(of members: [NodeID], _ body: (ServerCluster) async throws -> Result)
        async throws
        -> Result
    {
        // No cluster must wait for the data of an earlier one.
        sync()
        return try await options.cluster.withCluster(hasDefaultTimers: true) { cluster in
            if !members.isEmpty {
                try await cluster.bootstrap(members)
                _ = try await term(cluster)
            }
            return try await body(cluster)
        }
    }

    /// Waits for a leader, and returns its term.
    private func term(_ cluster: ServerCluster) async throws -> Int {
        let admin = try cluster.admin(cluster.running.map(\.address))
        let leader = try await cluster.waitForLeader(admin)
        let status = try await admin.status(of: cluster.node(leader)?.address ?? "", timeout: .seconds(10))
        await admin.close()
        return Int(status.last.term.rawValue)
    }

    private func measureOurs(_ cluster: ServerCluster) async throws -> SteadyReport {
        let first = try await term(cluster)
        Output.note("filling \(options.keys) keys and the history")
        _ = try bench(cluster, "get", clients: options.clients, "--total", "\(options.clients)")
        try loadStates(cluster)
        _ = try bench(cluster, "put", clients: options.clients, "--total", "\(Self.warmUpCount)")
        Output.note("putting for \(options.seconds) s")
        let many = try measure(cluster, cluster.usage) {
            try bench(cluster, "put", clients: options.clients, "--seconds", "\(options.seconds)")
        }
        let alone = try measure(cluster, cluster.usage) {
            try bench(cluster, "put", clients: 1, "--total", "\(Self.aloneCount)")
        }
        let foreign = try options.etcdBenchmark.map {
            try measureMany(with: cluster.generator($0), cluster, cluster.usage)
        }
        return SteadyReport(
            keys: options.keys, ours: .init(many: many, alone: alone), oursThroughEtcdProtocol: foreign,
            electionCount: try await term(cluster) - first,
            anonymousMebibytes: mebibytes(try cluster.usage().anonymousBytes),
            mebibytesAfterDeleting: 0)
    }

    /// Reads the files of the states into memory. Some virtual machines drop pages that were not used for a minute.
    private func loadStates(_ cluster: ServerCluster) throws {
        for folder in cluster.running.map({ $0.data + "/state/" }) {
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

    private func bench(_ cluster: ServerCluster, _ workload: String, clients: Int, _ end: String...) throws -> Load {
        let run = try Program.run(
            cluster.raft,
            [
                "bench", workload, "--clients", "\(clients)", "--keys", "\(options.keys)", "--value-size",
                "\(options.valueSize)", "-o", "json",
            ] + end,
            environment: try cluster.environment())
        let result = try JSONDecoder().decode(BenchResult.self, from: Data(run.output.utf8))
        return (result.all.done, result.donePerSecond, result.all.p50Nanoseconds / 1e6, result.all.p99Nanoseconds / 1e6)
    }

    private func load(_ generator: EtcdLoadGenerator, clients: Int, count: Int) throws -> Load {
        let arguments = [
            "put", "--key-size", "16", "--val-size", "\(options.valueSize)", "--key-space-size", "\(options.keys)",
        ]
        let figures = try generator.load(
            arguments + ["--total", "\(count)"], connections: min(clients, 8), clients: clients
        ).figures
        return (count, figures.perSecond, figures.p50Milliseconds, figures.p99Milliseconds)
    }

    /// etcd's generator only takes a number of calls, so the rate of the warm-up decides how many.
    private func measureMany(
        with generator: EtcdLoadGenerator, _ cluster: ServerCluster, _ usage: () throws -> Program.Usage
    ) throws -> SteadyReport.Figures {
        let rate = try load(generator, clients: options.clients, count: Self.warmUpCount).perSecond
        return try measure(cluster, usage) {
            try load(generator, clients: options.clients, count: Int(rate) * options.seconds)
        }
    }

    private func measure(
        _ cluster: ServerCluster, _ usage: () throws -> Program.Usage, _ run: () throws -> Load
    ) throws -> SteadyReport.Figures {
        let (writtenBefore, timeBefore) = (Self.writtenBytes(cluster.directory), try usage().processorTime)
        let load = try run()
        let (time, written) = (try usage().processorTime - timeBefore, Self.writtenBytes(cluster.directory))
        return SteadyReport.Figures(
            perSecond: load.perSecond, p50Milliseconds: load.p50Milliseconds, p99Milliseconds: load.p99Milliseconds,
            cpuMicroseconds: time * 1e6 / Double(load.count),
            writtenBytes: written.flatMap { after in writtenBefore.map { (after - $0) / Double(3 * load.count) } })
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
