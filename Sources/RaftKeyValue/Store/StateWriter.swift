internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// Writes the state in one transaction.
final class StateWriter {
    let transaction: Transaction
    let head: StateHead
    let files: RecordFiles
    /// Collects what the transaction adds to the files.
    let changes: ChangeBuffer
    /// A cursor on the values, which ends with the transaction.
    private let cursor: Table.Cursor

    init(_ transaction: Transaction, _ head: StateHead, _ files: RecordFiles, _ changes: ChangeBuffer) throws {
        self.transaction = transaction
        self.head = head
        self.files = files
        self.changes = changes
        cursor = try transaction.table(transaction.databases.values).openCursor()
    }

    /// Reads the values, including the writes of this transaction.
    var reader: ValueReader { ValueReader(transaction: transaction) }

    /// Sets a key, and adds the change to the history. Does not attach the key to its lease.
    ///
    /// - Parameter makeHead: computes the new metadata from the previous one.
    /// - Returns: the previous metadata, nil if the key was absent, and the new metadata.
    @discardableResult
    func put(
        _ key: Bytes, _ value: Bytes, at position: ChangePosition, _ makeHead: (_ before: KeyHead?) -> KeyHead
    ) throws -> (before: KeyHead?, now: KeyHead) {
        try withPlace(of: key) { name, place, cursor in
            let old = try cursor.find(place).map(Location.init)
            let before = try old.map { try keepPrevious(key, $0, position) }
            let now = makeHead(before)
            let range = changes.append(position, key, set: StoredValue(head: now, value: value))
            let checksum = StoredValue(head: now, value: value).checksum
            try set(name, at: place, cursor, from: old, to: files.adopt(range, in: .changes, checksum: checksum))
            return (before, now)
        }
    }

    /// Sets a key with the given metadata, without a change in the history. Does not attach it to its lease.
    func put(_ entry: KeyValue) throws {
        let head = KeyHead(entry)
        let position = ChangePosition(revision: head.revision, ordinal: 0)
        let range = changes.moved.append(position) {
            KeyChange.encode(position, entry.key, (entry.value, head.created, head.version, head.lease), into: &$0)
        }
        let checksum = entry.value.withUnsafeBytes { StoredValue(head: head, value: $0).checksum }
        let location = try files.adopt(range, in: .moved, checksum: checksum)
        try withPlace(of: entry.key) { name, place, cursor in
            try set(name, at: place, cursor, from: cursor.find(place).map(Location.init), to: location)
        }
    }

    /// Makes a record the current state of its key again, after this transaction has replaced it. Nothing is copied.
    func revert(_ key: [UInt8], to location: Location) throws {
        try withPlace(of: key) { name, place, cursor in
            try set(name, at: place, cursor, from: cursor.find(place).map(Location.init), to: location)
        }
        try files.retain(location)
    }

    /// Grows by what a command adds to the history.
    var historyEnd: Int { head.historyBytes + changes.changes.bytes.count + changes.previous.bytes.count }

    /// Deletes an existing key.
    ///
    /// - Parameter position: that of the change in the history; nil for no change.
    func delete(_ key: [UInt8], at position: ChangePosition?) throws {
        try withPlace(of: key) { name, place, cursor in
            guard let old = try cursor.find(place).map(Location.init) else {
                throw transaction.source.alarm.raise("a key to delete is absent")
            }
            if let position {
                _ = try keepPrevious(name, old, position)
                changes.append(position, key, nil)
            }
            head.sum -= StateSum(key: name, at: old)
            head.ledger?.note(name, from: old, to: nil)
            try files.release(old)
            try cursor.delete()
            if LongKeys.isLong(key) { try transaction.longKeys.release(Array(place)) }
        }
    }

    /// Copies a record to a new file if it is the current state of its key.
    func move(_ key: Bytes, ifAt location: Location) throws {
        func move(_ place: Bytes, _ cursor: Table.Cursor) throws {
            guard let old = try cursor.find(place).map(Location.init), old.file == location.file,
                old.offset == location.offset
            else { return }
            _ = try transaction.source.value(at: old)
            let bytes = try transaction.source.bytes(at: old)
            let range = changes.moved.append(ChangePosition(revision: 0)) { $0 += bytes }
            try set(key, at: place, cursor, from: old, to: files.adopt(range, in: .moved, checksum: old.checksum))
        }
        guard key.count > LongKeys.prefixBytes else { return try move(key, cursor) }
        try transaction.longKeys.place(of: Array(key))?.withUnsafeBytes { place in
            try transaction.table(transaction.databases.longValues).withCursor { try move(place, $0) }
        }
    }

