internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// An index of the previous entries by key, for reads of past revisions.
///
/// It consists of runs. A run has the positions of some thousand successive previous entries, sorted by key. Its rows are
/// written in order, which costs a fraction of what an index costs that is changed with every put. And it is built only
/// when a past revision is read, so that others do not pay for it.
///
/// The key of a row is the last revision of its run (u64, big-endian), followed by the first bytes of a key. The row has
/// all keys that begin with them: only long keys share a row.
///
///     u32 size of the rest of the key · the rest · u32 count of positions · each: u64 revision · u32 ordinal
struct PreviousRuns {
    let transaction: Transaction

    /// The usual number of entries in a run. One revision is never in two runs, so a run can have more.
    static let usualCount = 4096
    /// The number of bytes of a key in the key of its row.
    private static let prefixBytes = KeyValueLimits.maximumKeyBytes - 8

    private var previous: PositionRows { transaction.previous }
    private var table: Table { transaction.table(transaction.databases.previousRuns) }

    /// A key, and the position of a change that has replaced its state.
    struct Entry {
        let key: [UInt8]
        let position: ChangePosition

        static func < (a: Entry, b: Entry) -> Bool {
            a.key == b.key ? a.position < b.position : a.key.lexicographicallyPrecedes(b.key)
        }
    }

    // MARK: Writing

    /// Adds the next run of `runCount` entries, if there are that many. The last revision must be complete.
    ///
    /// - Returns: the number of entries that were found. A run was added if there were at least `runCount`.
    func add(_ runCount: Int) throws -> Int {
        var entries: [Entry] = []
        try forEachEntry { entry in
            let isFull = entries.count >= runCount
            if isFull, entry.position.revision != entries[entries.count - 1].position.revision { return false }
            entries.append(Entry(key: Array(entry.key), position: entry.position))
            return true
        }
        guard entries.count >= runCount, let end = entries.last?.position.revision else { return entries.count }
        let count = entries.count
        entries.sort(by: <)
        var rest = entries[...]
        while let first = rest.first {
            let prefix = first.key.prefix(Self.prefixBytes)
            var row: [UInt8] = []
            while let key = rest.first?.key, key.prefix(Self.prefixBytes) == prefix {
                let positions = rest.prefix { $0.key == key }.map(\.position)
                rest = rest.dropFirst(positions.count)
                row.put(counted: Array(key.dropFirst(Self.prefixBytes)))
                row.put(UInt32(positions.count))
                for position in positions {
                    row.put(position.revision)
                    row.put(position.ordinal)
                }
            }
            try table.put(Self.bound(end, first.key), row, isLast: true)
        }
        return count
    }

    /// Removes the runs that contain only positions up to and including `revision`.
    func removeAll(through revision: UInt64) throws {
        try table.withCursor { cursor in
            while let row = try cursor.move(MDB_FIRST), Self.end(row.key) <= revision { try cursor.delete() }
        }
    }

    // MARK: Reading

    /// Calls `body` with each entry after a revision, in order of positions, until it returns false.
    ///
    /// - Parameter revision: nil means the end of the last run.
    func forEachEntry(after revision: UInt64? = nil, _ body: (StoredPrevious) throws -> Bool) throws {
        let end = ChangePosition(revision: try revision ?? lastEnd())
        try previous.forEach(from: end) { row in
            var rest = row
            while !rest.isEmpty {
                let entry = try StoredPrevious.take(&rest)
                guard try entry.position <= end || body(entry) else { return false }
            }
            return true
        }
    }

    /// The last revision in the index; 0 if it is empty.
    func lastEnd() throws -> UInt64 {
        try table.withCursor { try $0.move(MDB_LAST).map { Self.end($0.key) } } ?? 0
    }

    /// Creates a cursor for each run that has positions after `revision`, in order of the positions.
    func cursors(after revision: UInt64, from key: [UInt8]) throws -> [RunCursor] {
        var cursors: [RunCursor] = []
        var next = revision
        while let cursor = try RunCursor(
            table, after: revision, firstEnd: next, from: key)
        {
            cursors.append(cursor)
            next = cursor.end
        }
        return cursors
    }

    fileprivate static func bound(_ end: UInt64, _ key: [UInt8]) -> [UInt8] {
        end.bigEndianBytes + key.prefix(prefixBytes)
    }

    fileprivate static func end(_ key: Bytes) -> UInt64 { UInt64(bigEndian: key.loadUnaligned(as: UInt64.self)) }
}

/// Keys in order, each with the first change after some revision that has replaced its state.
protocol ReplacedKeys: AnyObject {
    /// The current key; nil at the end.
    var key: [UInt8]? { get }
    /// The position of the change.
    var position: ChangePosition { get }
    func next() throws
}

/// Walks over the keys of one run.
final class RunCursor: ReplacedKeys {
    /// The last revision of the run.
    private(set) var end: UInt64 = 0
    private let revision: UInt64
    private let cursor: Table.Cursor
    /// The part of the current row that has not been read yet, and the first bytes of its keys.
    private var row: ByteReader
    private var prefix: [UInt8] = []
    private(set) var key: [UInt8]?
    private(set) var position = ChangePosition(revision: 0)

    /// Creates a cursor for the first run that ends after `firstEnd`, at the first key that is not before `from`. Returns
    /// nil if there is no such run.
    ///
    /// - Parameter revision: only changes after this one count.
    fileprivate init?(_ table: Table, after revision: UInt64, firstEnd: UInt64, from: [UInt8]) throws {
        cursor = try table.openCursor()
        self.revision = revision
        row = ByteReader([], of: "the index of the past")
        let next = firstEnd.addingReportingOverflow(1)
        guard !next.overflow, let found = try cursor.seek(PreviousRuns.bound(next.partialValue, [])) else {
            return nil
        }
        end = PreviousRuns.end(found.key)
        if let first = try cursor.seek(PreviousRuns.bound(end, from)) { take(first) }
        repeat { try self.next() } while key.map { $0.lexicographicallyPrecedes(from) } ?? false
    }

    deinit { cursor.close() }

    /// Begins with a row, unless it belongs to another run.
    private func take(_ found: Table.Row) {
        guard PreviousRuns.end(found.key) == end else { return }
        prefix = Array(found.key.dropFirst(8))
        row = ByteReader(Array(found.value)[...], of: "the index of the past")
    }

    func next() throws {
        while true {
            while !row.rest.isEmpty {
                let key = prefix + (try row.takeCounted())
                var first: ChangePosition?
                for _ in 0..<(try row.take(UInt32.self)) {
                    let revision = try row.take(UInt64.self)
                    let ordinal = try row.take(UInt32.self)
                    if first == nil, revision > self.revision {
                        first = ChangePosition(revision: revision, ordinal: ordinal)
                    }
                }
                guard let first else { continue }
                position = first
                self.key = key
                return
            }
            key = nil
            guard !prefix.isEmpty else { return }
            prefix = []
            guard let found = try cursor.move(MDB_NEXT) else { return }
            take(found)
        }
    }
}
