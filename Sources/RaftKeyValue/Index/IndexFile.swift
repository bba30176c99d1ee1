internal import CLMDB
internal import Glibc
internal import Raft

/// The LMDB file with the index of a key-value state. It is written through a memory map. Used by one thread at a time.
final class IndexFile {
    static let name = "index.mdb"
    /// The file of a smaller copy, until that replaces the index.
    static let copyName = "copy.mdb"
    static let allNames = [name, name + "-lock", copyName]

    let databases: Databases
    private(set) var mapBytes: Int
    private let environment: OpaquePointer
    private let alarm: DamageAlarm
    private let writeBack: WriteBack?
    private var changeStart: Int?
    /// One read transaction for all reads between two writes: renewing it costs less than beginning one.
    private var sharedReader: OpaquePointer?
    private var isReaderLive = false
    /// Whether the memory map is gone, so that the index can no longer be accessed.
    private var isLost = false

    init(marker: CleanShutdownMarker, initialMapBytes: Int, _ alarm: DamageAlarm, background: (any Loop)?) throws {
        let path = marker.directory + "/" + Self.name
        func check(_ code: Int32, _ action: String) throws { try Table.check(code, action, alarm) }
        var created: OpaquePointer?
        try check(mdb_env_create(&created), "create the environment")
        let environment = created!
        var information = stat()
        let storedBytes = stat(path, &information) == 0 ? Int(information.st_size) : 0
        let mapBytes = max(storedBytes, Self.wholePages(initialMapBytes))
        let databases: Databases
        let writeBack: WriteBack?
        do {
            guard Int(mdb_env_get_maxkeysize(environment)) >= KeyValueLimits.maximumKeyBytes else {
                throw RaftError(
                    .storage,
                    "this build of LMDB allows keys of at most \(mdb_env_get_maxkeysize(environment)) bytes, but \(KeyValueLimits.maximumKeyBytes) are needed; build LMDB with its default key size"
                )
            }
            try check(mdb_env_set_mapsize(environment, mapBytes), "set the map size to \(mapBytes) bytes")
            try check(mdb_env_set_maxdbs(environment, Databases.count), "set the count of databases")
            // NOTLS: the read transaction belongs to this object, not to the thread that began it. NORDAHEAD:
            // read-ahead caches many pages as one large folio, and Linux writes back the whole folio if one of its
            // pages changes.
            let flags = UInt32(MDB_WRITEMAP | MDB_NOSYNC | MDB_NOTLS | MDB_NORDAHEAD | MDB_NOSUBDIR)
            try check(mdb_env_open(environment, path, flags, 0o600), "open \(path)")
            try Self.allocate(environment, mapBytes)
            var transaction: OpaquePointer?
            try check(mdb_txn_begin(environment, nil, 0, &transaction), "begin a transaction")
            do { databases = try Databases(transaction, isNew: storedBytes == 0, alarm) } catch {
                mdb_txn_abort(transaction)
                throw error
            }
            try check(mdb_txn_commit(transaction), "commit")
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
    }

    deinit {
        if let sharedReader { mdb_txn_abort(sharedReader) }
        mdb_env_close(environment)
    }

    private func check(_ code: Int32, _ action: @autoclosure () -> String) throws {
        try Table.check(code, action(), alarm)
    }

    func sync() throws {
        releaseReader()
        try check(mdb_env_sync(environment, 1), "sync")
        guard fsync(Self.file(of: environment)) == 0 else {
            throw CleanShutdownMarker.failure("sync", "the key-value state")
        }
    }

    // MARK: Transactions

    /// Runs `body` in a write transaction, and commits it unless `body` throws.
    func write<Result>(_ body: (OpaquePointer) throws -> Result) throws -> Result {
        try checkMap()
        releaseReader()
        changeStart = writeBack?.beginChange()
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(environment, nil, 0, &transaction), "begin a transaction")
        let result: Result
        do { result = try body(transaction!) } catch {
            mdb_txn_abort(transaction)
            throw error
        }
        try check(mdb_txn_commit(transaction), "commit")
        return result
    }

