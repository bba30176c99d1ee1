internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

extension StateWriter {
    var previousRuns: PreviousRuns { PreviousRuns(transaction: transaction, databases: databases) }

    /// Appends the changes of a batch, and the states that they have replaced.
    func append(_ changes: ChangeBuffer) throws {
        try PositionRows(transaction: transaction, database: databases.history).append(changes.changes)
        try PositionRows(transaction: transaction, database: databases.previous).append(changes.previous)
    }

    /// Stores the last deleted revision, and deletes the history up to it.
    func compact(through revision: UInt64) throws {
        try Environment.compactedKey.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val(mv_size: 8, mv_data: nil)
            try Environment.check(
                mdb_put(transaction, databases.meta, &key, &data, UInt32(MDB_RESERVE)), "write the position")
            data.mv_data.storeBytes(of: revision.littleEndian, as: UInt64.self)
        }
        for database in [databases.history, databases.previous] {
            try PositionRows(transaction: transaction, database: database).removeAll(through: revision)
        }
        try previousRuns.removeAll(through: revision)
    }
}

/// Reads the history in one transaction.
struct HistoryReader {
    let transaction: OpaquePointer
    let databases: Databases
    /// The last revision whose history is deleted.
    let compacted: UInt64

    /// The maximum number of bytes to scan for one piece of a snapshot.
    static let scanBytes = 4 << 20
    /// The same for one page of changes, which takes a few milliseconds. Commands wait for it.
    static let pageScanBytes = 512 << 10

    private var changes: PositionRows { PositionRows(transaction: transaction, database: databases.history) }
    private var previous: PositionRows { PositionRows(transaction: transaction, database: databases.previous) }

    /// The size of the history on disk.
    func byteCount() throws -> Int { try changes.byteCount() + previous.byteCount() }

    /// Returns the first changes after `position`.
    ///
    /// - Parameters:
    ///   - maximumBytes: the page ends after this many bytes of keys and values.
    ///   - end: the position after everything that is applied.
    ///   - includesPrevious: whether to set ``RaftKeyValueModel/KeyChange/previous``.
    func page(
        after position: ChangePosition, in range: KeyRange, maximumBytes: Int, end: ChangePosition,
        includesPrevious: Bool = false
    ) throws -> ChangePage {
        var page = ChangePage(changes: [], position: position, isComplete: false)
        let floor = max(position, ChangePosition(revision: compacted))
        var byteCount = 0
        var scanned = 0
        let isAtEnd = try changes.forEach(from: position) { row in
            var rest = ByteReader(Array(row)[...], of: "a row of the history")
            while !rest.rest.isEmpty {
                // A row may be larger than the page. Stop within it, so that at most one change exceeds the limit.
                guard byteCount < maximumBytes, scanned < Self.pageScanBytes else {
                    // A watch delivers whole revisions, so it must know whether this one is.
                    let (_, next) = try KeyChange.take(&rest, after: end, in: range)
                    if next.revision > page.position.revision {
                        page.position = ChangePosition(revision: page.position.revision)
                    }
                    return false
                }
                let (change, here) = try KeyChange.take(&rest, after: floor, in: range)
                page.position = max(page.position, here)
                guard var change else { continue }
                if includesPrevious {
                    change.previous = try previous.replaced(at: here) { $0.head.entry(change.key, Array($0.value)) }
                }
                byteCount += change.key.count + (change.entry?.value.count ?? 0) + 64
                byteCount += change.previous.map { $0.value.count + 64 } ?? 0
                page.changes.append(change)
            }
            // Not the first row, which may be large and end before the position.
            if page.position > position { scanned += row.count }
            return true
        }
        guard isAtEnd else { return page }
        page.position = max(page.position, end)
        page.isComplete = true
        return page
    }
}

/// The error for a request for changes or states that have been deleted from the history.
public struct HistoryCompacted: Error, Hashable, Sendable, CustomStringConvertible {
    /// The last revision whose changes are deleted.
    public let revision: UInt64
    public var description: String {
        "the changes through revision \(revision) are not kept any more; read the current keys, and continue from the revision after that read"
    }
}

/// The error for a read of a revision that does not exist yet.
public struct FutureRevision: Error, Hashable, Sendable, CustomStringConvertible {
    /// The requested revision.
    public let revision: UInt64
    /// The last revision that this node has applied.
    public let current: UInt64
    public var description: String {
        "revision \(revision) is in the future: this node has applied revision \(current); read it later, or with a revision that the cluster has returned"
    }
}
