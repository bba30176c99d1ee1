internal import NIOCore

/// Allows a fixed number of events in each period of time.
struct RateLimit {
    let maximumCount: Int
    let period: TimeAmount
    private var count = 0
    private var start = NIODeadline.uptimeNanoseconds(0)

    init(_ maximumCount: Int, in period: TimeAmount) {
        self.maximumCount = maximumCount
        self.period = period
    }

    /// Counts an event. Returns false if it is one too many.
    mutating func allows(at now: NIODeadline) -> Bool {
        if now - start >= period {
            start = now
            count = 0
        }
        count += 1
        return count <= maximumCount
    }
}