    /// - Throws: the error of an earlier change that could not be written to the disk.
    func noteCommit() throws { try writeBack?.changed(since: changeStart, usedBytes: usedBytes()) }

    /// Begins a read transaction, which the caller ends.
    func beginReading() throws -> OpaquePointer {
        try checkMap()
        var transaction: OpaquePointer?
        try check(mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction), "begin a read transaction")
        return transaction!
    }

    /// A read transaction that is valid until the next write begins.
    func reader() throws -> OpaquePointer {
        if let sharedReader {
            if !isReaderLive { try check(mdb_txn_renew(sharedReader), "renew the read transaction") }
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

    /// The next size of the map: twice the current one, but at most 1 GiB more.
    var largerMapBytes: Int { Self.wholePages(mapBytes + min(mapBytes, 1 << 30)) }

    /// Enlarges the map. Its content stays as it is. No other transaction may be open.
    ///
    /// - Parameter freeSpace: called if the disk is full. Returns whether it has freed any space.
    func grow(orFree freeSpace: () -> Bool) throws {
        var larger = largerMapBytes
        if let sharedReader { mdb_txn_abort(sharedReader) }
        (sharedReader, isReaderLive) = (nil, false)
        while true {
            do {
                try Self.allocate(environment, larger)
                break
            } catch {
                guard error.code == .outOfSpace else { throw error }
                // Try a smaller step, which may be enough for now.
                let step = (larger - mapBytes) / 2
                if step >= 1 << 20 { larger = Self.wholePages(mapBytes + step) } else if !freeSpace() { throw error }
            }
        }
        // The old map is released even if the new one fails.
        isLost = true
        try check(mdb_env_set_mapsize(environment, larger), "grow the map to \(larger) bytes")
        isLost = false
        mapBytes = larger
    }

    private func checkMap() throws {
        if isLost {
            throw RaftError(
                .storage, "the key-value state could not be mapped into memory again after it grew; restart the node")
        }
    }

    /// Allocates disk space for the whole map. If the file were sparse, the first write to a page on a full disk would
    /// kill the process. This way a full disk is an error, and the allocated space is released again.
    private static func allocate(_ environment: OpaquePointer, _ byteCount: Int) throws(RaftError) {
        let file = file(of: environment)
        var before = stat()
        guard fstat(file, &before) == 0 else { throw CleanShutdownMarker.failure("measure", "the key-value state") }
        var code: Int32
        // `posix_fallocate` returns the error code instead of setting errno.
        repeat { code = posix_fallocate(file, 0, byteCount) } while code == EINTR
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
        return (information.me_last_pgno + 1) * Int(getpagesize())
    }

    /// The size of the pages that hold anything. The keys of leases, which LMDB does not report, count like all keys.
    func neededBytes() throws -> Int {
        let transaction = try reader()
        return try (databases.tables + [databases.values]).reduce(0) { sum, database in
            let found = try Table(transaction: transaction, database: database, alarm: alarm).statistics()
            return sum + (found.ms_branch_pages + found.ms_leaf_pages + found.ms_overflow_pages) * Int(found.ms_psize)
        }
    }

    /// Writes a copy without the free pages.
    ///
    /// - Returns: false if that has failed, for example on a full disk. There is no copy then.
    func writeCopy(to path: String) -> Bool {
        releaseReader()
        unlink(path)
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return false }
        defer { close(file) }
        guard mdb_env_copyfd2(environment, file, UInt32(MDB_CP_COMPACT)) == 0 else {
            unlink(path)
            return false
        }
        return true
    }

    private static func wholePages(_ byteCount: Int) -> Int {
        let page = Int(getpagesize())
        return (max(byteCount, 16 * page) + page - 1) / page * page
    }
}
