internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

// The state contains the time of each lease and its keys. The leader decides when a lease expires, and a command ends
// it.

extension StateWriter {
    /// Reads the leases, including the writes of this transaction.
    var leaseReader: LeaseReader { LeaseReader(transaction: transaction) }

    /// Returns the time of a lease in milliseconds; nil if it does not exist.
    func leaseTime(_ id: UInt64) throws -> UInt64? { try leaseReader.time(id) }

    /// Creates a lease.
    ///
    /// - Parameters:
    ///   - isChosen: whether a client or a node has chosen the id, so that it is not a revision.
    ///   - owner: the user who has asked for it; nil unless permissions apply to somebody.
    func grant(_ id: UInt64, milliseconds: UInt64, isChosen: Bool = false, owner: String? = nil) throws {
        try putLease(id, milliseconds: milliseconds, idle: 0, isChosen: isChosen, owner: owner)
        head.sum += StateSum(lease: id)
        if let owner { head.ledger?.note(leases: 1, of: owner) }
    }

    /// Records for how long a lease has not been kept alive, if it exists.
    func setIdleTime(of id: UInt64, milliseconds idle: UInt64) throws {
        guard let lease = try leaseReader.lease(id), lease.idleMilliseconds != idle else { return }
        try putLease(id, milliseconds: lease.milliseconds, idle: idle, isChosen: lease.isChosen, owner: lease.owner)
    }

    /// `u8 flags (1 chosen, 2 idle) · u64 milliseconds · u64 idle milliseconds, if any · owner`
    private func putLease(_ id: UInt64, milliseconds: UInt64, idle: UInt64, isChosen: Bool, owner: String?) throws {
        var value: [UInt8] = [(isChosen ? 1 : 0) | (idle > 0 ? 2 : 0)]
        value.put(milliseconds)
        if idle > 0 { value.put(idle) }
        if let owner { value += owner.utf8 }
        try transaction.table(transaction.databases.leases).put(id.bigEndianBytes, value)
    }

    /// Removes an existing lease. The caller deletes its keys.
    func end(_ id: UInt64) throws {
        if head.ledger != nil, let owner = try leaseReader.lease(id)?.owner { head.ledger?.note(leases: -1, of: owner) }
        if try transaction.table(transaction.databases.leases).delete(id.bigEndianBytes) {
            head.sum -= StateSum(lease: id)
        }
    }

    func attach(_ key: [UInt8], to id: UInt64) throws {
        try withMember(key, of: id) { table, lease, data in
            try table.check(mdb_put(table.transaction, table.database, &lease, &data, 0), "attach a key")
        }
        try setKeyCount(of: id, to: leaseReader.keyCount(id) + 1)
    }

    /// Detaches a key from its lease. The key must still exist.
    func detach(_ key: [UInt8], from id: UInt64) throws {
        try withMember(key, of: id) { table, lease, data in
            let code = mdb_del(table.transaction, table.database, &lease, &data)
            if code == MDB_NOTFOUND { throw table.alarm.raise("lease \(id) lacks one of its keys") }
            try table.check(code, "detach a key")
        }
        try setKeyCount(of: id, to: leaseReader.keyCount(id) - 1)
    }

    /// Detaches all keys of a lease. LMDB frees their pages as a whole, without a search for each key.
    func detachAll(from id: UInt64) throws {
        for database in [transaction.databases.leaseKeys, transaction.databases.longLeaseKeys] {
            let code = try transaction.table(database).withList(of: id, around: nil) {
                LeaseReader.withKey(id) { mdb_del(transaction.handle, database, &$0, nil) }
            }
            if code != MDB_NOTFOUND { try transaction.table(database).check(code, "detach the keys of a lease") }
        }
        try setKeyCount(of: id, to: 0)
    }

