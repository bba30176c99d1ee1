internal import Raft

/// The result of one run.
struct ChaosReport: Hashable, Sendable {
    enum Verdict: Hashable, Sendable {
        case held
        /// The run proves nothing, for this reason.
        case void(String)
        case failed(String)
    }

    var number: Int
    var seed: UInt64
    var elapsed = Duration.zero
    var cycles = 0
    /// The number of faults that happened, by kind.
    var faults: [ChaosFault.Kind: Int] = [:]
    /// The writes and file names that power cuts reverted.
    var loss = UnsyncedJournal.Loss()
    /// The number of snapshots created and sent and of leadership transfers during the run.
    var periodicTasks = 0
    var done = 0
    var refused = 0
    var unknown = 0
    var lostWrites = 0
    /// The lowest rate before the first fault of a round, in calls per second.
    var healthyRate: Double?
    /// How far the longest call exceeded its deadline; negative if none did.
    var overrun: Duration?
    var terms: UInt64 = 0
    /// The longest time from the end of a round's last fault until there was a leader.
    var leaderless = Duration.zero
    var verdict = Verdict.held

    /// Adds the results of one round's calls.
    mutating func add(_ tally: BenchTally, timeout: Duration) {
        done += tally.doneCount
        refused += tally.nothingHappenedCount
        unknown += tally.unknownCount
        overrun = max(overrun ?? .zero - timeout, tally.longestCall - timeout)
    }

    /// The result in one line, printed while further runs follow.
    var summary: String {
        switch verdict {
        case .held: "held, \(cycles) cycles, \(done) calls"
        case .void(let reason): "void: \(reason)"
        case .failed(let reason): "failed: \(reason)"
        }
    }

    static func text(_ reports: [ChaosReport], color: Bool) -> String {
        var table = Table([
            "RUN", "SECONDS", "CYCLES", "KILLS", "POWER CUTS", "UNDONE", "PAUSES", "PARTITIONS", "ADMIN TASKS", "OK",
            "REFUSED",
            "UNKNOWN", "LOST", "PAST DEADLINE", "TERMS", "LEADER AFTER", "VERDICT",
        ])
        for report in reports { table.add(report.row) }
        var text = table.text(color: color)
        for report in reports {
            switch report.verdict {
            case .held: continue
            case .void(let reason): text += "run \(report.number) is void, seed \(report.seed): \(reason)\n"
            case .failed(let reason): text += "run \(report.number) failed, seed \(report.seed): \(reason)\n"
            }
        }
        return text
    }

    private var row: [Table.Cell] {
        let last: Table.Cell =
            switch verdict {
            case .held: .init("linearizable", .green)
            case .void: .init("void", .red)
            case .failed: .init("failed", .red)
            }
        func count(_ kind: ChaosFault.Kind) -> Table.Cell { .init("\(faults[kind] ?? 0)") }
        let past = overrun.map { $0 <= .zero ? "none" : $0 < .milliseconds(1) ? "under 1 ms" : $0.formatted } ?? "-"
        return [
            .init("\(number)"), .init("\(elapsed.components.seconds)"), .init("\(cycles)"), count(.kill),
            count(.power), .init("\(loss.writes)+\(loss.names)"), count(.pause), count(.partition),
            .init("\(periodicTasks)"),
            .init("\(done)"),
            .init("\(refused)"), .init("\(unknown)"), .init("\(lostWrites)"), .init(past), .init("\(terms)"),
            .init(leaderless.formatted), last,
        ]
    }
}
