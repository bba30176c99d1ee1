internal import Benchmarking

/// The results of `snapshot`.
struct SnapshotReport: Codable, Sendable {
    enum Step: String, Codable, Sendable {
        case build, read, install
    }

    /// One step. The figures are medians of the passes.
    struct Part: Codable, Sendable {
        var step: Step
        var mebibytesPerSecond: Double
        var rateRange: ClosedRange<Double>
        var bareMebibytesPerSecond: Double

        /// The speed divided by that of the baseline.
        var ratio: Double { mebibytesPerSecond / bareMebibytesPerSecond }
    }

    /// The size of the snapshot.
    var mebibytes: Double
    var keys: Int
    var valueBytes: Int
    var parts: [Part]

    var text: String {
        var table = TextTable(["STEP", "MiB/s", "BASELINE", "RATIO", "WHAT THE BASELINE DOES"])
        for part in parts {
            let floor =
                switch part.step {
                case .build: "write and sync a new file"
                case .read: "read the file and compute its checksum"
                case .install: "put the same keys and values into bare LMDB"
                }
            table.add([
                part.step.rawValue, shown(part.mebibytesPerSecond, in: part.rateRange),
                shown(part.bareMebibytesPerSecond),
                shown(part.ratio), floor,
            ])
        }
        return table.text + "a snapshot of \(shown(mebibytes)) MiB: \(keys) keys, values of \(valueBytes) bytes\n"
    }
}
