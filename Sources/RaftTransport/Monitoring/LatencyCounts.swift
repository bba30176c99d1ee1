/// Counts latencies in a few classes, so that all of them fit into every status of a node.
///
/// The counts only grow. The difference of two of them gives the latencies in between, without a clock on the node's side.
package struct LatencyCounts: Hashable, Sendable {
    /// The width of the first classes in nanoseconds, as a power of two: 4.096 µs.
    private static let unitBits: UInt64 = 12
    /// The number of classes for each doubling of the time.
    private static let perDoubling = 4
    /// The last class begins at 30 s and has no end.
    private static let maximumClassCount = 88

    /// The number of latencies in each class, without zeros at the end.
    package private(set) var classes: [UInt64] = []

    package init() {}

    /// Creates counts from what ``classes`` returned, possibly on another node. Classes that do not exist are ignored.
    package init(classes: some Sequence<UInt64>) {
        self.classes = Array(classes.prefix(Self.maximumClassCount))
        while self.classes.last == 0 { self.classes.removeLast() }
    }

    package var count: UInt64 { classes.reduce(0) { $0 &+ $1 } }

    /// - Parameter latency: a negative one counts as zero.
    package mutating func record(_ latency: Duration) {
        let (seconds, attoseconds) = latency.components
        let nanoseconds = UInt64(clamping: seconds).multipliedReportingOverflow(by: 1_000_000_000)
        let time =
            nanoseconds.overflow ? .max : nanoseconds.partialValue &+ UInt64(clamping: attoseconds / 1_000_000_000)
        let position = Self.position(time)
        if position >= classes.count { classes += Array(repeating: 0, count: position + 1 - classes.count) }
        classes[position] &+= 1
    }

    package mutating func add(_ other: LatencyCounts) {
        if other.classes.count > classes.count {
            classes += Array(repeating: 0, count: other.classes.count - classes.count)
        }
        for (position, more) in other.classes.enumerated() { classes[position] &+= more }
    }

    /// The latencies that were recorded after `earlier`, which are counts of the same process.
    package func since(_ earlier: LatencyCounts) -> LatencyCounts {
        LatencyCounts(
            classes: classes.enumerated().map { position, count in
                position < earlier.classes.count ? count - min(count, earlier.classes[position]) : count
            })
    }

    /// The latency that this share of the calls did not exceed; nil without calls. At most a quarter or
    /// 4 µs too high.
    ///
    /// - Parameter share: from 0 to 1; 0.99 is the 99th percentile.
    package func percentile(_ share: Double) -> Duration? {
        let count = count
        guard count > 0 else { return nil }
        let wanted = max(1, (share * Double(count)).rounded(.up))
        var seen: UInt64 = 0
        for (position, more) in classes.enumerated() {
            seen &+= more
            if Double(seen) >= wanted { return .nanoseconds(Int64(Self.end(position))) }
        }
        return .nanoseconds(Int64(Self.end(classes.count - 1)))
    }

    private static func position(_ nanoseconds: UInt64) -> Int {
        let units = nanoseconds >> unitBits
        guard units >= UInt64(perDoubling) else { return Int(units) }
        // The three highest bits, of which the first is always set, select the class.
        let shift = 61 - units.leadingZeroBitCount
        return min(shift * perDoubling + Int(units >> UInt64(shift)), maximumClassCount - 1)
    }

    /// The time at which a class ends, in nanoseconds.
    private static func end(_ position: Int) -> UInt64 {
        guard position >= perDoubling else { return UInt64(position + 1) << unitBits }
        let shift = position / perDoubling - 1
        return UInt64(position % perDoubling + perDoubling + 1) << (unitBits + UInt64(shift))
    }
}
