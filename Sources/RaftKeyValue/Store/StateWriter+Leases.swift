internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

// The state contains the time of each lease and its keys. The leader decides when a lease expires, and a command ends
// it.

extension StateWriter {
    /// Reads the leases, including the writes of this transaction.
    var leaseReader: LeaseReader { LeaseReader(transaction: transaction, databases: databases) }

    /// Returns the time of a lease in milliseconds; nil if it does not exist.
    func leaseTime(_ id: UInt64) throws -> UInt64? { try leaseReader.time(id) }

    /// Creates a lease.
    ///
    /// - Parameter isChosen: whether a client has chosen the id, so that it is not a revision.
    func grant(_ id: UInt64, milliseconds: UInt64, isChosen: Bool = false) throws {
        try LeaseReader.withKey(id) { key in
            var data = MDB_val(mv_size: isChosen ? 9 : 8, mv_data: nil)
            try Environment.check(
                mdb_put(transaction, databases.leases, &key, &data, UInt32(MDB_RESERVE)), "write a lease")
            data.mv_data.storeBytes(of: milliseconds.littleEndian, as: UInt64.self)
            if isChosen { data.mv_data.storeBytes(of: 1, toByteOffset: 8, as: UInt8.self) }
        }
        sum.add(lease: id)
    }

    /// Removes an existing lease. The caller deletes its keys.
    func end(_ id: UInt64) throws {
        try LeaseReader.withKey(id) { key in
            try Environment.check(mdb_del(transaction, databases.leases, &key, nil), "end a lease")
        }
        sum.subtract(lease: id)
    }

    func attach(_ key: [UInt8], to id: UInt64) throws {
        let longKeys = LongKeys(transaction: transaction, databases: databases)
        let isLong = LongKeys.isLong(key)
        try LeaseReader.withKey(id) { lease in
            try (isLong ? try longKeys.makePlace(for: key) : key).withUnsafeBytes { bytes in
                var data = MDB_val(bytes)
                try Environment.check(
                    mdb_put(transaction, isLong ? databases.longLeaseKeys : databases.leaseKeys, &lease, &data, 0),
                    "attach a key")
            }
        }
    }

    /// Detaches all keys of a lease. LMDB frees their pages as a whole, without a search for each key.
    func detachAll(from id: UInt64) throws {
        for database in [databases.leaseKeys, databases.longLeaseKeys] {
            let code = LeaseReader.withKey(id) { mdb_del(transaction, database, &$0, nil) }
            if code != MDB_NOTFOUND { try Environment.check(code, "detach the keys of a lease") }
        }
    }

    /// Detaches a key from its lease. The key must still exist.
    func detach(_ key: [UInt8], from id: UInt64) throws {
        let longKeys = LongKeys(transaction: transaction, databases: databases)
        let isLong = LongKeys.isLong(key)
        try LeaseReader.withKey(id) { lease in
            try (isLong ? try longKeys.makePlace(for: key) : key).withUnsafeBytes { bytes in
                var data = MDB_val(bytes)
                try Environment.check(
                    mdb_del(transaction, isLong ? databases.longLeaseKeys : databases.leaseKeys, &lease, &data),
                    "detach a key")
            }
        }
    }
}

/// Reads the leases in one transaction.
struct LeaseReader {
    let transaction: OpaquePointer
    let databases: Databases
    var budget: ReadBudget?

    /// Calls `body` with the id as a big-endian key, so that LMDB sorts the leases by id.
    static func withKey<Result>(_ id: UInt64, _ body: (inout MDB_val) throws -> Result) rethrows -> Result {
        try withUnsafeBytes(of: id.bigEndian) { bytes in
            var key = MDB_val(bytes)
            return try body(&key)
        }
    }

    func time(_ id: UInt64) throws -> UInt64? {
        try Self.withKey(id) { key in
            var data = MDB_val()
            let code = mdb_get(transaction, databases.leases, &key, &data)
            if code == MDB_NOTFOUND { return nil }
            try Environment.check(code, "read a lease")
            return try Self.milliseconds(data)
        }
    }

