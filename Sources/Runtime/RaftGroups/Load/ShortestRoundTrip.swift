/// The shortest round trip on a connection in the last five to ten minutes, with the default heartbeat interval.
///
/// Load only lengthens round trips, so over so long a time this shows the distance even between busy hosts.
struct ShortestRoundTrip {
    private static let minimumCount = 16
    private static let countPerPeriod = 1500

    private var count = 0
    private var inThisPeriod: Duration?
    private var inLastPeriod: Duration?

    /// Nil while too few are measured; otherwise at least a microsecond.
    var value: Duration? {
        guard count >= Self.minimumCount, let inThisPeriod else { return nil }
        return max(min(inThisPeriod, inLastPeriod ?? inThisPeriod), .microseconds(1))
    }

    mutating func note(_ sample: Duration) {
        if count.isMultiple(of: Self.countPerPeriod) { inLastPeriod = inThisPeriod.take() }
        count += 1
        inThisPeriod = min(inThisPeriod ?? sample, sample)
    }
}
