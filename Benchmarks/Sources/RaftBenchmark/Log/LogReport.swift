internal import Benchmarking

/// The results of `log`.
struct LogReport: Codable, Sendable {
    /// Batches of one size.
    struct Appends: Codable, Sendable {
        /// The number of entries in each batch: the proposals that wait for a write.
        var waiting: Int
        var batches: Int
        var entriesPerSecond: Double
        var bareEntriesPerSecond: Double
        /// The times to write and sync one batch.
        var batch: Times.Summary
        var bareBatch: Times.Summary
        var syncsPerEntry: Double

        /// The log's throughput divided by that of the bare system calls.
        var ratio: Double { entriesPerSecond / bareEntriesPerSecond }
    }

    struct Opening: Codable, Sendable {
        var mebibytes: Double
        var segments: Int
        /// Medians.
        var mebibytesPerSecond: Double
        var bareMebibytesPerSecond: Double

        var ratio: Double { mebibytesPerSecond / bareMebibytesPerSecond }
    }

    var appends: [Appends]
    var opening: Opening

    var text: String {
        var table = TextTable([
            "BATCH", "ENTRIES/S", "BASELINE", "RATIO", "SYNCS/ENTRY", "P50 ms", "BASELINE", "P99 ms", "BASELINE",
        ])
        for series in appends {
            table.add([
                "\(series.waiting)", shown(series.entriesPerSecond), shown(series.bareEntriesPerSecond),
                shown(series.ratio), shown(series.syncsPerEntry), shown(series.batch.p50Milliseconds),
                shown(series.bareBatch.p50Milliseconds), shown(series.batch.p99Milliseconds),
                shown(series.bareBatch.p99Milliseconds),
            ])
        }
        return table.text + """
            opening \(shown(opening.mebibytes)) MiB in \(opening.segments) segments: \(shown(opening.mebibytesPerSecond)) MiB/s, baseline \(shown(opening.bareMebibytesPerSecond)) MiB/s, ratio \(shown(opening.ratio))

            """
    }
}