    /// Calls `body` with a key, its place in its database, and a cursor on that database.
    @inline(__always)
    private func withPlace<Result>(
        of key: Bytes, _ body: (_ name: Bytes, _ place: Bytes, Table.Cursor) throws -> Result
    ) throws -> Result {
        guard key.count > LongKeys.prefixBytes else { return try body(key, key, cursor) }
        return try transaction.longKeys.makePlace(for: Array(key)).withUnsafeBytes { place in
            try transaction.table(transaction.databases.longValues).withCursor { try body(key, place, $0) }
        }
    }

    private func withPlace(of key: [UInt8], _ body: (_ name: Bytes, _ place: Bytes, Table.Cursor) throws -> Void) throws
    {
        try key.withUnsafeBytes { try withPlace(of: $0, body) }
    }

    private func keepPrevious(_ key: Bytes, _ location: Location, _ position: ChangePosition) throws -> KeyHead {
        func keep(_ stored: StoredValue) -> KeyHead {
            changes.append(position, key, replaced: stored)
            return stored.head
        }
        guard let start = files.placeAmongChanges(of: location) else {
            return keep(try transaction.source.value(at: location))
        }
        // This batch has set the key before. Reading that from the file would cost a write.
        let buffered = changes.changes.bytes
        return try buffered.withUnsafeBytes { bytes in
            let record = Bytes(rebasing: bytes.dropFirst(start).prefix(Int(location.count)))
            return keep(try transaction.source.record(in: record, at: location).stored)
        }
    }

    /// - Parameter old: the location that the cursor has just found; nil for a new key.
    private func set(_ name: Bytes, at place: Bytes, _ cursor: Table.Cursor, from old: Location?, to new: Location)
        throws
    {
        if let old {
            head.sum -= StateSum(key: name, at: old)
            try files.release(old)
        }
        head.sum += StateSum(key: name, at: new)
        head.ledger?.note(name, from: old, to: new)
        try new.withBytes { try cursor.put(place, $0, isCurrent: old != nil) }
    }

    func appendMoved() throws {
        if try files.append(.moved) != nil { changes.moved.removeAll() }
    }

    /// Writes session records. A record without a value is removed.
    func keep(_ records: [SessionRecord]) throws {
        let table = transaction.table(transaction.databases.sessions)
        for record in records {
            if let value = record.value { try table.put(record.key, value) } else { try table.delete(record.key) }
        }
    }

    func set(_ rules: AccessRules) throws {
        head.policy = AccessPolicy(rules)
        head.ledger = try UserLedger(transaction, head, earlier: head.ledger)
        try transaction.table(transaction.databases.meta).put(StateHead.rulesKey, head.policy.bytes)
    }

    /// Records the quota of a member, or takes it back.
    func set(_ quota: MemberQuota) throws {
        let table = transaction.table(transaction.databases.quotas)
        if let old = try transaction.quotas().first(where: { $0.member == quota.member }) { head.sum -= StateSum(old) }
        if quota.byteCount == 0 {
            try table.delete(quota.member.bigEndianBytes)
        } else {
            try table.put(
                quota.member.bigEndianBytes, quota.byteCount.bigEndianBytes + quota.historyBytes.bigEndianBytes)
            head.sum += StateSum(quota)
        }
        let quotas = try transaction.quotas()
        head.quota = quotas.map { Int(clamping: $0.byteCount) }.min()
        head.historyLimit = quotas.map { Int(clamping: $0.historyBytes) }.filter { $0 > 0 }.min() ?? 0
        if head.historyLimit == 0 { head.window = HistoryWindow() }
    }
}

extension Transaction {
    /// The recorded quotas, sorted by member.
    func quotas() throws -> [MemberQuota] {
        var quotas: [MemberQuota] = []
        try table(databases.quotas).scan { key, value in
            quotas.append(
                MemberQuota(
                    member: UInt64(bigEndian: key.loadUnaligned(as: UInt64.self)),
                    byteCount: UInt64(bigEndian: value.loadUnaligned(as: UInt64.self)),
                    historyBytes: value.count < 16 ? 0 : value.number(at: 8, as: UInt64.self).byteSwapped))
            return true
        }
        return quotas
    }

    /// All records of the sessions, sorted by key.
    func sessionRecords() throws -> [SessionRecord] {
        var records: [SessionRecord] = []
        try table(databases.sessions).scan { key, value in
            records.append(SessionRecord(key: Array(key), value: Array(value)))
            return true
        }
        return records
    }
}
