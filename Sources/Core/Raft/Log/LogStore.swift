/// A node's term and vote. Together with the log, this is the state that a node must never lose (Figure 2, "persistent
/// state").
public struct HardState: Hashable, Sendable, CustomStringConvertible {
    public var currentTerm: Term
    public var votedFor: NodeID?
    public init(currentTerm: Term = 0, votedFor: NodeID? = nil) {
        self.currentTerm = currentTerm
        self.votedFor = votedFor
    }
    public var description: String { "term \(currentTerm), vote \(votedFor.map(String.init(describing:)) ?? "none")" }
}

/// An operation that a log store makes durable.
public enum LogOperation: Sendable {
    /// Replaces the term and the vote.
    case hardState(HardState)
    /// Removes every entry after `through`.
    case truncate(through: LogID)
    /// Appends entries. The first index is always one above the last index in the store.
    case append(EntryBatch)
    /// Allows the store to discard the entries through this one, which is in the log. A durable snapshot contains their
    /// effect. The store may keep some of them, from any point on. They are never read.
    case purge(through: LogID)
    /// Removes every entry. The log continues after this one, which need not be in the store. A durable snapshot ends
    /// with it.
    case reset(to: LogID)
}

/// The contents of a log store when it is opened.
public struct RecoveredLog: Sendable {
    public var hardState: HardState
    /// The entry before the first one that is kept; `.zero` if nothing was purged.
    public var purged: LogID
    /// The first kept entry of each term, in order.
    public var termStarts: [LogID]
    /// The last entry, or `purged` if there are no entries.
    public var last: LogID
    /// Every configuration entry that is kept, in order of index.
    public var configurations: [(id: LogID, payload: [UInt8])]
    /// The incarnation of the data directory. It never changes as long as the data exists.
    public var incarnation: Incarnation
    /// The approximate size of the kept entries, in bytes. If it is left at 0, only entries written from then on count
    /// towards ``SnapshotPolicy/logBytes``, and a node that restarts often builds no snapshot because of its log size.
    public var byteCount = 0

    /// Creates the result of ``LogStore/open()`` for a custom store. Each parameter is described at its property.
    /// Set ``byteCount`` afterwards.
    public init(
        hardState: HardState, purged: LogID, termStarts: [LogID], last: LogID,
        configurations: [(id: LogID, payload: [UInt8])], incarnation: Incarnation
    ) {
        self.hardState = hardState
        self.purged = purged
        self.termStarts = termStarts
        self.last = last
        self.configurations = configurations
        self.incarnation = incarnation
    }
}

/// Storage for the log, the term and the vote. ``MemoryLogStore`` keeps them in memory, and `SegmentedLog` in
/// RaftStorage keeps them on disk. A program can provide its own.
///
/// Calls are synchronous and may block. The node makes them on its disk loop, never on its own loop, and one at a time.
/// Only ``read(from:through:maximumBytes:)`` may be called on another thread during a ``write(_:)``.
public protocol LogStore: AnyObject, Sendable {
    /// Opens the store and returns its contents. Called once, before any other method.
    ///
    /// - Throws: If the contents cannot be trusted. The node then does not start.
    func open() throws -> RecoveredLog

    /// Performs `operations` in order and returns once **all of them are durable**.
    ///
    /// Operations must reach the disk in the given order. After a crash at any moment, the store must contain the
    /// effect of some prefix of all operations ever passed to it. One exception: a group of entries whose write has not
    /// returned may be cut at any entry.
    ///
    /// - Throws: `.outOfSpace` if there is no room for all operations. The store then **keeps** those that it has not
    ///   performed, and the next call performs them before its own. Until then every call, with or without operations,
    ///   is another attempt. Entries that are kept in this way are not read. The store may perform a purge among them
    ///   first, because that can make room. A store that cannot do this throws another code.
    ///
    ///   Any other error means that writing or syncing failed. The store is never used again after that: a failed fsync
    ///   cannot be retried, because the kernel may have dropped the pages (Rebello et al., USENIX ATC '20).
    func write(_ operations: [LogOperation]) throws

    /// The reason why the store could not reserve room in advance, or nil if it could.
    ///
    /// During a shortage the next writes may still succeed, but later ones will not. The node reads this property after
    /// each ``write(_:)``. During a shortage it accepts no commands as a leader, and makes an empty write about once a
    /// second, so that the store tries again.
    var shortage: RaftError? { get }

    /// Returns the entries from `first` on: as many as fit in `maximumBytes`, but at least one, and none after `last`.
    ///
    /// A read of damaged data must fail instead of returning other bytes.
    ///
    /// - Throws: If the range is not in the store or cannot be read correctly.
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch

    /// Releases all resources. No method is called afterwards.
    func close()
}
