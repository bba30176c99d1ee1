/// Counts latencies in classes whose width grows with the time, as in HdrHistogram (Tene).
///
/// The counts only grow. The difference of two of them gives the latencies in between, without a clock on the node's side.
package struct LatencyCounts: Hashable, Sendable {
    package enum Precision: Sendable {
        /// A quarter or 4 µs, up to 30 s. So few classes fit into every status of a node.
        case coarse
        /// 2 %, from nanoseconds on.
        case fine
    }

    private var precision = Precision.coarse
    /// The width of the first classes in nanoseconds, as a power of two.
    private var unitBits: Int { precision == .coarse ? 12 : 0 }
    /// The number of classes for each doubling of the time, as a power of two.
    private var classBits: Int { precision == .coarse ? 2 : 6 }
    /// The last class has no end.
    private var maximumClassCount: Int { precision == .coarse ? 88 : 58 * 64 + 1 }

    /// The number of latencies in each class, without zeros at the end.
    package private(set) var classes: [UInt64] = []

    package init(_ precision: Precision = .coarse) { self.precision = precision }

    /// Creates counts from what ``classes`` returned, possibly on another node. Classes that do not exist are ignored.
    package init(classes: some Sequence<UInt64>, _ precision: Precision = .coarse) {
        self.precision = precision
        self.classes = Array(classes.prefix(maximumClassCount))
        while self.classes.last == 0 { self.classes.removeLast() }
    }

    package var count: UInt64 { classes.reduce(0) { $0 &+ $1 } }

    /// - Parameter latency: a negative one counts as zero.
    package mutating func record(_ latency: Duration) {
        let (seconds, attoseconds) = latency.components
        let nanoseconds = UInt64(clamping: seconds).multipliedReportingOverflow(by: 1_000_000_000)
        let rest = UInt64(clamping: attoseconds / 1_000_000_000)
        record(nanoseconds: nanoseconds.overflow ? .max : nanoseconds.partialValue &+ rest)
    }

    package mutating func record(nanoseconds: UInt64) {
        let position = position(nanoseconds)
        if position >= classes.count { classes += Array(repeating: 0, count: position + 1 - classes.count) }
        classes[position] &+= 1
    }

    /// - Parameter other: counts of the same precision.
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
            }, precision)
    }

    /// The latency that this share of the calls did not exceed; nil without calls. It is the end of a class.
    ///
    /// - Parameter share: from 0 to 1; 0.99 is the 99th percentile.
    package func percentile(_ share: Double) -> Duration? {
        let count = count
        guard count > 0 else { return nil }
        let wanted = max(1, (share * Double(count)).rounded(.up))
        var seen: UInt64 = 0
        for (position, more) in classes.enumerated() {
            seen &+= more
            if Double(seen) >= wanted { return .nanoseconds(end(position)) }
        }
        return .nanoseconds(end(classes.count - 1))
    }

    package func position(_ nanoseconds: UInt64) -> Int {
        let units = nanoseconds >> unitBits
        // The highest bits, of which the first is always set, select the class.
        let shift = max(63 - classBits - units.leadingZeroBitCount, 0)
        return min(shift << classBits + Int(units >> shift), maximumClassCount - 1)
    }

    /// The first nanosecond after a class.
    package func end(_ position: Int) -> UInt64 {
        let shift = max(position >> classBits - 1, 0)
        return UInt64(position - shift << classBits + 1) << (unitBits + shift)
    }
}
