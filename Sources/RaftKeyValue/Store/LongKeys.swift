internal import CLMDB
internal import Raft

/// Finds the places of long keys: those with more bytes than a key of LMDB can have.
///
/// The first 511 bytes of a long key, its prefix, have a number. The key is stored under its *place*, which is this
/// number followed by the rest of the key. So long keys with the same prefix are in order, and ``KeyCursor`` only has to
/// insert them after the shorter keys up to their prefix.
///
/// A prefix loses its number with its last key. The numbers differ between members, so nothing that leaves this member
/// may contain them.
struct LongKeys {
    let transaction: OpaquePointer
    let databases: Databases

    static let prefixBytes = KeyValueLimits.maximumKeyBytes
    static let numberBytes = 8

    static func isLong(_ key: [UInt8]) -> Bool { key.count > prefixBytes }

    /// Returns the place of a long key; nil if there is no long key with its prefix.
    func place(of key: [UInt8]) throws -> [UInt8]? {
        try get(databases.longPrefixes, key.prefix(Self.prefixBytes)).map {
            Array($0) + key.dropFirst(Self.prefixBytes)
        }
    }

    /// Returns the place of a long key that is about to be written.
    func makePlace(for key: [UInt8]) throws -> [UInt8] {
        if let place = try place(of: key) { return place }
        let number = withUnsafeBytes(of: try nextNumber().bigEndian) { Array($0) }
        try put(databases.longPrefixes, key.prefix(Self.prefixBytes), number[...])
        try put(databases.longNames, number[...], key.prefix(Self.prefixBytes))
        return number + key.dropFirst(Self.prefixBytes)
    }

    private func nextNumber() throws -> UInt64 {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, databases.longNames, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        var key = MDB_val()
        var data = MDB_val()
        let code = mdb_cursor_get(cursor, &key, &data, MDB_LAST)
        if code == MDB_NOTFOUND { return 1 }
        try Environment.check(code, "read the prefixes of long keys")
        guard key.mv_size == Self.numberBytes else {
            throw RaftError(.corrupt, "key-value state: the number of a prefix has \(key.mv_size) bytes instead of 8")
        }
        return UInt64(bigEndian: key.mv_data.loadUnaligned(as: UInt64.self)) + 1
    }

    /// Returns the key that is stored at a place.
    func key(at place: [UInt8]) throws -> [UInt8] {
        guard let prefix = try get(databases.longNames, place.prefix(Self.numberBytes)) else {
            throw RaftError(.corrupt, "key-value state: the prefix of a long key is missing")
        }
        return Array(prefix) + place.dropFirst(Self.numberBytes)
    }

    /// Removes the number of a prefix if there is no key with it any more. Called after a key was deleted.
    func release(_ place: [UInt8]) throws {
        let number = place.prefix(Self.numberBytes)
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, databases.longValues, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        let isUsed = try number.withUnsafeBytes { number in
            var key = MDB_val(number)
            var data = MDB_val()
            let code = mdb_cursor_get(cursor, &key, &data, MDB_SET_RANGE)
            if code == MDB_NOTFOUND { return false }
            try Environment.check(code, "read a long key")
            return UnsafeRawBufferPointer(key).starts(with: number)
        }
        guard !isUsed else { return }
        let prefix = try key(at: Array(number))
        try delete(databases.longPrefixes, prefix[...])
        try delete(databases.longNames, number)
    }

    // MARK: Single rows

    private func get(_ database: MDB_dbi, _ key: ArraySlice<UInt8>) throws -> UnsafeRawBufferPointer? {
        try key.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val()
            let code = mdb_get(transaction, database, &key, &data)
            if code == MDB_NOTFOUND { return nil }
            try Environment.check(code, "read the prefix of a long key")
            return UnsafeRawBufferPointer(data)
        }
    }

    private func put(_ database: MDB_dbi, _ key: ArraySlice<UInt8>, _ value: ArraySlice<UInt8>) throws {
        try key.withUnsafeBytes { key in
            try value.withUnsafeBytes { value in
                var key = MDB_val(key)
                var data = MDB_val(value)
                try Environment.check(mdb_put(transaction, database, &key, &data, 0), "write the prefix of a long key")
            }
        }
    }

    private func delete(_ database: MDB_dbi, _ key: ArraySlice<UInt8>) throws {
        try key.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            try Environment.check(mdb_del(transaction, database, &key, nil), "remove the prefix of a long key")
        }
    }
}
