internal import CLMDB
internal import Raft
internal import RaftPlatform

/// The LMDB file with the index of a key-value state. It is mapped into memory. Used by one thread at a time.
final class IndexFile {
    static let name = "index.mdb"
    /// The file of a smaller copy, until that replaces the index.
    static let copyName = "copy.mdb"
    static let allNames = [name, name + "-lock", copyName, PageSeals.name, FaultRegion.flagName]

    let databases: Databases
    private(set) var mapBytes: Int
    let seals: PageSeals
    /// Verifies the newest version.
    let pages: PageGuard
    /// Whether the index had seals. Otherwise only its structure was checked.
    let wasSealed: Bool
    private let path: String
    private let isInspection: Bool
    private var region: FaultRegion?
    private let environment: OpaquePointer
    private let alarm: DamageAlarm
    private let writeBack: WriteBack?
    private var changeStart: Int?
    /// One read transaction for all reads between two writes: renewing it costs less than beginning one.
    private var sharedReader: OpaquePointer?
    private var isReaderLive = false
    /// Whether the memory map is gone, so that the index can no longer be accessed.
    private var isLost = false

    /// - Parameter isInspection: whether to open an existing index without changing any file.
    init(
        marker: CleanShutdownMarker, initialMapBytes: Int, _ alarm: DamageAlarm, background: (any Loop)?,
        isInspection: Bool = false
    ) throws {
        let path = marker.directory + "/" + Self.name
        func check(_ code: Int32, _ action: String) throws { try Table.check(code, action, alarm) }
        guard access(marker.directory + "/" + FaultRegion.flagName, F_OK) != 0 else {
            throw alarm.raise("the last process has ended because it could not read one of the files")
        }
        var information = stat()
        let storedBytes = stat(path, &information) == 0 ? Int(information.st_size) : 0
        let mapBytes = Self.wholePages(max(storedBytes, initialMapBytes))
        let seals = try PageSeals(directory: marker.directory, mapBytes: mapBytes, isInspection: isInspection, alarm)
        if storedBytes == 0, isInspection || raft_pages_are_sealed(seals.pages.state) {
            throw alarm.raise("\(Self.name) is missing or empty")
        }
        wasSealed = try storedBytes > 0 && seals.load(index: path, byteCount: storedBytes)
        if !isInspection { try Self.makeLockFile(path + "-lock") }
        var created: OpaquePointer?
        try check(mdb_env_create(&created), "create the environment")
        let environment = created!
        let databases: Databases
        let writeBack: WriteBack?
        do {
            try check(mdb_env_set_mapsize(environment, mapBytes), "set the map size to \(mapBytes) bytes")
            try check(mdb_env_set_maxdbs(environment, Databases.count), "set the count of databases")
            // NOTLS: the read transaction belongs to this object, not to the thread that began it. NORDAHEAD:
            // read-ahead caches many pages as one large folio, and Linux writes back the whole folio if one of its
            // pages changes.
            let writing = LMDBLibrary.loaded.canWriteThroughMap ? MDB_WRITEMAP : 0
            let mode = isInspection ? MDB_RDONLY | MDB_NOLOCK : writing | MDB_NOSYNC
            let flags = UInt32(mode | MDB_NOTLS | MDB_NORDAHEAD | MDB_NOSUBDIR)
            try check(mdb_env_open(environment, path, flags, 0o600), "open \(path)")
            _ = fcntl(Self.file(of: environment), F_SETFD, FD_CLOEXEC)
            // LMDB 1.0 knows this only once the file is open.
            guard Int(mdb_env_get_maxkeysize(environment)) >= KeyValueLimits.maximumKeyBytes else {
                throw RaftError(
                    .invalidConfiguration,
                    "this build of \(LMDBLibrary.loaded) allows keys of at most \(mdb_env_get_maxkeysize(environment)) bytes, but \(KeyValueLimits.maximumKeyBytes) are needed; build LMDB with its default key size"
                )
            }
            if !isInspection {
                // LMDB's locks and list of readers cannot be verified, and no other process needs them.
                unlink(path + "-lock")
                try Self.allocate(Self.file(of: environment), mapBytes)
            }
            var transaction: OpaquePointer?
            try check(mdb_txn_begin(environment, nil, UInt32(mode & MDB_RDONLY), &transaction), "begin a transaction")
            do { databases = try Databases(transaction, isNew: storedBytes == 0, alarm) } catch {
                mdb_txn_abort(transaction)
                throw error
            }
            try check(mdb_txn_commit(transaction), "commit")
            if storedBytes == 0 { _ = try seals.load(index: path, byteCount: mapBytes) }
            writeBack = try background.map { try WriteBack(path, on: $0, whenLost: marker.remove) }
        } catch {
            mdb_env_close(environment)
            throw error
        }
        self.environment = environment
        self.databases = databases
        self.writeBack = writeBack
        self.mapBytes = mapBytes
        self.alarm = alarm
        self.seals = seals
        self.path = path
        self.isInspection = isInspection
        pages = seals.pages
        try locateMap()
        for (database, name) in databases.names { try pages.require { raft_pages_name_table($0, database, name) } }
    }

