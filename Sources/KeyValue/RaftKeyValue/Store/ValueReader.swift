internal import RaftKeyValueModel

/// The metadata of a key.
struct KeyHead {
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

    func entry(_ key: [UInt8], _ value: [UInt8]) -> KeyValue {
        KeyValue(
            key: key, value: value, revision: revision, created: created, version: version,
            lease: lease == 0 ? nil : lease)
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

    /// The CRC-32C of the four numbers of the metadata, little-endian, and the value. Digests depend on it.
    var checksum: UInt32 {
        let numbers = (revision.littleEndian, created.littleEndian, version.littleEndian, lease.littleEndian)
        return value.checksum(after: withUnsafeBytes(of: numbers) { $0.checksum() })
    }

    func entry(_ key: [UInt8]) -> KeyValue { head.entry(key, Array(value)) }
}

/// Reads the values in one transaction.
struct ValueReader {
    let transaction: Transaction
    var budget: ReadBudget?

    /// Nil if the key is absent.
    func location(of key: [UInt8]) throws -> Location? {
        if let recent = try key.withUnsafeBytes({ try transaction.source.recent.location(of: $0) }) { return recent }
        let found =
            LongKeys.isLong(key)
            ? try transaction.longKeys.place(of: key).flatMap(transaction.table(transaction.databases.longValues).get)
            : try transaction.table(transaction.databases.values).get(key)
        return found.map(Location.init)
    }

    /// Calls `body` with the stored data of a key. Returns nil if the key is absent.
    func get<Result>(_ key: [UInt8], _ body: (StoredValue) throws -> Result) throws -> Result? {
        guard let location = try location(of: key) else { return nil }
        return try body(try transaction.source.value(at: location))
    }

    /// Calls `body` with each key of a range, in order, until it returns false. `body` must not write to the state.
    ///
    /// - Parameter countsRest: whether to count the keys that `body` has not taken, which does not read their values.
    /// - Returns: the number of these keys, with the one for which `body` has returned false; 0 if they are not counted.
    @discardableResult
    func forEach(
        in range: KeyRange, countsRest: Bool = false, _ body: (_ key: Bytes, _ stored: StoredValue) throws -> Bool
    ) throws -> Int {
        try budget?.charge(ReadBudget.visitBytes)
        let cursor = try KeyCursor(transaction, from: range.from)
        defer { withExtendedLifetime(cursor) {} }
        return try (range.upTo ?? []).withUnsafeBytes { upTo in
            while let (key, location) = cursor.current, range.upTo == nil || key.compare(upTo) < 0 {
                try budget?.charge(ReadBudget.visitBytes + Int(location.count))
                guard try body(key, transaction.source.value(at: location)) else {
                    return countsRest ? try count(in: KeyRange(from: Array(key), upTo: range.upTo)) : 0
                }
                try cursor.next()
            }
            return 0
        }
    }

    /// Counts the keys of a range without reading values. Visits the keys only within a write, or if some are long.
    func count(in range: KeyRange) throws -> Int {
        let (values, prefixes) = (transaction.databases.values, transaction.databases.longPrefixes)
        if transaction.source.writing == nil,
            try transaction.table(prefixes).count(
                from: Array(range.from.prefix(LongKeys.prefixBytes)), upTo: range.upTo) == 0
        {
            return try transaction.table(values).count(from: range.from, upTo: range.upTo)
        }
        let cursor = try KeyCursor(transaction, from: range.from)
        defer { withExtendedLifetime(cursor) {} }
        return try (range.upTo ?? []).withUnsafeBytes { upTo in
            var count = 0
            while let key = cursor.current?.key, range.upTo == nil || key.compare(upTo) < 0 {
                try budget?.charge(ReadBudget.visitBytes)
                count += 1
                try cursor.next()
            }
            return count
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
