internal import Benchmarking

/// The results of `apply`.
struct ApplyReport: Codable, Sendable {
    /// Batches of one size. The figures are medians of the passes.
    struct Series: Codable, Sendable {
        /// The number of commands in a batch.
        var run: Int
        /// The number of commands in a pass.
        var commands: Int
        var commandsPerSecond: Double
        var rateRange: ClosedRange<Double>
        var barePerSecond: Double
        var cpuMicrosecondsPerCommand: Double

        /// The state machine's rate divided by that of bare LMDB.
        var ratio: Double { commandsPerSecond / barePerSecond }
    }

    var keys: Int
    var valueBytes: Int
    var series: [Series]

    var text: String {
        var table = TextTable(["BATCH", "COMMANDS/S", "BARE LMDB", "RATIO", "µs EACH", "BARE LMDB", "CPU µs EACH"])
        for series in series {
            table.add([
                "\(series.run)", shown(series.commandsPerSecond, in: series.rateRange), shown(series.barePerSecond),
                shown(series.ratio),
                shown(1e6 / series.commandsPerSecond), shown(1e6 / series.barePerSecond),
                shown(series.cpuMicrosecondsPerCommand),
            ])
        }
        return table.text + "\(keys) keys of \(FixedKeys.keyBytes) bytes, values of \(valueBytes) bytes\n"
    }
}
