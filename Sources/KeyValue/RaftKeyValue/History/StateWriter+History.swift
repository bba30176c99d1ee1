internal import Raft
internal import RaftKeyValueModel

extension StateWriter {
    var previousRuns: PreviousRuns { PreviousRuns(transaction: transaction) }

    /// Appends the buffered changes to the history, or the states that they have replaced.
    func appendRows(_ kind: RecordFiles.Kind) throws {
        guard let start = try files.append(kind) else { return }
        try (kind == .changes ? transaction.changes : transaction.previous).append(changes[kind], at: start)
        head.historyBytes += changes[kind].bytes.count
    }

    /// Deletes the rows that are compacted. Call it after the buffered rows were appended, which may be among them.
    func removeCompactedRows() throws {
        let revision = head.compacted
        head.historyBytes -= try transaction.changes.removeAll(through: revision)
        head.historyBytes -= try transaction.previous.removeAll(through: revision)
        try previousRuns.removeAll(through: revision)
    }
}

/// Reads the history in one transaction.
struct HistoryReader {
    let transaction: Transaction
    /// The last revision whose history is deleted.
    let compacted: UInt64

    /// The maximum number of bytes to scan for one page of changes, which takes a few milliseconds. Commands wait for it.
    static let pageScanBytes = 512 << 10

    private var changes: PositionRows { transaction.changes }
    private var previous: PositionRows { transaction.previous }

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
