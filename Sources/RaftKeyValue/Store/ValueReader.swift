internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// The metadata stored in front of a value: four numbers of 8 bytes, little-endian.
struct KeyHead {
    static let size = 32

    let revision: UInt64
    let created: UInt64
    let version: UInt64
    /// The key's lease; 0 for none.
    let lease: UInt64

    init(revision: UInt64, created: UInt64, version: UInt64, lease: UInt64) {
        self.revision = revision
        self.created = created
        self.version = version
        self.lease = lease
    }

    init(_ entry: KeyValue) {
        self.init(
            revision: entry.revision, created: entry.created, version: entry.version, lease: entry.lease ?? 0)
    }

    init(_ bytes: UnsafeRawBufferPointer) {
        revision = UInt64(littleEndian: bytes.loadUnaligned(as: UInt64.self))
        created = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        version = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 16, as: UInt64.self))
        lease = UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: 24, as: UInt64.self))
    }

    func entry(_ key: [UInt8], _ value: [UInt8]) -> KeyValue {
        KeyValue(
            key: key, value: value, revision: revision, created: created, version: version,
            lease: lease == 0 ? nil : lease)
    }

    func write(to memory: UnsafeMutableRawPointer) {
        memory.storeBytes(of: revision.littleEndian, as: UInt64.self)
        memory.storeBytes(of: created.littleEndian, toByteOffset: 8, as: UInt64.self)
        memory.storeBytes(of: version.littleEndian, toByteOffset: 16, as: UInt64.self)
        memory.storeBytes(of: lease.littleEndian, toByteOffset: 24, as: UInt64.self)
    }
}

/// The stored data of a key: its metadata, followed by its value.
///
/// The bytes belong to the transaction that found them, and are valid only until its next write.
package struct StoredValue {
    let head: KeyHead
    package let value: UnsafeRawBufferPointer

    package var revision: UInt64 { head.revision }
    package var created: UInt64 { head.created }
    package var version: UInt64 { head.version }
    package var lease: UInt64 { head.lease }

    init(head: KeyHead, value: UnsafeRawBufferPointer) {
        self.head = head
        self.value = value
    }

    init(_ data: MDB_val) throws {
        guard data.mv_size >= KeyHead.size else {
            throw RaftError(.corrupt, "key-value state: a stored value of \(data.mv_size) bytes")
        }
        let all = UnsafeRawBufferPointer(data)
        head = KeyHead(all)
        value = UnsafeRawBufferPointer(rebasing: all.dropFirst(KeyHead.size))
    }

    func entry(_ key: [UInt8]) -> KeyValue { head.entry(key, Array(value)) }
}

/// Reads the values in one transaction.
struct ValueReader {
    let transaction: OpaquePointer
    let databases: Databases
    var budget: ReadBudget?

    /// Calls `body` with the stored data of a key. Returns nil if the key is absent.
    func get<Result>(_ key: [UInt8], _ body: (StoredValue) throws -> Result) throws -> Result? {
        guard LongKeys.isLong(key) else { return try get(key, in: databases.values, body) }
        return try LongKeys(transaction: transaction, databases: databases).place(of: key).flatMap {
            try get($0, in: databases.longValues, body)
        }
    }

    private func get<Result>(
        _ place: [UInt8], in database: MDB_dbi, _ body: (StoredValue) throws -> Result
    ) throws -> Result? {
        try place.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val()
            let code = mdb_get(transaction, database, &key, &data)
            if code == MDB_NOTFOUND { return nil }
            try Environment.check(code, "read a key")
            return try body(try StoredValue(data))
        }
    }

    /// Calls `body` with each key of a range, in order, until it returns false. `body` must not write to the state.
    func forEach(
        in range: KeyRange, _ body: (_ key: UnsafeRawBufferPointer, _ stored: StoredValue) throws -> Bool
    ) throws {
        try budget?.charge(ReadBudget.visitBytes)
        let cursor = try KeyCursor(transaction, databases, from: range.from)
        try withExtendedLifetime(cursor) {
            while let key = cursor.key {
                if let upTo = range.upTo, !key.lexicographicallyPrecedes(upTo) { return }
                try budget?.charge(ReadBudget.visitBytes + key.count + cursor.data.mv_size)
                guard try body(key, StoredValue(cursor.data)) else { return }
                try cursor.next()
            }
        }
    }

    /// Returns the first entries of a range.
    ///
    /// - Parameters:
    ///   - limit: the maximum number of entries. With 0, the result only says whether the range has any.
    ///   - maximumBytes: the maximum size of the returned keys and values, unless the first entry alone is larger.
    func page(_ range: KeyRange, limit: Int, maximumBytes: Int) throws -> KeyValuePage {
        var page = KeyValuePage(entries: [], hasMore: false)
        var byteCount = 0
        try forEach(in: range) { key, stored in
            byteCount += key.count + stored.value.count
            guard page.entries.count < limit, page.entries.isEmpty || byteCount <= maximumBytes else {
                page.hasMore = true
                return false
            }
            page.entries.append(stored.entry(Array(key)))
            return true
        }
        return page
    }
}
