/// The results of a run over time, in spans of equal length, for a plot.
///
/// When there are too many spans, each two are merged into one, so a run of an hour needs no more memory than one of a
/// minute.
package struct BenchTimeline: Sendable {
    package struct Span: Hashable, Sendable {
        /// The latencies of the calls that were answered within the span.
        package var latencies = LatencyHistogram()
        package var failedCount = 0

        mutating func add(_ other: Span) {
            latencies.add(other.latencies)
            failedCount += other.failedCount
        }
    }

    static let capacity = 240

    package private(set) var spanNanoseconds: Int64 = 50_000_000
    package private(set) var spans: [Span] = []

    /// - Parameter nanoseconds: the time of the answer, since the start of the run.
    mutating func done(at nanoseconds: Int64, latency: Duration) {
        withSpan(at: nanoseconds) { $0.latencies.record(latency.nanoseconds) }
    }

    mutating func failed(at nanoseconds: Int64) { withSpan(at: nanoseconds) { $0.failedCount += 1 } }

    private mutating func withSpan(at nanoseconds: Int64, _ body: (inout Span) -> Void) {
        let time = max(nanoseconds, 0)
        while time / spanNanoseconds >= Int64(Self.capacity) { join() }
        let place = Int(time / spanNanoseconds)
        if place >= spans.count { spans += Array(repeating: Span(), count: place + 1 - spans.count) }
        body(&spans[place])
    }

    private mutating func join() {
        spans = stride(from: 0, to: spans.count, by: 2).map { first in
            var span = spans[first]
            if first + 1 < spans.count { span.add(spans[first + 1]) }
            return span
        }
        spanNanoseconds *= 2
    }
}
