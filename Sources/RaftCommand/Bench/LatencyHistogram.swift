internal import RaftTransport

/// Fine latency counts with their exact maximum, in nanoseconds.
struct LatencyHistogram: Hashable, Sendable {
    private var counts = LatencyCounts(.fine)
    private(set) var maximum: UInt64 = 0
    private(set) var count = 0

    /// - Parameter nanoseconds: the latency; a negative one counts as zero.
    mutating func record(_ nanoseconds: Int64) {
        counts.record(nanoseconds: UInt64(clamping: nanoseconds))
        count += 1
        maximum = max(maximum, UInt64(clamping: nanoseconds))
    }

    mutating func add(_ other: LatencyHistogram) {
        counts.add(other.counts)
        count += other.count
        maximum = max(maximum, other.maximum)
    }

    /// The last nanosecond of the class that contains a percentile, but at most ``maximum``.
    func percentile(_ share: Double) -> UInt64? {
        counts.percentile(share).map { min(UInt64($0.attoseconds / 1_000_000_000) - 1, maximum) }
    }
}