    /// LMDB would map a sparse file, and on a full disk its first write there would kill the process.
    private static func makeLockFile(_ path: String) throws(RaftError) {
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw CleanShutdownMarker.failure("create", path) }
        defer { close(file) }
        try allocate(file, wholePages(0) / 4)
    }

    /// LMDB does not say where it has mapped the file, but a key points into a page, which begins with its number.
    private func locateMap() throws {
        var (transaction, cursor): (OpaquePointer?, OpaquePointer?)
        var (tables, key) = (MDB_dbi(), MDB_val())
        let start = try pages.following {
            try check(mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction), "begin a read transaction")
            defer { mdb_txn_abort(transaction) }
            try check(mdb_dbi_open(transaction, nil, 0, &tables), "open the list of databases")
            try check(mdb_cursor_open(transaction, tables, &cursor), "open a cursor")
            defer { mdb_cursor_close(cursor) }
            try check(mdb_cursor_get(cursor, &key, nil, MDB_FIRST), "read the list of databases")
            let page = key.mv_data - Int(bitPattern: key.mv_data) % PageSeals.pageBytes
            return page - page.load(as: Int.self) &* PageSeals.pageBytes
        }
        region = FaultRegion(start, byteCount: mapBytes, path: path, isInspection: isInspection)
        seals.use(Bytes(start: start, count: mapBytes))
    }

    deinit {
        region = nil
        if let sharedReader { mdb_txn_abort(sharedReader) }
        mdb_env_close(environment)
    }

    private func check(_ code: Int32, _ action: @autoclosure () -> String) throws {
        try Table.check(code, action(), alarm)
    }

    func sync() throws {
        releaseReader()
        try seals.sync()
        try check(mdb_env_sync(environment, 1), "sync")
        // LMDB has only called `msync`, which on macOS leaves the pages in the drive's cache.
        guard raft_sync(Self.file(of: environment)) == 0 else {
            throw CleanShutdownMarker.failure("sync", "the key-value state")
        }
    }

    // MARK: Transactions

    /// Runs `body` in a write transaction, and commits it unless `body` throws.
    func write<Result>(_ body: (OpaquePointer) throws -> Result) throws -> Result {
        try checkMap()
        releaseReader()
        changeStart = writeBack?.beginChange()
        try pages.require { raft_pages_begin($0, true) }
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(environment, nil, 0, &transaction), "begin a transaction")
        let result: Result
        do { result = try body(transaction!) } catch {
            mdb_txn_abort(transaction)
            throw error
        }
        try check(pages.following { mdb_txn_commit(transaction) }, "commit")
        try pages.require(raft_pages_commit)
        return result
    }

    /// - Throws: the error of an earlier change that could not be written to the disk.
    func noteCommit() throws { try writeBack?.changed(since: changeStart, usedBytes: usedBytes()) }

    /// Begins a read transaction, which the caller ends.
    func beginReading() throws -> OpaquePointer {
        try checkMap()
        try pages.require { raft_pages_begin($0, false) }
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction), "begin a read transaction")
        return transaction!
    }

    /// A read transaction that is valid until the next write begins.
    func reader() throws -> OpaquePointer {
        if let sharedReader {
            if !isReaderLive {
                try pages.require { raft_pages_begin($0, false) }
                try check(mdb_txn_renew(sharedReader), "renew the read transaction")
            }
        } else {
            sharedReader = try beginReading()
        }
        isReaderLive = true
        return sharedReader!
    }

    /// Ends the current read transaction, so that a write can reuse its pages.
    private func releaseReader() {
        if isReaderLive, let sharedReader { mdb_txn_reset(sharedReader) }
        isReaderLive = false
    }

    // MARK: Size

    /// The next size of the map: twice the current one, but at most `step` more.
    func largerMapBytes(step: Int) -> Int { Self.wholePages(mapBytes + min(mapBytes, step)) }

    /// Enlarges the map. Its content stays as it is. No other transaction may be open.
    ///
    /// - Parameter freeSpace: called if the disk is full. Returns whether it has freed any space.
    func grow(to byteCount: Int, orFree freeSpace: () -> Bool) throws {
        var larger = byteCount
        if let sharedReader { mdb_txn_abort(sharedReader) }
        (sharedReader, isReaderLive) = (nil, false)
        while true {
            do {
                try seals.reserve(forMapBytes: larger)
                try Self.allocate(Self.file(of: environment), larger)
                break
            } catch {
                guard error.code == .outOfSpace else { throw error }
                // Try a smaller step, which may be enough for now.
                let step = (larger - mapBytes) / 2
                if step >= 1 << 20 { larger = Self.wholePages(mapBytes + step) } else if !freeSpace() { throw error }
            }
        }
        // The old map is released even if the new one fails.
        (isLost, region) = (true, nil)
        try check(mdb_env_set_mapsize(environment, larger), "grow the map to \(larger) bytes")
        mapBytes = larger
        try locateMap()
        isLost = false
    }

    private func checkMap() throws {
        if isLost {
            throw RaftError(
                .storage, "the key-value state could not be mapped into memory again after it grew; restart the node")
        }
    }

    /// Allocates disk space for the whole map. If the file were sparse, the first write to a page on a full disk would
    /// kill the process. This way a full disk is an error, and the allocated space is released again.
    static func allocate(_ file: Int32, _ byteCount: Int) throws(RaftError) {
        var before = stat()
        guard fstat(file, &before) == 0 else { throw CleanShutdownMarker.failure("measure", "the key-value state") }
        var code: Int32
        repeat { code = raft_allocate(file, Int64(byteCount)) } while code == EINTR
        guard code == 0 else {
            ftruncate(file, before.st_size)
            throw CleanShutdownMarker.failure("reserve \(byteCount) bytes for", "the key-value state", code)
        }
    }

    /// The file descriptor of the environment, which is open as long as the environment.
    private static func file(of environment: OpaquePointer) -> mdb_filehandle_t {
        var file: mdb_filehandle_t = -1
        mdb_env_get_fd(environment, &file)
        return file
    }

    /// The size of the pages that were ever used.
    private func usedBytes() throws -> Int {
        var information = MDB_envinfo()
        try check(mdb_env_info(environment, &information), "measure the index")
        return (information.me_last_pgno + 1) * PageSeals.pageBytes
    }

    /// The size of the pages that hold anything. The keys of leases, which LMDB does not report, count like all keys.
    func neededBytes() throws -> Int {
        let transaction = try reader()
        let leases = try Table(transaction: transaction, database: databases.leaseKeyCounts, pages: pages).statistics()
        let leased = leases.ms_entries > 0 ? [databases.values, databases.longValues] : []
        return try (databases.tables + leased).reduce(0) { sum, database in
            let found = try Table(transaction: transaction, database: database, pages: pages).statistics()
            return sum + (found.ms_branch_pages + found.ms_leaf_pages + found.ms_overflow_pages) * Int(found.ms_psize)
        }
    }

    /// Writes a copy without the free pages, and removes the file of the seals, which do not fit it.
    ///
    /// - Returns: false if that has failed, for example on a full disk. There is no copy then.
    func writeCopy(to path: String) -> Bool {
        releaseReader()
        unlink(path)
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { close(file) }
        func isWhole() -> Bool {
            (try? pages.require { raft_pages_begin($0, false) && raft_pages_check_all($0) }) != nil
        }
        // Damage in the copy would get valid seals.
        guard isWhole(), pages.following({ mdb_env_copyfd2(environment, file, UInt32(MDB_CP_COMPACT)) }) == 0, isWhole()
        else {
            unlink(path)
            return false
        }
        seals.remove()
        return true
    }

    private static func wholePages(_ byteCount: Int) -> Int {
        let page = Int(getpagesize())
        return (max(byteCount, 16 * page) + page - 1) / page * page
    }
}
