internal import Benchmarking

/// The results of `steady`.
struct SteadyReport: Codable, Sendable {
    struct Figures: Codable, Sendable {
        var perSecond: Double
        var p50Milliseconds: Double
        var p99Milliseconds: Double
        /// The processor time of all members for each put.
        var cpuMicroseconds: Double
        /// What the disk has received for each put and member; nil if the system does not say.
        var writtenBytes: Double?
    }

    struct Side: Codable, Sendable {
        var many: Figures
        var alone: Figures
    }

    var keys: Int
    var ours: Side
    var oursThroughEtcdProtocol: Figures?
    var etcd: Side?
    var electionCount: Int
    var anonymousMebibytes: Double
    var mebibytesAfterDeleting: Double

    var text: String {
        var table = TextTable(["\(keys) KEYS", "OURS", "ETCD", "RATIO", "GOAL"])
        func add(_ name: String, _ ours: Double?, _ theirs: Double?, _ goal: String, isMet: (Double) -> Bool) {
            let ratio = ours.flatMap { ours in theirs.map { ours / $0 } }
            let judged = goal.hasSuffix("×") ? ratio : ours
            let verdict = judged.map { "\(goal): \(isMet($0) ? "met" : "MISSED")" }
            table.add([name, shown(ours), shown(theirs), shown(ratio), verdict ?? ""])
        }
        add("puts a second", ours.many.perSecond, etcd?.many.perSecond, "≥ 6 ×") { $0 >= 6 }
        add("p99, ms", ours.many.p99Milliseconds, etcd?.many.p99Milliseconds, "≤ 0.25 ×") { $0 <= 0.25 }
        add("bytes written for a put", ours.many.writtenBytes, etcd?.many.writtenBytes, "≤ 800") { $0 <= 800 }
        add("CPU µs for a put", ours.many.cpuMicroseconds, etcd?.many.cpuMicroseconds, "≤ 0.2 ×") { $0 <= 0.2 }
        add(
            "the same through etcd's protocol", oursThroughEtcdProtocol?.cpuMicroseconds, etcd?.many.cpuMicroseconds,
            "≤ 0.2 ×"
        ) {
            $0 <= 0.2
        }
        add("one put alone, p50 ms", ours.alone.p50Milliseconds, etcd?.alone.p50Milliseconds, "≤ 0.4 ×") { $0 <= 0.4 }
        add("MiB after deleting 150 MB", mebibytesAfterDeleting, nil, "< 150") { $0 < 150 }
        return table.text
            + "\(electionCount) elections; a member has \(shown(anonymousMebibytes)) MiB of anonymous memory; one put alone takes \(shown(ours.alone.cpuMicroseconds)) µs of processor time, etcd \(shown(etcd?.alone.cpuMicroseconds))\n"
    }
}