    private func withMember(_ key: [UInt8], of id: UInt64, _ body: (Table, inout MDB_val, inout MDB_val) throws -> Void)
        throws
    {
        let isLong = LongKeys.isLong(key)
        let table = transaction.table(isLong ? transaction.databases.longLeaseKeys : transaction.databases.leaseKeys)
        let member = isLong ? try transaction.longKeys.makePlace(for: key) : key
        try LeaseReader.withKey(id) { lease in
            try member.withUnsafeBytes { bytes in
                var data = MDB_val(bytes)
                try table.withList(of: id, around: member) { try body(table, &lease, &data) }
            }
        }
    }

    private func setKeyCount(of id: UInt64, to count: Int) throws {
        let table = transaction.table(transaction.databases.leaseKeyCounts)
        if count > 0 {
            try table.put(id.bigEndianBytes, count.bigEndianBytes)
        } else {
            try table.delete(id.bigEndianBytes)
        }
    }
}

/// Reads the leases in one transaction.
struct LeaseReader {
    struct Lease {
        let id: UInt64
        let milliseconds: UInt64
        /// Whether a client or a node has chosen the id.
        let isChosen: Bool
        /// The user who has asked for it; nil if permissions applied to nobody then.
        let owner: String?
        /// See ``LeaseCheckpoint``.
        let idleMilliseconds: UInt64

        fileprivate init(_ id: UInt64, _ value: Bytes) {
            self.id = id
            isChosen = value[0] & 1 != 0
            milliseconds = value.number(at: 1)
            let isIdle = value[0] & 2 != 0 && value.count >= 17
            idleMilliseconds = isIdle ? value.number(at: 9) : 0
            let end = isIdle ? 17 : 9
            owner = value.count > end ? String(decoding: value[end...], as: UTF8.self) : nil
        }
    }

    let transaction: Transaction
    var budget: ReadBudget?

    private var table: Table { transaction.table(transaction.databases.leases) }

    /// Calls `body` with the id as a big-endian key, so that LMDB sorts the leases by id.
    fileprivate static func withKey<Result>(_ id: UInt64, _ body: (inout MDB_val) throws -> Result) rethrows -> Result {
        try withUnsafeBytes(of: id.bigEndian) { bytes in
            var key = MDB_val(bytes)
            return try body(&key)
        }
    }

    func time(_ id: UInt64) throws -> UInt64? { try lease(id)?.milliseconds }

    func lease(_ id: UInt64) throws -> Lease? {
        try withUnsafeBytes(of: id.bigEndian) { try table.get($0) }.map { Lease(id, $0) }
    }

    /// Whether a user may use a lease or, unless `writes`, see it: with the permission for all its keys. A lease without
    /// keys belongs to the user who has asked for it.
    func allows(_ id: UInt64, _ rights: KeyRights, writes: Bool) throws -> Bool {
        let gaps = (writes ? rights.writable : rights.readable).gaps
        guard !gaps.isEmpty, let lease = try lease(id) else { return true }
        guard try keyCount(id) > 0 else { return lease.owner.map { $0 == rights.user } ?? true }
        guard try !hasShortKey(id, in: gaps) else { return false }
        return try keys(id, in: transaction.databases.longLeaseKeys).allSatisfy { place in
            (writes ? rights.writable : rights.readable).contains(key: try transaction.longKeys.key(at: place))
        }
    }

    /// - Throws: ``RaftKeyValueModel/AccessDenied``.
    func check(_ id: UInt64, _ rights: KeyRights, writes: Bool) throws {
        guard try !allows(id, rights, writes: writes) else { return }
        throw AccessDenied(
            rights.user, "\(writes ? "use" : "see") lease \(id), which is another user's or has other keys")
    }

