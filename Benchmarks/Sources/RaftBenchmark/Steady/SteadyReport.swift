internal import Benchmarking

/// The results of `steady`.
struct SteadyReport: Codable, Sendable {
    enum Store: String, Codable, Sendable {
        case ours = "swift-raft"
        case baseline, etcd
    }

    /// One pass.
    struct Figures: Codable, Sendable {
        var count: Int
        var failedCount = 0
        var perSecond, p50Milliseconds, p99Milliseconds: Double
        var p999Milliseconds, maximumMilliseconds: Double?
        /// The processor time of all members for each call.
        var cpuMicroseconds: Double?
        /// What the disk has received for each put and member; nil if the system does not say.
        var writtenBytes: Double?
    }

    /// The passes of one store with one kind of client.
    struct Series: Codable, Sendable {
        var store: Store
        var usesEtcdClient: Bool
        var many: [Figures] = []
        var alone: [Figures] = []
        var reads: [Figures] = []

        var name: String { store.rawValue + (usesEtcdClient && store != .etcd ? ", etcd's client" : "") }
    }

    /// A cluster of swift-raft, from its first leader to the end of the last pass.
    struct Cluster: Codable, Sendable {
        var store: Store
        var seconds: Double
        var electionCount: Int
        /// What the members have logged about these elections.
        var electionReasons: [String]
        var anonymousMebibytes: Double
    }

    var keys, clients, seconds: Int
    var series: [Series] = []
    var clusters: [Cluster] = []
    var mebibytesAfterDeleting: Double?
    /// The steps that failed, each with its error.
    var failures: [String] = []

    var text: String {
        let (etcd, others) = (series.first { $0.store == .etcd }, series.filter { $0.store != .etcd })
        var table = TextTable(["MEDIAN (RANGE)"] + series.map(\.name))
        var ratios = TextTable(["RATIO TO ETCD"] + others.map(\.name))
        func add(_ name: String, of passes: (Series) -> [Figures] = { $0.many }, _ value: (Figures) -> Double?) {
            table.add([name] + series.map { shown(runs: passes($0).compactMap(value)) })
            guard let theirs = etcd.map(passes)?.compactMap(value), !theirs.contains(0) else { return }
            ratios.add([name] + others.map { shown(runs: zip(passes($0).compactMap(value), theirs).map(/)) })
        }
        add("puts/s") { $0.perSecond }
        add("p50 ms") { $0.p50Milliseconds }
        add("p99 ms") { $0.p99Milliseconds }
        add("p99.9 ms") { $0.p999Milliseconds }
        add("maximum ms") { $0.maximumMilliseconds }
        add("p99.9 / p50") { pass in pass.p999Milliseconds.map { $0 / pass.p50Milliseconds } }
        add("CPU µs per put") { $0.cpuMicroseconds }
        add("bytes written per put") { $0.writtenBytes }
        add("one put alone, p50 ms", of: \.alone) { $0.p50Milliseconds }
        add("one put alone, CPU µs", of: \.alone) { $0.cpuMicroseconds }
        add("linearizable reads/s", of: \.reads) { $0.perSecond }
        table.add(
            ["failed calls in all"]
                + series.map { "\(($0.many + $0.alone + $0.reads).map(\.failedCount).reduce(0, +))" })
        var lines = ["\(keys) keys, \(clients) clients, \(series[0].many.count) passes of \(seconds) s", table.text]
        if etcd != nil { lines.append(ratios.text) }
        for cluster in clusters {
            lines.append(
                "\(cluster.store.rawValue): \(cluster.electionCount) elections in \(shown(cluster.seconds)) s; a member has \(shown(cluster.anonymousMebibytes)) MiB of anonymous memory"
            )
            lines += cluster.electionReasons.map { "  " + $0 }
        }
        lines.append("a member's directory after deleting 150 MB: \(shown(mebibytesAfterDeleting)) MiB")
        return (lines + failures.map { "failed: " + $0 }).joined(separator: "\n") + "\n"
    }
}
