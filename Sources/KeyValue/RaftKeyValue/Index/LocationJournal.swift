internal import CLMDB

/// Lets a put replace a key without changing the key's page of the index, which would have to be copied and sealed.
///
/// The new location goes into the ``RecentLocations``, and to the end of this journal, where a hundred puts share a page.
/// The journal is in the index, so it is committed and verified with the rest. When it is too long, its oldest entries
/// *expire*: one that is still current moves to its key's row. A busy key has been replaced again by then.
///
/// New keys, deletions and keys above 511 bytes change their pages directly. An idle node empties the journal slowly,
/// unless its disk is full. A stop leaves the journal as it is, because emptying it enlarges the index. With 100,000
/// short keys, a full journal takes about 8 MiB of memory, and adds up to half a second to a start.
///
/// Invariants:
/// - The recent locations are the result of replaying the journal. That restores them after a start or an aborted write.
/// - Each of their keys has a row in ``Databases/values``. So the rows alone decide which keys exist, and in which order.
final class LocationJournal {
    /// Enough for about 300,000 short keys.
    static let usualBytes = 16 << 20

    /// The rows are the last ones of ``Databases/meta``. Their keys are big-endian numbers, from this one on.
    private static let firstNumber: UInt64 = 0xFF << 56
    /// Three rows fill a page of 4 KiB.
    private static let rowBytes = 1320
    /// The location in an entry that removes its key from the recent locations. No record is empty.
    private static let removal = Location(file: 0, offset: 0, count: 0, checksum: 0)

    private let maximumBytes: Int
    private var nextNumber = firstNumber
    /// The entries of the next row. It is empty between transactions.
    private var pending: [UInt8] = []
    /// The size of the rows, with their overhead.
    private(set) var byteCount = 0

    /// Reads the journal, and gives its recent locations to the source of the transaction.
    init(replaying transaction: Transaction, maximumBytes: Int = usualBytes) throws {
        self.maximumBytes = maximumBytes
        var recent = RecentLocations(shardCount: max(1, maximumBytes >> 16), transaction.source.alarm)
        try transaction.table(transaction.databases.meta).scan(from: Self.firstNumber.bigEndianBytes) { key, row in
            for entry in KeyLocation.Reader(row) { Self.apply(entry, at: try recent.slot(of: entry.key), to: &recent) }
            nextNumber = UInt64(bigEndian: key.loadUnaligned(as: UInt64.self)) + 1
            byteCount += Self.storedBytes(ofRow: row.count)
            return true
        }
        transaction.source.recent = recent
    }

    private static func apply(_ entry: KeyLocation, at slot: RecentLocations.Slot, to recent: inout RecentLocations) {
        if entry.location == removal { recent.remove(at: slot) } else { recent.set(entry, at: slot) }
    }

    /// Adds the key, the checksum and LMDB's header.
    private static func storedBytes(ofRow byteCount: Int) -> Int { byteCount + 22 }

    /// The size that the journal should have: room for about four entries of each key.
    ///
    /// It is 0 if the index is larger than the journal can be. Most entries would then expire while they are current, which
    /// costs more than changing the row at once.
    func targetBytes(_ transaction: Transaction) throws -> Int {
        let leafCount = try transaction.table(transaction.databases.values).statistics().ms_leaf_pages
        guard leafCount <= max(1, maximumBytes / PageSeals.pageBytes) else { return 0 }
        return min(3 * leafCount * PageSeals.pageBytes, maximumBytes)
    }

    /// Changes the recent location of a key.
    ///
    /// - Parameter location: nil if the key's row is up to date again.
    func set(_ key: Bytes, at slot: RecentLocations.Slot, to location: Location?, _ transaction: Transaction) throws {
        let entry = KeyLocation(key: key, location: location ?? Self.removal)
        Self.apply(entry, at: slot, to: &transaction.source.recent)
        if pending.count + entry.byteCount > Self.rowBytes { try flush(transaction) }
        entry.withBytes { pending += $0 }
    }

    /// Writes the pending entries. Call it before the commit.
    func flush(_ transaction: Transaction) throws {
        guard !pending.isEmpty else { return }
        try transaction.table(transaction.databases.meta).put(nextNumber.bigEndianBytes, pending, isLast: true)
        nextNumber += 1
        byteCount += Self.storedBytes(ofRow: pending.count)
        pending.removeAll(keepingCapacity: true)
    }

    /// Lets the oldest rows expire, until they add up to `wantedBytes` or none is left.
    ///
    /// - Parameter values: a cursor on ``Databases/values``.
    func expire(bytes wantedBytes: Int, into values: Table.Cursor, _ files: RecordFiles, _ transaction: Transaction)
        throws
    {
        var leftBytes = wantedBytes
        while leftBytes > 0, let row = try takeOldestRow(transaction) {
            leftBytes -= Self.storedBytes(ofRow: row.count)
            try row.withUnsafeBytes { row in
                for entry in KeyLocation.Reader(row) where files.mayBeCurrent(entry.location) {
                    let slot = try transaction.source.recent.slot(of: entry.key)
                    if slot.location == entry.location { try writeBack(entry, at: slot, into: values, transaction) }
                }
            }
        }
    }

    private func takeOldestRow(_ transaction: Transaction) throws -> [UInt8]? {
        try transaction.table(transaction.databases.meta).withCursor { cursor in
            guard let oldest = try cursor.seek(Self.firstNumber.bigEndianBytes) else { return nil }
            let row = Array(oldest.value)
            try cursor.delete()
            byteCount -= Self.storedBytes(ofRow: row.count)
            return row
        }
    }

    /// Moves a recent location to the row of its key, and leaves the cursor there.
    func writeBack(
        _ entry: KeyLocation, at slot: RecentLocations.Slot, into values: Table.Cursor, _ transaction: Transaction
    ) throws {
        guard try values.find(entry.key) != nil else {
            throw transaction.source.alarm.raise("the index lacks a key that its journal has")
        }
        try entry.location.withBytes { try values.put(entry.key, $0, isCurrent: true) }
        // Even an entry that expires may not be the last of its key: a refused command restores an earlier location.
        try set(entry.key, at: slot, to: nil, transaction)
    }
}
