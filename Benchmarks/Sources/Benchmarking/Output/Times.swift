/// Measured times. All of them are kept, so that percentiles are exact; a benchmark of some minutes has few enough.
package struct Times: Hashable, Sendable {
    /// The times in nanoseconds, ascending.
    package let sorted: [Int64]

    package init(_ nanoseconds: some Sequence<Int64>) { sorted = nanoseconds.sorted() }

    package var count: Int { sorted.count }
    package var maximum: Int64? { sorted.last }

    /// Returns a percentile: the smallest time that this share of all times does not exceed (nearest rank). Returns nil
    /// if there are no times.
    ///
    /// - Parameter share: Above 0 and at most 1, such as 0.99 for the 99th percentile.
    package func percentile(_ share: Double) -> Int64? {
        guard !sorted.isEmpty else { return nil }
        let rank = Int((share * Double(sorted.count)).rounded(.up))
        return sorted[min(max(rank, 1), sorted.count) - 1]
    }
}

extension Times {
    /// The figures that a report shows.
    package struct Summary: Codable, Hashable, Sendable {
        package var count: Int
        package var minimumMilliseconds: Double?
        package var p50Milliseconds: Double?
        package var p90Milliseconds: Double?
        package var p99Milliseconds: Double?
        package var p999Milliseconds: Double?
        package var maximumMilliseconds: Double?
    }

    package var summary: Summary {
        func shown(_ share: Double) -> Double? { percentile(share).map { milliseconds($0) } }
        return Summary(
            count: count, minimumMilliseconds: sorted.first.map { milliseconds($0) }, p50Milliseconds: shown(0.5),
            p90Milliseconds: shown(0.9), p99Milliseconds: shown(0.99),
            p999Milliseconds: shown(0.999), maximumMilliseconds: shown(1))
    }
}

/// Returns the median. There must be at least one value. Of two values in the middle, it is the larger one.
package func median(_ values: [Double]) -> Double { values.sorted()[values.count / 2] }

/// Returns the lowest and the highest value. There must be at least one.
package func extremes(_ values: [Double]) -> ClosedRange<Double> { values.min()!...values.max()! }

/// Converts nanoseconds to milliseconds, rounded to the microsecond, as reports show them.
package func milliseconds(_ nanoseconds: Int64) -> Double { (Double(nanoseconds) / 1000).rounded() / 1000 }

package func mebibytes(_ bytes: Int) -> Double { Double(bytes) / Double(1 << 20) }

extension Duration {
    package var nanoseconds: Int64 {
        let (seconds, attoseconds) = components
        return seconds * 1_000_000_000 + attoseconds / 1_000_000_000
    }
    package var inSeconds: Double { Double(nanoseconds) / 1e9 }
}
