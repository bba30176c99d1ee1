/// Adapts a snapshot for a new cluster that begins with this state (`raft recover`, `raft snapshot restore`).
///
/// - The history is deleted. A watch of the old cluster may have delivered changes that this state lacks. So it ends
///   with an error, and its client reads the keys again.
/// - Revisions after the last entry that is known to be committed are replaced by higher ones, which the
///   old cluster cannot have used. In the old cluster, the same revision may stand for another change.
/// - Leases keep their ids, so that their holders can keep them alive.
package struct StateTakeover: Sendable {
    /// The first log entry of the new cluster, far above ``last``.
    private let start: UInt64
    /// The last entry of the old log.
    private let last: UInt64
    private let committedThrough: UInt64
    /// The new cluster's revisions are above this one.
    package var floor: UInt64 = 0
    /// The wall clock of a recovery. The members of a restore must write equal states, so their first leader reads it.
    package var microseconds: UInt64?
    /// The difference between revisions and indexes in the new cluster, after ``moved(by:)``.
    private(set) var offset: UInt64 = 0

    /// - Parameter committedThrough: the last entry of the old log that is known to be committed in the old cluster.
    package init(start: UInt64, last: UInt64, committedThrough: UInt64) {
        self.start = start
        self.last = last
        self.committedThrough = committedThrough
    }

    /// Returns a copy for a state whose revisions are `offset` above the indexes of their entries.
    func moved(by offset: UInt64) -> StateTakeover {
        var first = start + offset
        // The gap would carry such revisions weeks ahead of the clock, and above those of later generations.
        if GenerationRevisions.followsClock(offset: offset) { first = max(start, last + offset + 1) }
        // Renumbered revisions are just below the first one.
        let renumberedCount = last - min(last, committedThrough)
        first = max(first, max(floor, last + offset) + renumberedCount + 1)
        if let microseconds { first = GenerationRevisions.first(after: first, microseconds: microseconds, gap: start) }
        var moved = StateTakeover(start: first, last: last + offset, committedThrough: committedThrough + offset)
        moved.offset = first - start
        return moved
    }

    /// The last revision whose history is deleted.
    var compacted: UInt64 { start }

    /// Converts a revision for the new cluster. Keeps their order, and stays below the new cluster's first
    /// entry.
    func renumber(_ old: UInt64) -> UInt64 { old > committedThrough ? old + (start - 1 - last) : old }

    func renumber(_ head: KeyHead) -> KeyHead {
        KeyHead(
            revision: renumber(head.revision), created: renumber(head.created), version: head.version, lease: head.lease
        )
    }
}