    /// Seeks each range, because every put with a lease asks this, and a lease may have a million keys.
    private func hasShortKey(_ id: UInt64, in ranges: [KeyRange]) throws -> Bool {
        try transaction.table(transaction.databases.leaseKeys).withCursor { cursor in
            try ranges.contains { range in
                let from = Array(range.from.prefix(LongKeys.prefixBytes))
                return try cursor.table.withList(of: id, around: from) {
                    var (lease, found) = (MDB_val(), MDB_val())
                    var code = from.withUnsafeBytes { bound in
                        found = MDB_val(bound)
                        return Self.withKey(id) { key in
                            let code = mdb_cursor_get(cursor.handle, &key, &found, MDB_GET_BOTH_RANGE)
                            // The result may point to the bound itself.
                            return code == 0 ? mdb_cursor_get(cursor.handle, &lease, &found, MDB_GET_CURRENT) : code
                        }
                    }
                    if code == 0, Bytes(found).lexicographicallyPrecedes(range.from) {
                        code = mdb_cursor_get(cursor.handle, &lease, &found, MDB_NEXT_DUP)
                    }
                    guard code != MDB_NOTFOUND else { return false }
                    try cursor.table.check(code, "read a lease's keys")
                    return range.contains(Bytes(found))
                }
            }
        }
    }

    /// Returns `id` for a new lease, or another one if a client has chosen that for a lease of its own. All members
    /// return the same.
    func free(_ id: UInt64) throws -> UInt64 {
        var id = id
        while try time(id) != nil { id = max(1, StateSum.mixed(id) & UInt64(Int64.max)) }
        return id
    }

    /// The same for an id that a node has drawn. The result is at most ``StoreCommand/maximumLeaseID`` if `id` is.
    func free(drawn id: UInt64) throws -> UInt64 {
        var id = id
        while try time(id) != nil { id = id % StoreCommand.maximumLeaseID + 1 }
        return id
    }

    func keyCount(_ id: UInt64) throws -> Int {
        let count = try transaction.table(transaction.databases.leaseKeyCounts).get(id.bigEndianBytes)
        return Int(bigEndian: count?.loadUnaligned(as: Int.self) ?? 0)
    }

    /// Returns the keys of a lease, sorted.
    func keys(_ id: UInt64) throws -> [[UInt8]] {
        var keys = try keys(id, in: transaction.databases.leaseKeys)
        let long = try self.keys(id, in: transaction.databases.longLeaseKeys).map(transaction.longKeys.key)
        if !long.isEmpty { keys = (keys + long).sorted { $0.lexicographicallyPrecedes($1) } }
        // The rows of these lists have no checksums, because a key fills all that LMDB allows there.
        let values = ValueReader(transaction: transaction)
        guard try keys.count == keyCount(id), try keys.allSatisfy({ try values.get($0) { $0.lease } == id }) else {
            throw transaction.source.alarm.raise("the keys of lease \(id) are not those that have it")
        }
        return keys
    }

    private func keys(_ id: UInt64, in database: MDB_dbi) throws -> [[UInt8]] {
        try transaction.table(database).withCursor { cursor in
            try cursor.table.withList(of: id, around: nil) {
                var keys: [[UInt8]] = []
                var (key, data) = (MDB_val(), MDB_val())
                var code = Self.withKey(id) { mdb_cursor_get(cursor.handle, &$0, &data, MDB_SET) }
                while code != MDB_NOTFOUND {
                    try cursor.table.check(code, "read a lease's keys")
                    try budget?.charge(2 * ReadBudget.visitBytes + data.mv_size)
                    keys.append(Array(Bytes(data)))
                    code = mdb_cursor_get(cursor.handle, &key, &data, MDB_NEXT_DUP)
                }
                return keys
            }
        }
    }

    /// Calls `body` with each lease from an id on, in order, until it returns false.
    func scan(from first: UInt64 = 0, _ body: (Lease) throws -> Bool) throws {
        try table.scan(from: first.bigEndianBytes) { key, value in
            try budget?.charge(ReadBudget.visitBytes)
            return try body(Lease(UInt64(bigEndian: key.loadUnaligned(as: UInt64.self)), value))
        }
    }

}
