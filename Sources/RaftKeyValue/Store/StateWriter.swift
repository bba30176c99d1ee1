internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// Writes the state in one transaction.
struct StateWriter {
    let transaction: OpaquePointer
    let databases: Databases
    /// A cursor on the values, which ends with the transaction.
    let cursor: OpaquePointer
    let sum: StateChecksum
    /// The first revision whose state can be read, if it is not compacted.
    let remembered: UInt64

    /// Reads the values, including the writes of this transaction.
    var reader: ValueReader { ValueReader(transaction: transaction, databases: databases) }
    private var longKeys: LongKeys { LongKeys(transaction: transaction, databases: databases) }

    /// Sets a key with the given metadata. Does not attach it to its lease.
    func put(_ entry: KeyValue) throws { _ = try put(entry.key, entry.value) { _ in KeyHead(entry) } }

    /// Sets a key. `head` computes its new metadata from the previous one. Does not attach the key to its lease.
    ///
    /// - Parameter replacing: called with the previous state, if the key exists, before it is overwritten.
    /// - Returns: the previous metadata, nil if the key was absent, and the new metadata.
    func put(
        _ key: [UInt8], _ value: [UInt8], _ head: (_ before: KeyHead?) -> KeyHead,
        replacing: (StoredValue) -> Void = { _ in }
    ) throws -> (before: KeyHead?, now: KeyHead) {
        guard LongKeys.isLong(key) else {
            return try key.withUnsafeBytes { try put($0, value, at: $0, cursor, replacing, head) }
        }
        let place = try longKeys.makePlace(for: key)
        return try withCursor(databases.longValues) { cursor in
            try place.withUnsafeBytes { place in
                try key.withUnsafeBytes { try put($0, value, at: place, cursor, replacing, head) }
            }
        }
    }

    /// - Parameter place: the key in the database of the cursor.
    private func put(
        _ name: UnsafeRawBufferPointer, _ value: [UInt8], at place: UnsafeRawBufferPointer, _ cursor: OpaquePointer,
        _ replacing: (StoredValue) -> Void, _ head: (_ before: KeyHead?) -> KeyHead
    ) throws -> (before: KeyHead?, now: KeyHead) {
        var key = MDB_val(place)
        var data = MDB_val()
        // The cursor stays at the key, so the write need not search for it from the root again.
        let code = mdb_cursor_get(cursor, &key, &data, MDB_SET)
        var before: KeyHead?
        if code != MDB_NOTFOUND {
            try Environment.check(code, "read a key")
            let stored = try StoredValue(data)
            before = stored.head
            sum.subtract(name, data)
            replacing(stored)
        }
        let now = head(before)
        key = MDB_val(place)
        data = MDB_val(mv_size: KeyHead.size + value.count, mv_data: nil)
        try Environment.check(mdb_cursor_put(cursor, &key, &data, UInt32(MDB_RESERVE)), "write a key")
        now.write(to: data.mv_data)
        value.withUnsafeBytes { value in
            guard let base = value.baseAddress else { return }
            (data.mv_data + KeyHead.size).copyMemory(from: base, byteCount: value.count)
        }
        sum.add(name, data)
        return (before, now)
    }

    /// Deletes an existing key.
    ///
    /// - Parameter replacing: called with the previous state before it is deleted.
    func delete(_ key: [UInt8], replacing: (StoredValue) -> Void = { _ in }) throws {
        guard LongKeys.isLong(key) else {
            return try key.withUnsafeBytes { try delete($0, at: $0, cursor, replacing) }
        }
        guard let place = try longKeys.place(of: key) else {
            throw RaftError(.storage, "key-value state: cannot delete a key: it is absent")
        }
        try withCursor(databases.longValues) { cursor in
            try place.withUnsafeBytes { place in
                try key.withUnsafeBytes { try delete($0, at: place, cursor, replacing) }
            }
        }
        try longKeys.release(place)
    }

    private func delete(
        _ name: UnsafeRawBufferPointer, at place: UnsafeRawBufferPointer, _ cursor: OpaquePointer,
        _ replacing: (StoredValue) -> Void
    ) throws {
        var key = MDB_val(place)
        var data = MDB_val()
        try Environment.check(mdb_cursor_get(cursor, &key, &data, MDB_SET), "delete a key")
        sum.subtract(name, data)
        replacing(try StoredValue(data))
        try Environment.check(mdb_cursor_del(cursor, 0), "delete a key")
    }

    /// Calls `body` with a cursor on a database.
    func withCursor<Result>(_ database: MDB_dbi, _ body: (OpaquePointer) throws -> Result) throws -> Result {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        return try body(cursor!)
    }

    /// Writes session records. A record without a value is removed.
    func keep(_ records: [SessionRecord]) throws {
        for record in records {
            try record.key.withUnsafeBytes { bytes in
                var key = MDB_val(bytes)
                guard let value = record.value else {
                    let code = mdb_del(transaction, databases.sessions, &key, nil)
                    if code != MDB_NOTFOUND { try Environment.check(code, "end a session") }
                    return
                }
                try value.withUnsafeBytes { value in
                    var data = MDB_val(value)
                    try Environment.check(mdb_put(transaction, databases.sessions, &key, &data, 0), "write a session")
                }
            }
        }
    }

    func setApplied(_ id: LogID) throws {
        try Environment.appliedKey.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val(mv_size: 16, mv_data: nil)
            try Environment.check(
                mdb_put(transaction, databases.meta, &key, &data, UInt32(MDB_RESERVE)), "write the position")
            data.mv_data.storeBytes(of: id.term.rawValue.littleEndian, as: UInt64.self)
            data.mv_data.storeBytes(of: id.index.rawValue.littleEndian, toByteOffset: 8, as: UInt64.self)
        }
        try PositionedNumber.remembered.store(remembered, transaction, databases.meta, at: id)
        sum.apply(through: id)
    }
}
