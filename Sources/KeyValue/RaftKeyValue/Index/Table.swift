internal import CChecksum
internal import CLMDB
internal import Raft
internal import RaftPlatform

typealias Bytes = UnsafeRawBufferPointer

/// One database of the index in one transaction.
///
/// LMDB has no checksums. So the ``PageGuard`` verifies each page before LMDB reads it. Pages of a write get their seals only
/// at its commit; therefore each value also ends with a CRC-32C of the key and the value, and a key counts as absent only if
/// its two neighbours are intact.
struct Table {
    typealias Row = (key: Bytes, value: Bytes)

    let transaction: OpaquePointer
    let database: MDB_dbi
    /// The source of the transaction keeps it.
    unowned(unsafe) let pages: PageGuard

    var alarm: DamageAlarm { pages.alarm }

    /// Thrown inside a write when the map is full. The write is then repeated with a larger map.
    struct MapFull: Error {}

    private static let checksumBytes = 4

    func get(_ key: Bytes) throws -> Bytes? {
        var (name, data) = (MDB_val(key), MDB_val())
        try verifyPath(to: key, .key)
        let code = pages.following { mdb_get(transaction, database, &name, &data) }
        if code == MDB_NOTFOUND { return try withCursor { try $0.find(key) } }
        try check(code, "read a key")
        return try verified(key, data)
    }

    func get(_ key: [UInt8]) throws -> Bytes? { try key.withUnsafeBytes { try get($0) } }

    /// - Parameter isLast: whether the key is after all others, which saves the search.
    func put(_ key: Bytes, _ value: Bytes, isLast: Bool = false) throws {
        var (name, data) = (MDB_val(key), MDB_val(mv_size: value.count + Self.checksumBytes, mv_data: nil))
        let flags = UInt32(MDB_RESERVE | (isLast ? MDB_APPEND : 0))
        try verifyPath(to: key, isLast ? .last : .key)
        try check(pages.following { mdb_put(transaction, database, &name, &data, flags) }, "write a key")
        Self.fill(data, key, value)
    }

    func put(_ key: [UInt8], _ value: [UInt8], isLast: Bool = false) throws {
        try key.withUnsafeBytes { key in try value.withUnsafeBytes { try put(key, $0, isLast: isLast) } }
    }

    /// Writes a row whose value is a few numbers, without an allocation.
    @inline(__always)
    func put(_ key: Bytes, isLast: Bool = false, _ encode: (inout Numbers) -> Void) throws {
        try withUnsafeTemporaryAllocation(byteCount: 128, alignment: 8) { room in
            var numbers = Numbers(room: room)
            encode(&numbers)
            try put(key, Bytes(rebasing: room.prefix(numbers.byteCount)), isLast: isLast)
        }
    }

    struct Numbers {
        fileprivate let room: UnsafeMutableRawBufferPointer
        fileprivate var byteCount = 0

        /// Appends a number, little-endian.
        @inline(__always)
        mutating func put<Number: FixedWidthInteger & BitwiseCopyable>(_ number: Number) {
            room.storeBytes(of: number.littleEndian, toByteOffset: byteCount, as: Number.self)
            byteCount += MemoryLayout<Number>.size
        }
    }

    /// - Returns: whether the key existed.
    @discardableResult
    func delete(_ key: [UInt8]) throws -> Bool {
        try withCursor { cursor in
            guard try key.withUnsafeBytes({ try cursor.find($0) }) != nil else { return false }
            try cursor.delete()
            return true
        }
    }

    func statistics() throws -> MDB_stat {
        var statistics = MDB_stat()
        try pages.require { raft_pages_open_table($0, database) }
        try check(mdb_stat(transaction, database, &statistics), "measure the index")
        return statistics
    }

    /// Counts the rows of a range from the paths to its two ends. Not within a write, whose pages have no counts yet.
    func count(from: [UInt8], upTo: [UInt8]?) throws -> Int {
        func rank(_ key: [UInt8]?) throws -> Int {
            var rank: UInt64 = 0
            if key != [] { try pages.require { raft_pages_rank($0, database, key, key?.count ?? 0, &rank) } }
            return Int(clamping: rank)
        }
        return max(0, try rank(upTo) - rank(from))
    }

