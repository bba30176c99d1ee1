internal import Benchmarking

/// The results of `neighbours`.
struct NeighboursReport: Codable, Sendable {
    struct Row: Codable, Sendable {
        var name: String
        var size: Int
        var unit: String
        var rounds = 0
        var seconds = 0.0
        /// The latencies of the quiet client.
        var puts: Times.Summary?
        var p99Range: ClosedRange<Double>?
        var elections = 0
        /// The calls of both clients that failed or hung, and acknowledged puts that are missing.
        var lostCalls = 0
        var lostExample: String?
        /// The highest anonymous memory of any node.
        var anonymousMebibytes = 0.0
        /// The processor time of all nodes.
        var processorSeconds = 0.0
    }

    static let spareMebibytes = 64
    /// A lower cost cannot be told from that of the quiet client.
    static let noiseSeconds = 0.02

    var maximumMemoryMebibytes: Int
    var alone: Row
    var rows: [Row] = []

    private var memoryLimit: Double { Double(maximumMemoryMebibytes + Self.spareMebibytes) }
    private var unsound: [Row] {
        rows.filter { $0.elections > 0 || $0.lostCalls > 0 || $0.anonymousMebibytes > memoryLimit }
    }
    var isSound: Bool { unsound.isEmpty }

    /// The processor time of one round, without what the quiet client costs.
    private func cost(_ row: Row) -> Double {
        max(0, row.processorSeconds - alone.processorSeconds * row.seconds / alone.seconds) / Double(max(1, row.rounds))
    }

    /// The cost as a multiple of that of the row with a tenth of the size, if there is one.
    private func factor(_ row: Row) -> Double? {
        rows.first { $0.name == row.name && $0.size == row.size / 10 }.map {
            cost(row) / max(cost($0), Self.noiseSeconds)
        }
    }

    var text: String {
        var table = TextTable([
            "NEIGHBOUR", "SIZE", "ROUNDS", "P50 ms", "P99 ms", "MAX ms", "ELECTIONS", "LOST", "MEMORY MiB",
            "CPU s/ROUND",
            "× A TENTH", "",
        ])
        for row in [alone] + rows {
            table.add([
                row.name, "\(row.size)", "\(row.rounds)", shown(row.puts?.p50Milliseconds),
                shown(row.puts?.p99Milliseconds, in: row.p99Range), shown(row.puts?.maximumMilliseconds),
                "\(row.elections)",
                "\(row.lostCalls)", shown(row.anonymousMebibytes), shown(cost(row)), shown(factor(row)), row.unit,
            ])
        }
        var text = table.text + "\n"
        for row in rows { if let example = row.lostExample { text += "\(row.name) \(row.size): \(example)\n" } }
        let names = unsound.map { "\($0.name) \($0.size)" }.joined(separator: ", ")
        let verdict = isSound ? "yes" : "NOT with \(names)"
        return text + "no election, no lost call, at most \(shown(memoryLimit)) MiB: \(verdict)\n"
    }
}
