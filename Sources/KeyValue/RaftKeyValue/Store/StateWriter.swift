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
    private let journal: LocationJournal
    /// The size that the journal should have, and its size before this transaction.
    private let journalTargetBytes: Int
    private let journalStartBytes: Int

    /// The result of looking for a key in order to change it.
    private struct Found {
        let key: Bytes
        /// The key of its row.
        let place: Bytes
        /// It has looked for the row, unless the slot has a location.
        let cursor: Table.Cursor
        /// Nil if the key is absent.
        let location: Location?
        /// Set if a new location goes into the journal.
        let slot: RecentLocations.Slot?
    }

    init(
        _ transaction: Transaction, _ head: StateHead, _ files: RecordFiles, _ changes: ChangeBuffer,
        _ journal: LocationJournal
    ) throws {
        self.transaction = transaction
        self.head = head
        self.files = files
        self.changes = changes
        self.journal = journal
        journalTargetBytes = try journal.targetBytes(transaction)
        journalStartBytes = journal.byteCount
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
        try find(key) { found in
            let before = try found.location.map { try keepPrevious(key, $0, position) }
            let now = makeHead(before)
            let range = changes.append(position, key, set: StoredValue(head: now, value: value))
            let checksum = StoredValue(head: now, value: value).checksum
            try set(found, to: files.adopt(range, in: .changes, checksum: checksum))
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
        try find(entry.key) { try set($0, to: location) }
    }

    /// Makes a record the current state of its key again, after this transaction has replaced it. Nothing is copied.
    func revert(_ key: [UInt8], to location: Location) throws {
        try find(key) { try set($0, to: location) }
        try files.retain(location)
    }

    /// Grows by what a command adds to the history.
    var historyEnd: Int { head.historyBytes + changes.changes.bytes.count + changes.previous.bytes.count }

    /// Deletes an existing key.
    ///
    /// - Parameter position: that of the change in the history; nil for no change.
    func delete(_ key: [UInt8], at position: ChangePosition?) throws {
        try find(key) { found in
            guard let old = found.location else { throw transaction.source.alarm.raise("a key to delete is absent") }
            if let slot = found.slot, slot.location != nil {
                // This also brings the cursor to the row.
                try journal.writeBack(KeyLocation(key: found.key, location: old), at: slot, into: cursor, transaction)
            }
            if let position {
                _ = try keepPrevious(found.key, old, position)
                changes.append(position, key, nil)
            }
            head.sum -= StateSum(key: found.key, at: old)
            head.ledger?.note(found.key, from: old, to: nil)
            try files.release(old)
            try found.cursor.delete()
            if LongKeys.isLong(key) { try transaction.longKeys.release(Array(found.place)) }
        }
    }

    /// Copies a record to a new file if it is the current state of its key.
    func move(_ key: Bytes, ifAt location: Location) throws {
        func move(_ found: Found) throws {
            guard let old = found.location, old.file == location.file, old.offset == location.offset else { return }
            _ = try transaction.source.value(at: old)
            let bytes = try transaction.source.bytes(at: old)
            let range = changes.moved.append(ChangePosition(revision: 0)) { $0 += bytes }
            try set(found, to: files.adopt(range, in: .moved, checksum: old.checksum))
        }
        guard key.count > LongKeys.prefixBytes else { return try move(find(shortKey: key)) }
        if let place = try transaction.longKeys.place(of: Array(key)) { try find(longKey: key, at: place, move) }
    }

    /// Looks for a key that `body` will write.
    @inline(__always)
    private func find<Result>(_ key: Bytes, _ body: (Found) throws -> Result) throws -> Result {
        guard key.count > LongKeys.prefixBytes else { return try body(find(shortKey: key)) }
        return try find(longKey: key, at: transaction.longKeys.makePlace(for: Array(key)), body)
    }

    private func find(_ key: [UInt8], _ body: (Found) throws -> Void) throws {
        try key.withUnsafeBytes { try find($0, body) }
    }

    private func find(shortKey key: Bytes) throws -> Found {
        let takesKeys = journalTargetBytes > 0
        let slot = takesKeys || !transaction.source.recent.isEmpty ? try transaction.source.recent.slot(of: key) : nil
        if let recent = slot?.location {
            return Found(key: key, place: key, cursor: cursor, location: recent, slot: slot)
        }
        let location = try cursor.find(key).map(Location.init)
        let isTaken = takesKeys && location != nil && slot?.hasRoom == true
        return Found(key: key, place: key, cursor: cursor, location: location, slot: isTaken ? slot : nil)
    }

    private func find<Result>(longKey key: Bytes, at place: [UInt8], _ body: (Found) throws -> Result) throws -> Result
    {
        try place.withUnsafeBytes { place in
            try transaction.table(transaction.databases.longValues).withCursor { cursor in
                let location = try cursor.find(place).map(Location.init)
                return try body(Found(key: key, place: place, cursor: cursor, location: location, slot: nil))
            }
        }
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

    private func set(_ found: Found, to new: Location) throws {
        let old = found.location
        if let old {
            head.sum -= StateSum(key: found.key, at: old)
            try files.release(old)
        }
        head.sum += StateSum(key: found.key, at: new)
        head.ledger?.note(found.key, from: old, to: new)
        if let slot = found.slot {
            try journal.set(found.key, at: slot, to: new, transaction)
        } else {
            try new.withBytes { try found.cursor.put(found.place, $0, isCurrent: old != nil) }
        }
    }

    func expireJournal(bytes: Int) throws {
        try journal.expire(bytes: bytes, into: cursor, files, transaction)
        try journal.flush(transaction)
    }

    /// Writes the rest of the journal, and brings it nearer to its target. Call it after the last change of a key.
    func finishJournal() throws {
        try journal.flush(transaction)
        // The target may fall suddenly, and commands must not wait for the whole journal. Each added entry may later
        // cause a removal, so less than twice the addition would not be enough.
        let stepBytes = 3 * max(0, journal.byteCount - journalStartBytes) + 1024
        try expireJournal(bytes: min(journal.byteCount - journalTargetBytes, stepBytes))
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