    /// Calls `body` with each row from a key on, in order, until it returns false.
    func scan(from first: [UInt8] = [], _ body: (Row) throws -> Bool) throws {
        try withCursor { cursor in
            var next = try cursor.seek(first)
            while let row = next, try body(row) { next = try cursor.move(MDB_NEXT) }
        }
    }

    func withCursor<Result>(_ body: (Cursor) throws -> Result) throws -> Result {
        let cursor = try openCursor()
        defer { cursor.close() }
        return try body(cursor)
    }

    func openCursor() throws -> Cursor {
        var handle: OpaquePointer?
        try pages.require { raft_pages_open_table($0, database) }
        try check(mdb_cursor_open(transaction, database, &handle), "open a cursor")
        return Cursor(table: self, handle: handle)
    }

    struct Cursor {
        let table: Table
        let handle: OpaquePointer?

        func close() { mdb_cursor_close(handle) }

        func move(_ operation: MDB_cursor_op, _ bound: Bytes = Bytes(start: nil, count: 0)) throws -> Row? {
            var (key, data) = (MDB_val(bound), MDB_val())
            if operation == MDB_NEXT || operation == MDB_PREV {
                try verifyAtRow {
                    raft_pages_check_step($0, table.database, $1.mv_data, $1.mv_size, operation == MDB_NEXT)
                }
            } else {
                try table.verifyPath(to: bound, operation == MDB_LAST ? .last : .bound)
            }
            let code = table.pages.following { mdb_cursor_get(handle, &key, &data, operation) }
            if code == MDB_NOTFOUND { return nil }
            try table.check(code, "read the index")
            return (Bytes(key), try table.verified(Bytes(key), data))
        }

        /// Runs a check with the current key. A cursor without one has lost its row to damage, or may go anywhere.
        @inline(__always)
        private func verifyAtRow(_ check: (UnsafeMutablePointer<raft_pages>, MDB_val) -> Bool) throws {
            var key = MDB_val()
            try table.pages.require {
                mdb_cursor_get(handle, &key, nil, MDB_GET_CURRENT) == 0 ? check($0, key) : raft_pages_check_all($0)
            }
        }

        /// Moves to a key, and returns its value. If it is absent, the cursor is somewhere else.
        func find(_ key: Bytes) throws -> Bytes? {
            let next = try move(MDB_SET_RANGE, key)
            if let next, next.key.compare(key) == 0 { return next.value }
            _ = try moveBefore(key, from: next)
            return nil
        }

        /// Moves to the first key that is not before `bound`.
        func seek(_ bound: [UInt8]) throws -> Row? {
            // LMDB does not accept an empty key, not even as a bound.
            guard !bound.isEmpty else { return try move(MDB_FIRST) }
            return try bound.withUnsafeBytes { bound in
                let next = try move(MDB_SET_RANGE, bound)
                if let next, next.key.compare(bound) == 0 { return next }
                let before = try moveBefore(bound, from: next)
                return next == nil ? nil : try move(before == nil ? MDB_FIRST : MDB_NEXT)
            }
        }

        private func moveBefore(_ key: Bytes, from next: Row?) throws -> Row? {
            let before = try move(next == nil ? MDB_LAST : MDB_PREV)
            guard before.map({ $0.key.compare(key) < 0 }) ?? true, next.map({ $0.key.compare(key) > 0 }) ?? true else {
                throw table.alarm.raise("the keys of the index are out of order")
            }
            return before
        }

        /// Writes the key that ``find(_:)`` has just looked for, which has verified its path.
        ///
        /// - Parameter isCurrent: whether the cursor is at this key, and its value has the same size. That saves the search.
        func put(_ key: Bytes, _ value: Bytes, isCurrent: Bool) throws {
            try withUnsafeTemporaryAllocation(byteCount: value.count + Table.checksumBytes, alignment: 1) { room in
                var (name, data) = (MDB_val(key), MDB_val(Bytes(room)))
                Table.fill(data, key, value)
                try table.check(
                    table.pages.following { mdb_cursor_put(handle, &name, &data, UInt32(isCurrent ? MDB_CURRENT : 0)) },
                    "write a key")
            }
        }

        func delete() throws {
            try verifyAtRow { raft_pages_check_path($0, table.database, $1.mv_data, $1.mv_size, .neighbours) }
            try table.check(table.pages.following { mdb_cursor_del(handle, 0) }, "delete a key")
        }
    }

