internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// A database of rows, each of which is stored under the position of its first item. See ``RowBuffer``.
struct PositionRows {
    let transaction: OpaquePointer
    let database: MDB_dbi

    /// The key of a row: revision and ordinal in big-endian order, so that LMDB sorts the rows by position.
    private static func key(_ position: ChangePosition) -> [UInt8] {
        withUnsafeBytes(of: position.revision.bigEndian) { Array($0) }
            + withUnsafeBytes(of: position.ordinal.bigEndian) { Array($0) }
    }

    private static func position(_ key: MDB_val) throws -> ChangePosition {
        guard key.mv_size == 12 else {
            throw RaftError(.corrupt, "key-value state: a key of the history has \(key.mv_size) bytes instead of 12")
        }
        return ChangePosition(
            revision: UInt64(bigEndian: key.mv_data.loadUnaligned(as: UInt64.self)),
            ordinal: UInt32(bigEndian: key.mv_data.loadUnaligned(fromByteOffset: 8, as: UInt32.self)))
    }

    private func withCursor<Result>(_ body: (OpaquePointer?) throws -> Result) throws -> Result {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        return try body(cursor)
    }

    /// The size of the rows on disk.
    func byteCount() throws -> Int {
        var statistics = MDB_stat()
        try Environment.check(mdb_stat(transaction, database, &statistics), "measure the history")
        let pages = statistics.ms_branch_pages + statistics.ms_leaf_pages + statistics.ms_overflow_pages
        return pages * Int(statistics.ms_psize)
    }

    /// Appends rows after all existing ones.
    func append(_ buffer: RowBuffer) throws {
        guard !buffer.rows.isEmpty else { return }
        try withCursor { cursor in
            for (number, row) in buffer.rows.enumerated() {
                try Self.key(row.position).withUnsafeBytes { key in
                    try buffer.bytes(ofRow: number).withUnsafeBytes { bytes in
                        var key = MDB_val(key)
                        var data = MDB_val(bytes)
                        let code = mdb_cursor_put(cursor, &key, &data, UInt32(MDB_APPEND))
                        guard code != MDB_KEYEXIST else {
                            throw RaftError(
                                .corrupt,
                                "key-value state: the history already contains changes after \(row.position)")
                        }
                        try Environment.check(code, "write the history")
                    }
                }
            }
        }
    }

    /// Removes the rows that contain only items up to and including `revision`.
    func removeAll(through revision: UInt64) throws {
        try withCursor { cursor in
            var key = MDB_val()
            var data = MDB_val()
            // If the next row begins at or before the revision, the row before it has no later items, and can be
            // removed.
            while mdb_cursor_get(cursor, &key, &data, MDB_FIRST) == 0 {
                let code = mdb_cursor_get(cursor, &key, &data, MDB_NEXT)
                if code == MDB_NOTFOUND { return }
                try Environment.check(code, "read the history")
                guard try Self.position(key).revision <= revision else { return }
                try Environment.check(mdb_cursor_get(cursor, &key, &data, MDB_PREV), "read the history")
                try Environment.check(mdb_cursor_del(cursor, 0), "shorten the history")
            }
        }
    }

    /// Calls `body` with each row that may have items at or after `position`, in order, until it returns false.
    ///
    /// - Returns: whether the last row was reached.
    @discardableResult
    func forEach(from position: ChangePosition, _ body: (UnsafeRawBufferPointer) throws -> Bool) throws -> Bool {
        try withCursor { cursor in
            var found = MDB_val()
            var data = MDB_val()
            // Find the last row that begins at or before the position, or else the first row.
            var code = Self.key(position).withUnsafeBytes { bytes -> Int32 in
                var key = MDB_val(bytes)
                let code = mdb_cursor_get(cursor, &key, &data, MDB_SET_RANGE)
                found = key
                return code
            }
            if code == MDB_NOTFOUND {
                code = mdb_cursor_get(cursor, &found, &data, MDB_LAST)
            } else if code == 0, try Self.position(found) > position {
                code = mdb_cursor_get(cursor, &found, &data, MDB_PREV)
                if code == MDB_NOTFOUND { code = mdb_cursor_get(cursor, &found, &data, MDB_FIRST) }
            }
            while code != MDB_NOTFOUND {
                try Environment.check(code, "read the history")
                guard try body(UnsafeRawBufferPointer(data)) else { return false }
                code = mdb_cursor_get(cursor, &found, &data, MDB_NEXT)
            }
            return true
        }
    }
}
