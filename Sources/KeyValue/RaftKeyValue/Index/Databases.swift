internal import CLMDB

/// The databases of the index. All but those with the keys of leases are a ``Table``.
struct Databases {
    /// The ``Location`` of each key's record; a key has at most 511 bytes. The ``RecentLocations`` take precedence.
    let values: MDB_dbi
    /// The ``StateHead``, and after it the ``LocationJournal``.
    let meta: MDB_dbi
    let sessions: MDB_dbi
    /// The rows with all changes since the last compaction, in order.
    let history: MDB_dbi
    /// The time of each lease.
    let leases: MDB_dbi
    /// The keys of each lease, except long ones.
    let leaseKeys: MDB_dbi
    /// The number of keys of each lease that has any.
    let leaseKeyCounts: MDB_dbi
    /// The rows with what the changes in the history have replaced, in order.
    let previous: MDB_dbi
    /// The index of the previous entries by key; see ``PreviousRuns``.
    let previousRuns: MDB_dbi
    /// The locations of longer keys; see ``LongKeys``.
    let longValues: MDB_dbi
    /// The ids of the prefixes of long keys.
    let longPrefixes: MDB_dbi
    /// The ids of the further parts of long keys.
    let longLinks: MDB_dbi
    /// The prefixes and further parts of long keys by id.
    let longNames: MDB_dbi
    /// The long keys of each lease.
    let longLeaseKeys: MDB_dbi
    /// What each of the ``RecordFiles`` holds.
    let files: MDB_dbi
    /// The quota of each member that has announced one.
    let quotas: MDB_dbi

    let names: [MDB_dbi: String]

    static let count: UInt32 = 16

    var tables: [MDB_dbi] {
        [
            values, longValues, history, previous, meta, sessions, leases, leaseKeyCounts, previousRuns, longPrefixes,
            longLinks, longNames, files, quotas,
        ]
    }

    /// Opens all databases, or creates them.
    init(_ transaction: OpaquePointer?, isNew: Bool, _ alarm: DamageAlarm) throws {
        var names: [MDB_dbi: String] = [:]
        func open(_ name: String, _ flags: Int32 = 0) throws -> MDB_dbi {
            var database = MDB_dbi()
            let code = mdb_dbi_open(transaction, name, UInt32((isNew ? MDB_CREATE : 0) | flags), &database)
            if code == MDB_NOTFOUND { throw alarm.raise("the index lacks its database \"\(name)\"") }
            try Table.check(code, "open the database \"\(name)\"", alarm)
            names[database] = name
            return database
        }
        values = try open("values")
        meta = try open("meta")
        sessions = try open("sessions")
        history = try open("history")
        leases = try open("leases")
        leaseKeys = try open("lease keys", MDB_DUPSORT)
        leaseKeyCounts = try open("lease key counts")
        previous = try open("previous")
        previousRuns = try open("previous runs")
        longValues = try open("long values")
        longPrefixes = try open("long prefixes")
        longLinks = try open("long links")
        longNames = try open("long names")
        longLeaseKeys = try open("long lease keys", MDB_DUPSORT)
        files = try open("files")
        quotas = try open("quotas")
        self.names = names
    }
}
