internal import CLMDB

/// Walks over all keys with the locations of their records, in order.
///
/// Long keys form a tree (see ``LongKeys``). Each level has rows, which are keys, and links to the next level. All keys
/// below a link follow directly after the row that is equal to the link, or after the place where it would be: every other
/// row of that level differs from the link, and so is before or after all of them.
final class KeyCursor {
    private final class Level {
        let rows: Table.Cursor
        /// Nil if there are no long keys.
        let links: Table.Cursor?
        /// What the rows and links of this level begin with; empty at the top.
        var number: [UInt8] = []
        /// The size of the part of a key that the levels above hold.
        var start = 0
        var row: Table.Row?
        var link: Table.Row?

        init(rows: Table, links: Table?) throws {
            self.rows = try rows.openCursor()
            self.links = try links?.openCursor()
        }

        deinit {
            rows.close()
            links?.close()
        }

        func own(_ row: Table.Row?) -> Table.Row? {
            number.isEmpty || row?.key.starts(with: number) == true ? row : nil
        }
    }

    private let transaction: Transaction
    private let top: Level
    /// The levels below the top. Those from `depth` on are not in use.
    private var lower: [Level] = []
    private var depth = 0
    /// Memory for a whole long key.
    private var room: UnsafeMutableRawBufferPointer?

    /// The current key, which is valid until the cursor moves; nil at the end.
    private(set) var current: (key: Bytes, location: Location)?

    private var level: Level { depth == 0 ? top : lower[depth - 1] }

    /// Creates a cursor at the first key that is not before `from`. It must be released before the transaction changes
    /// a key.
    init(_ transaction: Transaction, from: [UInt8] = []) throws {
        self.transaction = transaction
        let prefixes = transaction.table(transaction.databases.longPrefixes)
        top = try Level(
            rows: transaction.table(transaction.databases.values),
            links: try prefixes.statistics().ms_entries > 0 ? prefixes : nil)
        try seek(from[...])
        try choose()
    }

    deinit { room?.deallocate() }

    /// Moves to the next key.
    func next() throws {
        let level = level
        level.row = level.own(try level.rows.move(MDB_NEXT))
        try choose()
    }

    /// - Parameter from: the lower bound without the part that the levels above hold.
    private func seek(_ from: ArraySlice<UInt8>) throws {
        let level = level
        let part = from.prefix(LongKeys.prefixBytes - level.number.count)
        let bound = level.number + part
        level.row = level.own(try level.rows.seek(bound))
        level.link = level.own(try level.links?.seek(bound))
        guard from.count > part.count else { return }
        // A key that is equal to the first bytes of the bound is before it.
        if level.row?.key.elementsEqual(bound) == true { level.row = level.own(try level.rows.move(MDB_NEXT)) }
        if let link = level.link, link.key.elementsEqual(bound) { try follow(link, from: from.dropFirst(part.count)) }
    }

    /// Makes the smallest key that is left the current one.
    private func choose() throws {
        while true {
            let level = level
            if let link = level.link, level.row.map({ link.key.compare($0.key) < 0 }) ?? true {
                try follow(link, from: [])
            } else if depth == 0 {
                current = try level.row.map { ($0.key, try transaction.location(of: $0)) }
                return
            } else if let row = level.row {
                current = (try key(endingWith: row.key, of: level), Location(row.value))
                return
            } else {
                depth -= 1
            }
        }
    }

    /// Goes one level down.
    private func follow(_ link: Table.Row, from: ArraySlice<UInt8>) throws {
        let above = level
        let (number, start) = (Array(link.value), try key(endingWith: link.key, of: above).count)
        above.link = above.own(try above.links?.move(MDB_NEXT))
        if depth == lower.count {
            let databases = transaction.databases
            lower.append(
                try Level(rows: transaction.table(databases.longValues), links: transaction.table(databases.longLinks)))
        }
        depth += 1
        (level.number, level.start) = (number, start)
        try seek(from)
    }

    /// Writes a level's part of a key behind those of the levels above, and returns all of them.
    private func key(endingWith name: Bytes, of level: Level) throws -> Bytes {
        let room = room ?? .allocate(byteCount: KeyValueLimits.maximumLongKeyBytes, alignment: 1)
        self.room = room
        let part = Bytes(rebasing: name.dropFirst(level.number.count))
        guard level.start + part.count <= room.count else {
            throw transaction.source.alarm.raise("a key has \(level.start + part.count) bytes")
        }
        UnsafeMutableRawBufferPointer(rebasing: room.dropFirst(level.start)).copyMemory(from: part)
        return Bytes(rebasing: room.prefix(level.start + part.count))
    }
}
