/// Adapts a snapshot for a new cluster that begins with this state (`raft recover`, `raft snapshot restore`).
///
/// - The history is deleted. A watch of the old cluster may have delivered changes that this state lacks. So it ends
///   with an error, and its client reads the keys again.
/// - Revisions and lease ids after the last entry that is known to be committed are replaced by higher ones, which the
///   old cluster cannot have used. In the old cluster, the same revision may stand for another change.
package struct StateTakeover: Sendable {
    /// The first log entry of the new cluster, far above ``last``.
    private let start: UInt64
    /// The last entry of the old log.
    private let last: UInt64
    private let committedThrough: UInt64

    /// - Parameter committedThrough: the last entry of the old log that is known to be committed in the old cluster.
    package init(start: UInt64, last: UInt64, committedThrough: UInt64) {
        self.start = start
        self.last = last
        self.committedThrough = committedThrough
    }

    /// The same for a state whose revisions are so much above the indexes of their entries.
    func moved(by offset: UInt64) -> StateTakeover {
        StateTakeover(start: start + offset, last: last + offset, committedThrough: committedThrough + offset)
    }

    /// The last revision whose history is deleted.
    var compacted: UInt64 { start }

    /// Converts a revision or lease id for the new cluster. Keeps their order, and stays below the new cluster's first
    /// entry.
    func renumber(_ old: UInt64) -> UInt64 { old > committedThrough ? old + (start - 1 - last) : old }

    /// - Parameter lease: the id of the key's lease in the new cluster.
    func renumber(_ head: KeyHead, lease: UInt64) -> KeyHead {
        KeyHead(
            revision: renumber(head.revision), created: renumber(head.created), version: head.version, lease: lease)
    }
}
