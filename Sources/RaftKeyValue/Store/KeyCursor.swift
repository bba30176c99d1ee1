internal import CLMDB
internal import Raft

/// Walks over all keys with their stored values, in order.
///
/// Keys of up to 511 bytes and long keys are in different databases (see ``LongKeys``). All long keys with one prefix
/// follow directly after the shorter key that is equal to the prefix, or after the place where it would be: every other
/// key of up to 511 bytes differs from the prefix, and so is before or after all of them.
final class KeyCursor {
    private let databases: Databases
    private let transaction: OpaquePointer
    private var cursors: [OpaquePointer?] = []
    private var short: OpaquePointer?
    /// The other cursors exist only if there are long keys.
    private var prefixes: OpaquePointer?
    private var long: OpaquePointer?

    private var shortKey: UnsafeRawBufferPointer?
    private var shortData = MDB_val()
    /// The next prefix of long keys, and its number.
    private var prefix: UnsafeRawBufferPointer?
    private var number = MDB_val()
    /// Whether the current key is a long one.
    private var isLong = false
    /// Memory for a whole long key.
    private var room: UnsafeMutableRawBufferPointer?

    /// The current key, which is valid until the cursor moves; nil at the end.
    private(set) var key: UnsafeRawBufferPointer?
    /// The stored data of the current key.
    private(set) var data = MDB_val()

    /// Creates a cursor at the first key that is not before `from`. It must be released before the transaction changes
    /// a key.
    init(_ transaction: OpaquePointer, _ databases: Databases, from: [UInt8] = []) throws {
        self.transaction = transaction
        self.databases = databases
        short = try open(databases.values)
        var statistics = MDB_stat()
        try Environment.check(mdb_stat(transaction, databases.longPrefixes, &statistics), "count the long keys")
        if statistics.ms_entries > 0 {
            prefixes = try open(databases.longPrefixes)
            long = try open(databases.longValues)
            room = .allocate(byteCount: KeyValueLimits.maximumLongKeyBytes, alignment: 1)
        }
        try seek(from)
    }

    deinit {
        for cursor in cursors { mdb_cursor_close(cursor) }
        room?.deallocate()
    }

    private func open(_ database: MDB_dbi) throws -> OpaquePointer? {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
        cursors.append(cursor)
        return cursor
    }

    /// Moves to the next key.
    func next() throws {
        if isLong {
            if try moveLong(to: nil) { return }
            try movePrefix(MDB_NEXT)
        } else {
            try moveShort(MDB_NEXT)
        }
        try choose()
    }

    private func seek(_ from: [UInt8]) throws {
        let first = Array(from.prefix(LongKeys.prefixBytes))
        // LMDB does not accept an empty key, not even as a bound.
        try moveShort(first.isEmpty ? MDB_FIRST : MDB_SET_RANGE, first)
        // The bound may be longer than any short key. Then a key that is equal to its first bytes is before it.
        if let shortKey, shortKey.lexicographicallyPrecedes(from) { try moveShort(MDB_NEXT) }
        guard prefixes != nil else { return take(shortKey, shortData) }
        try movePrefix(first.isEmpty ? MDB_FIRST : MDB_SET_RANGE, first)
        if from.count > first.count, let prefix, prefix.elementsEqual(first) {
            // The shorter keys that are left are after all long keys with this prefix.
            if try moveLong(to: from.dropFirst(first.count)) { return }
            try movePrefix(MDB_NEXT)
        }
        try choose()
    }

    /// Makes the smaller of the next short key and the next long key the current one.
    private func choose() throws {
        while let prefix {
            if let shortKey, !prefix.lexicographicallyPrecedes(shortKey) { break }
            if try moveLong(to: []) { return }
            try movePrefix(MDB_NEXT)
        }
        take(shortKey, shortData)
    }

    private func take(_ key: UnsafeRawBufferPointer?, _ data: MDB_val) {
        isLong = false
        self.key = key
        self.data = data
    }

    private func moveShort(_ operation: MDB_cursor_op, _ bound: [UInt8] = []) throws {
        (shortKey, shortData) = try Self.move(short, operation, bound[...])
    }

    private func movePrefix(_ operation: MDB_cursor_op, _ bound: [UInt8] = []) throws {
        (prefix, number) = try Self.move(prefixes, operation, bound[...])
    }

    /// Makes a long key with the current prefix the current key.
    ///
    /// - Parameter rest: the lower bound for the part after the prefix; nil for the key after the current one.
    /// - Returns: false if there is none.
    private func moveLong(to rest: ArraySlice<UInt8>?) throws -> Bool {
        guard let prefix, let room else { return false }
        let number = UnsafeRawBufferPointer(number)
        // No place is as long as the longest possible bound, so a longer one can be cut.
        let bound = rest.map { (Array(number) + $0).prefix(LongKeys.prefixBytes) }
        let (place, data) = try Self.move(long, bound == nil ? MDB_NEXT : MDB_SET_RANGE, bound ?? [])
        guard let place, place.starts(with: number) else { return false }
        let tail = UnsafeRawBufferPointer(rebasing: place.dropFirst(number.count))
        guard prefix.count + tail.count <= room.count else {
            throw RaftError(.corrupt, "key-value state: a key of \(prefix.count + tail.count) bytes")
        }
        room.copyMemory(from: prefix)
        UnsafeMutableRawBufferPointer(rebasing: room.dropFirst(prefix.count)).copyMemory(from: tail)
        isLong = true
        key = UnsafeRawBufferPointer(rebasing: room.prefix(prefix.count + tail.count))
        self.data = data
        return true
    }

    private static func move(
        _ cursor: OpaquePointer?, _ operation: MDB_cursor_op, _ bound: ArraySlice<UInt8>
    ) throws -> (key: UnsafeRawBufferPointer?, data: MDB_val) {
        try bound.withUnsafeBytes { bound in
            var key = MDB_val(bound)
            var data = MDB_val()
            let code = mdb_cursor_get(cursor, &key, &data, operation)
            if code == MDB_NOTFOUND { return (nil, MDB_val()) }
            try Environment.check(code, "read the keys")
            return (UnsafeRawBufferPointer(key), data)
        }
    }
}
