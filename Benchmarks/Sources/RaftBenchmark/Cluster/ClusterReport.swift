internal import Benchmarking

/// The results of `cluster`.
struct ClusterReport: Codable, Sendable {
    struct Series: Codable, Sendable {
        var clients: Int
        var callers: Callers
        /// Medians of the rounds.
        var commandsPerSecond: Double
        var rateRange: ClosedRange<Double>
        var barePerSecond: Double
        var cpuMicrosecondsPerCommand: Double
        var peers: [PeerFigures]

        var ratio: Double { commandsPerSecond / barePerSecond }
    }

    var batch: Int
    var valueSize: Int
    var loops: String
    var series: [Series]

    var text: String {
        let peers = series.first?.peers ?? []
        var table = TextTable(
            ["CALLERS", "CLIENTS", "COMMANDS/S"] + peers.flatMap(\.header) + ["BASELINE", "RATIO", "CPU µs/COMMAND"])
        for series in series {
            table.add(
                [series.callers.rawValue, "\(series.clients)", shown(series.commandsPerSecond, in: series.rateRange)]
                    + series.peers.flatMap(\.cells) + [
                        shown(series.barePerSecond), shown(series.ratio), shown(series.cpuMicrosecondsPerCommand),
                    ])
        }
        return "3 nodes in memory, loops: \(loops), commands of \(valueSize) bytes, \(batch) per call\n" + table.text
    }
}