    // MARK: Checksums and errors

    @inline(__always)
    private func verifyPath(to key: Bytes, _ reach: raft_reach) throws {
        try pages.require { raft_pages_check_path($0, database, key.baseAddress, key.count, reach) }
    }

    /// Verifies the keys of a lease, and then runs `body`, which calls LMDB directly.
    ///
    /// - Parameter member: the key near which `body` stays; nil for all.
    func withList<Result>(of id: UInt64, around member: [UInt8]?, _ body: () throws -> Result) throws -> Result {
        var key = id.bigEndian
        try pages.require { raft_pages_check_list($0, database, &key, 8, member, member?.count ?? 0) }
        return try pages.following(body)
    }

    private static func fill(_ data: MDB_val, _ key: Bytes, _ value: Bytes) {
        if let start = value.baseAddress { data.mv_data.copyMemory(from: start, byteCount: value.count) }
        let checksum = value.checksum(after: key.checksum())
        data.mv_data.storeBytes(of: checksum.littleEndian, toByteOffset: value.count, as: UInt32.self)
    }

    private func verified(_ key: Bytes, _ data: MDB_val) throws -> Bytes {
        let value = Bytes(start: data.mv_data, count: max(0, data.mv_size - Self.checksumBytes))
        // A value stays in pages of its own even if it shrinks, and follows their header.
        if Int(bitPattern: data.mv_data) & 4095 == Int(pages.state.pointee.format.header_bytes) {
            try pages.require { raft_pages_check_value($0, data.mv_data, data.mv_size) }
        }
        guard data.mv_size >= Self.checksumBytes,
            pages.following({ Bytes(data).number(at: value.count) == value.checksum(after: key.checksum()) })
        else { throw alarm.raise("an entry of the index has a wrong checksum") }
        return value
    }

    func check(_ code: Int32, _ action: StaticString) throws {
        if code != 0 { try Self.check(code, "\(action)", alarm) }
    }

    static func check(_ code: Int32, _ action: @autoclosure () -> String, _ alarm: DamageAlarm) throws {
        if code == 0 { return }
        if code == MDB_MAP_FULL { throw MapFull() }
        let reason = "cannot \(action()): \(String(cString: mdb_strerror(code)))"
        let damages = [
            MDB_INVALID, MDB_CORRUPTED, MDB_VERSION_MISMATCH, MDB_PAGE_NOTFOUND, MDB_INCOMPATIBLE, MDB_CURSOR_FULL,
            MDB_PAGE_FULL, LMDBLibrary.problem, LMDBLibrary.encryptionMismatch, EIO,
        ]
        if damages.contains(code) { throw alarm.raise(reason) }
        let isFull = code == ENOSPC || code == EDQUOT || code == LMDBLibrary.shortWrite
        throw RaftError(isFull ? .outOfSpace : .storage, "key-value state: \(reason)")
    }
}

extension MDB_val {
    /// Refers to the bytes without a copy. LMDB never writes through the pointer of a key, or of a value that it
    /// copies.
    init(_ bytes: Bytes) {
        self.init(mv_size: bytes.count, mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress))
    }
}

extension Bytes {
    init(_ value: MDB_val) { self.init(start: value.mv_data, count: value.mv_size) }

    /// Reads a little-endian number.
    @inline(__always)
    func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as: Number.Type = Number.self) -> Number {
        Number(littleEndian: loadUnaligned(fromByteOffset: offset, as: Number.self))
    }

    /// Lets the processor load the first bytes all at once, instead of one line after another as they are parsed.
    func prefetch() { raft_prefetch(baseAddress, Swift.min(count, 512)) }

    func checksum(after earlier: UInt32 = 0) -> UInt32 { raft_crc32c(earlier, baseAddress, count) }

    /// Returns a negative number, zero or a positive one, in the order of LMDB's keys.
    func compare(_ other: Bytes) -> Int {
        let common = Swift.min(count, other.count)
        let order = common == 0 ? 0 : Int(memcmp(baseAddress!, other.baseAddress!, common))
        return order != 0 ? order : count - other.count
    }
}

extension FixedWidthInteger {
    /// The number as a key, so that LMDB sorts by it.
    var bigEndianBytes: [UInt8] { withUnsafeBytes(of: bigEndian) { Array($0) } }
}
