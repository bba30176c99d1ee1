/// The shortest round trip on a connection in the last five to ten minutes, with the default timers.
///
/// Load only lengthens round trips, so over so long a time this shows the distance even between busy members.
package struct ShortestRoundTrip: Sendable {
    private static let minimumCount = 16

    private let countPerPeriod: Int
    private var count = 0
    private var inThisPeriod: Duration?
    private var inLastPeriod: Duration?

    /// - Parameter countPerPeriod: How many samples arrive in five minutes. The default is that of a host's beats.
    package init(countPerPeriod: Int = 1500) { self.countPerPeriod = countPerPeriod }

    /// Nil while too few are measured; otherwise at least a microsecond.
    package var value: Duration? {
        guard count >= Self.minimumCount, let inThisPeriod else { return nil }
        return max(min(inThisPeriod, inLastPeriod ?? inThisPeriod), .microseconds(1))
    }

    package mutating func note(_ sample: Duration) {
        if count.isMultiple(of: countPerPeriod) { inLastPeriod = inThisPeriod.take() }
        count += 1
        inThisPeriod = min(inThisPeriod ?? sample, sample)
    }
}
