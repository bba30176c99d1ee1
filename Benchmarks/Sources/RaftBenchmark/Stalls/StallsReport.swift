internal import Benchmarking

/// The results of `stalls`.
struct StallsReport: Codable, Sendable {
    /// What happens during the puts.
    enum Kind: String, Codable, CaseIterable, Sendable {
        case quiet
        case rolls = "segment rolls"
        case snapshots
        case slow = "slow follower"
        case dead = "dead follower"
    }

    /// All periods of one kind.
    struct Phase: Codable, Sendable {
        var kind: Kind
        /// Medians of the periods.
        var putsPerSecond: Double
        var rateRange: ClosedRange<Double>
        var p50Milliseconds: Double
        var p99Milliseconds: Double
        var p999Milliseconds: Double
        var p999Range: ClosedRange<Double>
        /// The longest latency in all periods.
        var maximumMilliseconds: Double
        /// The throughput divided by the mean of the quiet periods before and after; the median of all periods.
        var ofQuiet: Double?
        /// Totals of all periods: requested snapshots that were built, and that failed; segments that the leader's log
        /// gained, and removed; puts that failed; and new terms.
        var snapshots: Int
        var snapshotsFailed: Int
        var segmentsMade: Int
        var segmentsRemoved: Int
        var failed: Int
        var elections: Int
    }

    var floors: Floors
    var clients: Int
    var valueSize: Int
    var seconds: Double
    var passes: Int
    var phases: [Phase]

    var text: String {
        var text = floors.text
        text +=
            "\(clients) clients, values of \(valueSize) bytes, periods of \(shown(seconds)) s, medians of \(passes) passes\n\n"
        var table = TextTable([
            "DURING", "PUTS/S", "OF QUIET", "P50 ms", "P99 ms", "P99.9 ms", "MAX ms", "SNAPSHOTS", "FAILED",
            "NEW SEGMENTS", "REMOVED", "FAILED PUTS", "ELECTIONS",
        ])
        for phase in phases {
            table.add([
                phase.kind.rawValue, shown(phase.putsPerSecond, in: phase.rateRange), shown(phase.ofQuiet),
                shown(phase.p50Milliseconds),
                shown(phase.p99Milliseconds), shown(phase.p999Milliseconds, in: phase.p999Range),
                shown(phase.maximumMilliseconds),
                "\(phase.snapshots)", "\(phase.snapshotsFailed)", "\(phase.segmentsMade)", "\(phase.segmentsRemoved)",
                "\(phase.failed)", "\(phase.elections)",
            ])
        }
        return text + table.text
    }
}
