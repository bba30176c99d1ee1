internal import Benchmarking

/// The results of `service`.
struct ServiceReport: Codable, Sendable {
    /// Medians of the passes.
    struct Figures: Codable, Sendable {
        var perSecond: Double
        var p50Milliseconds: Double
        var p99Milliseconds: Double
        /// The processor time of members and clients.
        var cpuMicrosecondsPerCall: Double
        /// The clients' part of it. Nil in reports of the first release.
        var clientMicrosecondsPerCall: Double?
        /// Nil for a single pass.
        var rateRange, p99Range: ClosedRange<Double>?

        init(medianOf passes: [Figures]) {
            func median(_ value: (Figures) -> Double) -> Double { Benchmarking.median(passes.map(value)) }
            self.init(
                perSecond: median(\.perSecond), p50Milliseconds: median(\.p50Milliseconds),
                p99Milliseconds: median(\.p99Milliseconds), cpuMicrosecondsPerCall: median(\.cpuMicrosecondsPerCall),
                clientMicrosecondsPerCall: median { $0.clientMicrosecondsPerCall ?? 0 })
            (rateRange, p99Range) = (extremes(passes.map(\.perSecond)), extremes(passes.map(\.p99Milliseconds)))
        }

        init(
            perSecond: Double, p50Milliseconds: Double, p99Milliseconds: Double, cpuMicrosecondsPerCall: Double,
            clientMicrosecondsPerCall: Double
        ) {
            self.perSecond = perSecond
            self.p50Milliseconds = p50Milliseconds
            self.p99Milliseconds = p99Milliseconds
            self.cpuMicrosecondsPerCall = cpuMicrosecondsPerCall
            self.clientMicrosecondsPerCall = clientMicrosecondsPerCall
        }
    }

    struct Series: Codable, Sendable {
        var workload: Workload
        var clients: Int
        var ours: Figures
        var etcd: Figures?

        var ratio: Double? { etcd.map { ours.perSecond / $0.perSecond } }
    }

    struct Memory: Codable, Sendable {
        /// The largest memory that any member ever used, including mapped files.
        var oursMebibytes: Double
        var etcdMebibytes: Double?
        /// The largest anonymous memory of any member at the end, which excludes mapped files.
        var oursAnonymousMebibytes: Double
        var etcdAnonymousMebibytes: Double?
    }

    var valueSize: Int
    var passes: Int
    var usesEtcdProtocol: Bool?
    var series: [Series]
    var memory: Memory
    var floors: Floors

    var text: String {
        var table = TextTable([
            "CALL", "CLIENTS", "CALLS/S", "ETCD", "RATIO", "P50 ms", "ETCD", "P99 ms", "ETCD", "CPU µs/CALL", "ETCD",
            "IN CLIENTS", "ETCD",
        ])
        for series in series {
            let (ours, etcd) = (series.ours, series.etcd)
            table.add([
                series.workload.rawValue, "\(series.clients)", shown(ours.perSecond, in: ours.rateRange),
                shown(etcd?.perSecond, in: etcd?.rateRange),
                shown(series.ratio), shown(ours.p50Milliseconds), shown(etcd?.p50Milliseconds),
                shown(ours.p99Milliseconds, in: ours.p99Range), shown(etcd?.p99Milliseconds, in: etcd?.p99Range),
                shown(ours.cpuMicrosecondsPerCall),
                shown(etcd?.cpuMicrosecondsPerCall), shown(ours.clientMicrosecondsPerCall),
                shown(etcd?.clientMicrosecondsPerCall),
            ])
        }
        return "values of \(valueSize) bytes, medians of \(passes)\n" + table.text
            + "maximum memory of a member: \(shown(memory.oursMebibytes)) MiB, etcd \(shown(memory.etcdMebibytes)) MiB; anonymous memory at the end: \(shown(memory.oursAnonymousMebibytes)) MiB, etcd \(shown(memory.etcdAnonymousMebibytes)) MiB\n"
            + floors.text
    }
}
