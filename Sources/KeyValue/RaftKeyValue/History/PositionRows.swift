internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// The rows of one part of the history. See ``RowBuffer``.
///
/// The rows are in the ``RecordFiles``. Under the position of a row's first item, the index has its location and the
/// revision of its last item.
struct PositionRows {
    let transaction: Transaction
    let database: MDB_dbi

    private var table: Table { transaction.table(database) }

    private static func withKey<Result>(_ position: ChangePosition, _ body: (Bytes) throws -> Result) rethrows -> Result
    {
        try withUnsafeBytes(of: (position.revision.bigEndian, position.ordinal.bigEndian)) {
            try body(Bytes(rebasing: $0.prefix(12)))
        }
    }

    /// Adds the rows of a buffer after all existing ones.
    ///
    /// - Parameter start: where the bytes of the buffer were written.
    func append(_ buffer: RowBuffer, at start: (file: UInt32, offset: Int)) throws {
        for (number, row) in buffer.rows.enumerated() {
            let bytes = buffer.bytes(ofRow: number)
            let location = Location(
                file: start.file, offset: UInt32(start.offset + row.start), count: UInt32(bytes.count),
                checksum: bytes.withUnsafeBytes { $0.checksum() })
            try Self.withKey(row.position) { key in
                try table.put(key, isLast: true) { value in
                    location.withBytes { for byte in $0 { value.put(byte) } }
                    value.put(row.lastRevision)
                }
            }
        }
    }

    /// Removes the rows that contain only items up to and including `revision`.
    ///
    /// - Returns: their size.
    func removeAll(through revision: UInt64) throws -> Int {
        try table.withCursor { cursor in
            var byteCount = 0
            while let row = try cursor.move(MDB_FIRST), row.value.number(at: Location.size) <= revision {
                byteCount += Int(Location(row.value).count)
                try cursor.delete()
            }
            return byteCount
        }
    }

    /// Calls `body` with each row that may have items at or after `position`, in order, until it returns false.
    ///
    /// - Returns: whether the last row was reached.
    @discardableResult
    func forEach(from position: ChangePosition, _ body: (Bytes) throws -> Bool) throws -> Bool {
        try table.withCursor { cursor in
            // Find the last row that begins at or before the position, or else the first row.
            let key = Self.withKey(position) { Array($0) }
            var next = try cursor.seek(key)
            if next?.key.elementsEqual(key) != true {
                next = try cursor.move(next == nil ? MDB_LAST : MDB_PREV) ?? cursor.move(MDB_FIRST)
            }
            // Verifying a row reads all its values.
            if let row = next, ChangePosition(revision: row.value.number(at: Location.size)) <= position {
                next = try cursor.move(MDB_NEXT)
            }
            while let row = next {
                guard try body(transaction.source.row(at: Location(row.value))) else { return false }
                next = try cursor.move(MDB_NEXT)
            }
            return true
        }
    }
}
