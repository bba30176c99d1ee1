/// How the result of a restore or a recovery relates to earlier generations of its cluster.
package struct Succession: Hashable, Sendable {
    /// The most generations that a node names to a peer.
    package static let maximumNamedCount = 128

    /// Whether the generation of the data stops when it meets the new one, and so do those that it has superseded.
    package var supersedesSource: Bool
    /// Further generations that stop, of which the data knows nothing.
    package var others: [UInt64] = []
    /// The new log begins above this index.
    package var indexFloor: UInt64 = 0
    /// The new revisions of a key-value store are above this one.
    package var revisionFloor: UInt64 = 0

    /// Whether the new generation is only for practice.
    package var isDrill = false
    /// When the restore or the recovery takes place, in milliseconds since 1970. Nil for a group on hosts.
    package var time: UInt64?

    package init(supersedesSource: Bool) { self.supersedesSource = supersedesSource }

    /// Returns the same with the time of the wall clock.
    package func now() -> Succession {
        var timed = self
        timed.time = UInt64(clamping: WallClock.nanoseconds / 1_000_000)
        return timed
    }

    /// Widens a gap after `last`, so that it counts from the floor.
    func widening(_ gap: UInt64, after last: LogID) -> UInt64 {
        let (sum, overflows) = gap.addingReportingOverflow(indexFloor - min(indexFloor, last.index.rawValue))
        return overflows ? .max : sum
    }
}
