/// Fine latency counts with their exact maximum, in nanoseconds.
package struct LatencyHistogram: Hashable, Sendable {
    private var counts = LatencyCounts(.fine)
    package private(set) var maximum: UInt64 = 0
    package private(set) var count = 0

    package init() {}

    /// - Parameter nanoseconds: the latency; a negative one counts as zero.
    package mutating func record(_ nanoseconds: Int64) {
        counts.record(nanoseconds: UInt64(clamping: nanoseconds))
        count += 1
        maximum = max(maximum, UInt64(clamping: nanoseconds))
    }

    package mutating func add(_ other: LatencyHistogram) {
        counts.add(other.counts)
        count += other.count
        maximum = max(maximum, other.maximum)
    }

    /// The last nanosecond of the class that contains a percentile, but at most ``maximum``.
    package func percentile(_ share: Double) -> UInt64? {
        counts.percentile(share).map { min(UInt64($0.attoseconds / 1_000_000_000) - 1, maximum) }
    }

    package static let shares: [(name: String, share: Double)] = [
        ("p50", 0.5), ("p90", 0.9), ("p99", 0.99), ("p99.9", 0.999),
    ]

    /// A time with three significant digits: `850 ns`, `12.3 µs`, `4.56 ms`, `1.20 s`.
    package static func shown(_ nanoseconds: UInt64?) -> String {
        guard let nanoseconds else { return "-" }
        let units: [(String, Double)] = [("s", 1e9), ("ms", 1e6), ("µs", 1e3)]
        for (unit, size) in units where Double(nanoseconds) >= size {
            return "\(number(Double(nanoseconds) / size)) \(unit)"
        }
        return "\(nanoseconds) ns"
    }

    /// A number with three significant digits, or with all digits before the decimal point.
    package static func number(_ value: Double) -> String {
        let digits = value < 9.995 ? 2 : value < 99.95 ? 1 : 0
        let scale = digits == 2 ? 100 : digits == 1 ? 10 : 1
        let scaled = Int((value * Double(scale)).rounded())
        guard digits > 0 else { return "\(scaled)" }
        let fraction = String(scaled % scale)
        return "\(scaled / scale)." + String(repeating: "0", count: digits - fraction.count) + fraction
    }
}

extension Duration {
    /// The duration in whole nanoseconds.
    package var nanoseconds: Int64 { Int64(attoseconds / 1_000_000_000) }
}