    static func id(_ key: UnsafeRawBufferPointer) throws -> UInt64 {
        guard key.count == 8 else {
            throw RaftError(.corrupt, "key-value state: the key of a lease has \(key.count) bytes instead of 8")
        }
        return UInt64(bigEndian: key.loadUnaligned(as: UInt64.self))
    }

    static func milliseconds(_ data: MDB_val) throws -> UInt64 {
        guard (8...9).contains(data.mv_size) else {
            throw RaftError(.corrupt, "key-value state: a lease has \(data.mv_size) bytes instead of 8 or 9")
        }
        return UInt64(littleEndian: data.mv_data.loadUnaligned(as: UInt64.self))
    }

    /// Whether a client has chosen the id of the lease.
    static func isChosen(_ data: MDB_val) -> Bool { data.mv_size == 9 }

    /// Whether the lease exists and has a revision as its id.
    func hasRevision(_ id: UInt64) throws -> Bool {
        try Self.withKey(id) { key in
            var data = MDB_val()
            let code = mdb_get(transaction, databases.leases, &key, &data)
            if code == MDB_NOTFOUND { return false }
            try Environment.check(code, "read a lease")
            return !Self.isChosen(data)
        }
    }

    /// Returns `id` for a new lease, or another one if a client has chosen that for a lease of its own. All members
    /// return the same.
    func free(_ id: UInt64) throws -> UInt64 {
        var id = id
        while try time(id) != nil { id = max(1, StateChecksum.mixed(id) & UInt64(Int64.max)) }
        return id
    }

    func keyCount(_ id: UInt64) throws -> Int {
        try [databases.leaseKeys, databases.longLeaseKeys].reduce(0) { count, database in
            var cursor: OpaquePointer?
            try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
            defer { mdb_cursor_close(cursor) }
            var data = MDB_val()
            let code = Self.withKey(id) { mdb_cursor_get(cursor, &$0, &data, MDB_SET) }
            if code == MDB_NOTFOUND { return count }
            try Environment.check(code, "read a lease's keys")
            var found = 0
            try Environment.check(mdb_cursor_count(cursor, &found), "count a lease's keys")
            return count + found
        }
    }

    /// Returns the keys of a lease, sorted.
    func keys(_ id: UInt64) throws -> [[UInt8]] {
        let short = try keys(id, in: databases.leaseKeys)
        let long = try keys(id, in: databases.longLeaseKeys)
        if long.isEmpty { return short }
        let longKeys = LongKeys(transaction: transaction, databases: databases)
        return (short + (try long.map(longKeys.key))).sorted { $0.lexicographicallyPrecedes($1) }
    }

    private func keys(_ id: UInt64, in database: MDB_dbi) throws -> [[UInt8]] {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        var keys: [[UInt8]] = []
        var data = MDB_val()
        var code = Self.withKey(id) { mdb_cursor_get(cursor, &$0, &data, MDB_SET) }
        while code != MDB_NOTFOUND {
            try Environment.check(code, "read a lease's keys")
            try budget?.charge(ReadBudget.visitBytes + data.mv_size)
            keys.append(Array(UnsafeRawBufferPointer(data)))
            var key = MDB_val()
            code = mdb_cursor_get(cursor, &key, &data, MDB_NEXT_DUP)
        }
        return keys
    }

    /// Returns the leases from an id on, sorted by id.
    func all(from first: UInt64 = 0, limit: Int = .max) throws -> [(id: UInt64, milliseconds: UInt64)] {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, databases.leases, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        var found: [(UInt64, UInt64)] = []
        var key = MDB_val()
        var data = MDB_val()
        var code = Self.withKey(first) { start in
            // LMDB replaces the key with the one that it finds.
            defer { key = start }
            return mdb_cursor_get(cursor, &start, &data, MDB_SET_RANGE)
        }
        while code != MDB_NOTFOUND, found.count < limit {
            try Environment.check(code, "read the leases")
            try budget?.charge(ReadBudget.visitBytes)
            found.append((try Self.id(UnsafeRawBufferPointer(key)), try Self.milliseconds(data)))
            code = mdb_cursor_get(cursor, &key, &data, MDB_NEXT)
        }
        return found
    }
}
