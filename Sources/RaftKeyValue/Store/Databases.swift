internal import CLMDB

/// The databases of the key-value state. Older versions ignore those that they do not know.
struct Databases {
    /// The keys with their values; a key has at most 511 bytes.
    let values: MDB_dbi
    /// The position in the log, and other single values.
    let meta: MDB_dbi
    let sessions: MDB_dbi
    /// All changes since the last compaction, in order.
    let history: MDB_dbi
    /// The time of each lease.
    let leases: MDB_dbi
    /// The keys of each lease, except long ones.
    let leaseKeys: MDB_dbi
    /// What the changes in the history have replaced, in order.
    let previous: MDB_dbi
    /// The index of the previous entries by key; see ``PreviousRuns``.
    let previousRuns: MDB_dbi
    /// Longer keys with their values; see ``LongKeys``.
    let longValues: MDB_dbi
    /// The ids of the prefixes of long keys.
    let longPrefixes: MDB_dbi
    /// The prefixes of long keys by id.
    let longNames: MDB_dbi
    /// The long keys of each lease.
    let longLeaseKeys: MDB_dbi

    static let count: UInt32 = 12

    /// Opens all databases, and creates those that do not exist.
    init(_ transaction: OpaquePointer?) throws {
        func open(_ name: String, _ flags: Int32 = 0) throws -> MDB_dbi {
            var database = MDB_dbi()
            try Environment.check(
                mdb_dbi_open(transaction, name, UInt32(MDB_CREATE | flags), &database), "open the database \"\(name)\"")
            return database
        }
        values = try open("values")
        meta = try open("meta")
        sessions = try open("sessions")
        history = try open("history")
        leases = try open("leases")
        leaseKeys = try open("lease keys", MDB_DUPSORT)
        previous = try open("previous")
        previousRuns = try open("previous runs")
        longValues = try open("long values")
        longPrefixes = try open("long prefixes")
        longNames = try open("long names")
        longLeaseKeys = try open("long lease keys", MDB_DUPSORT)
    }
}
