internal import CLMDB

/// The state at one moment: a transaction of the index, and the files that its locations refer to.
struct Transaction {
    let handle: OpaquePointer
    let source: Source

    /// What several transactions share. One object, because readers copy transactions often.
    final class Source {
        typealias Outlines = (puts: HistoryOutline, replacements: HistoryOutline)

        let databases: Databases
        let pages: PageGuard
        let alarm: DamageAlarm
        var outlines: Outlines
        // Exclusivity is unchecked: a source belongs to one thread at a time.
        @exclusivity(unchecked) var mappings: FileTable<FileMapping>
        var recent: RecentLocations
        /// Set during a write, whose newest records may not be in their files yet.
        unowned(unsafe) var writing: RecordFiles?

        init(_ databases: Databases, _ pages: PageGuard, like other: Source? = nil) {
            self.databases = databases
            self.pages = pages
            mappings = other?.mappings ?? FileTable()
            recent = other?.recent ?? RecentLocations(shardCount: 1, pages.alarm)
            outlines = other?.outlines ?? (HistoryOutline(.puts), HistoryOutline(.replacements))
            alarm = pages.alarm
        }

        /// A source for another thread. It keeps the current files readable, even after they are deleted.
        func copy() -> Source { Source(databases, pages.copy(), like: self) }

        /// Returns the bytes at a location, without verifying them. They stay valid until the next write begins.
        func bytes(at location: Location) throws -> Bytes {
            try writing?.makeReadable(location)
            guard let bytes = mappings[location.file]?.bytes(Int(location.offset), count: Int(location.count)) else {
                throw alarm.raise("\(location) does not exist")
            }
            return bytes
        }

        /// Returns the verified state of a key.
        func value(at location: Location) throws -> StoredValue { try record(at: location).stored }

        /// The same with the key as the record has it, which the checksum does not cover.
        func record(at location: Location) throws -> (key: Bytes, stored: StoredValue) {
            let bytes = try bytes(at: location)
            bytes.prefetch()
            return try record(in: bytes, at: location)
        }

        /// The same for a record whose bytes the caller has found.
        func record(in bytes: Bytes, at location: Location) throws -> (key: Bytes, stored: StoredValue) {
            guard let record = ChangeRecord(bytes), let stored = record.stored,
                stored.checksum == location.checksum
            else { throw alarm.raise("the value at \(location) has a wrong checksum") }
            return (record.key, stored)
        }

        /// Returns a verified row of the history.
        func row(at location: Location) throws -> Bytes {
            let row = try bytes(at: location)
            guard row.checksum() == location.checksum else {
                throw alarm.raise("the history at \(location) has a wrong checksum")
            }
            return row
        }
    }

    var databases: Databases { source.databases }

    func table(_ database: MDB_dbi) -> Table { Table(transaction: handle, database: database, pages: source.pages) }

    /// The current location of the key in a row of ``Databases/values``.
    func location(of row: Table.Row) throws -> Location {
        try source.recent.location(of: row.key) ?? Location(row.value)
    }

    var changes: PositionRows { PositionRows(transaction: self, database: databases.history) }
    var previous: PositionRows { PositionRows(transaction: self, database: databases.previous) }
    var longKeys: LongKeys { LongKeys(transaction: self) }
}
