internal import CLMDB

/// Walks over all keys with the locations of their records, in order.
///
/// Keys of up to 511 bytes and long keys are in different databases (see ``LongKeys``). All long keys with one prefix
/// follow directly after the shorter key that is equal to the prefix, or after the place where it would be: every other
/// key of up to 511 bytes differs from the prefix, and so is before or after all of them.
final class KeyCursor {
    // Exclusivity is unchecked: a cursor belongs to one read.
    private let short: Table.Cursor
    /// The other cursors exist only if there are long keys.
    private var prefixes: Table.Cursor?
    private var long: Table.Cursor?

    @exclusivity(unchecked) private var shortRow: Table.Row?
    /// The next prefix of long keys, and its number.
    @exclusivity(unchecked) private var prefix: Table.Row?
    /// Whether the current key is a long one.
    @exclusivity(unchecked) private var isLong = false
    /// Memory for a whole long key.
    private var room: UnsafeMutableRawBufferPointer?

    /// The current key, which is valid until the cursor moves; nil at the end.
    @exclusivity(unchecked) private(set) var current: (key: Bytes, location: Location)?

    /// Creates a cursor at the first key that is not before `from`. It must be released before the transaction changes
    /// a key.
    init(_ transaction: Transaction, from: [UInt8] = []) throws {
        let databases = transaction.databases
        short = try transaction.table(databases.values).openCursor()
        if try transaction.table(databases.longPrefixes).statistics().ms_entries > 0 {
            prefixes = try transaction.table(databases.longPrefixes).openCursor()
            long = try transaction.table(databases.longValues).openCursor()
            room = .allocate(byteCount: KeyValueLimits.maximumLongKeyBytes, alignment: 1)
        }
        try seek(from)
    }

    deinit {
        short.close()
        prefixes?.close()
        long?.close()
        room?.deallocate()
    }

    /// Moves to the next key.
    func next() throws {
        if isLong {
            if try moveLong(to: nil) { return }
            prefix = try prefixes?.move(MDB_NEXT)
        } else {
            shortRow = try short.move(MDB_NEXT)
        }
        try choose()
    }

    private func seek(_ from: [UInt8]) throws {
        let first = Array(from.prefix(LongKeys.prefixBytes))
        shortRow = try short.seek(first)
        // The bound may be longer than any short key. Then a key that is equal to its first bytes is before it.
        if let key = shortRow?.key, key.lexicographicallyPrecedes(from) { shortRow = try short.move(MDB_NEXT) }
        prefix = try prefixes?.seek(first)
        if from.count > first.count, prefix?.key.elementsEqual(first) == true {
            // The shorter keys that are left are after all long keys with this prefix.
            if try moveLong(to: from.dropFirst(first.count)) { return }
            prefix = try prefixes?.move(MDB_NEXT)
        }
        try choose()
    }

    /// Makes the smaller of the next short key and the next long key the current one.
    private func choose() throws {
        while let name = prefix?.key {
            if let key = shortRow?.key, name.compare(key) >= 0 { break }
            if try moveLong(to: []) { return }
            prefix = try prefixes?.move(MDB_NEXT)
        }
        isLong = false
        current = shortRow.map { ($0.key, Location($0.value)) }
    }

    /// Makes a long key with the current prefix the current key.
    ///
    /// - Parameter rest: the lower bound for the part after the prefix; nil for the key after the current one.
    /// - Returns: false if there is none.
    private func moveLong(to rest: ArraySlice<UInt8>?) throws -> Bool {
        guard let (name, number) = prefix, let room, let long else { return false }
        // No place is as long as the longest possible bound, so a longer one can be cut.
        let bound = rest.map { Array((Array(number) + $0).prefix(LongKeys.prefixBytes)) }
        guard let row = try bound.map(long.seek) ?? long.move(MDB_NEXT), row.key.starts(with: number) else {
            return false
        }
        let tail = Bytes(rebasing: row.key.dropFirst(number.count))
        guard name.count + tail.count <= room.count else {
            throw long.table.alarm.raise("a key has \(name.count + tail.count) bytes")
        }
        room.copyMemory(from: name)
        UnsafeMutableRawBufferPointer(rebasing: room.dropFirst(name.count)).copyMemory(from: tail)
        isLong = true
        current = (Bytes(rebasing: room.prefix(name.count + tail.count)), Location(row.value))
        return true
    }
}
