internal import CLMDB
internal import Glibc
internal import Raft

/// The LMDB environment with the whole key-value state: values, history, leases, sessions, and the position in the log
/// up to which they are applied.
///
/// It is written through a memory map, and commits do not sync (see ``CleanShutdownMarker``). Used by one thread at a
/// time.
final class Environment {
    private let environment: OpaquePointer
    private let databases: Databases
    private let writeBack: WriteBack?
    private let maximumMapBytes: Int
    private var mapBytes: Int
    /// One read transaction for all reads between two writes: renewing it costs less than beginning one.
    private var reader: OpaquePointer?
    private var isReaderLive = false
    /// Whether the memory map is gone, so that the state can no longer be accessed.
    private var isLost = false
    /// The view from which a snapshot is being written.
    private var view: Locked<StateView.Live>?
    private var readViews: [ReadView.Live] = []
    private var sum = StateChecksum(nil)
    /// The first revision whose state can be read, if it is not compacted. It is later than the last compaction only if
    /// an older version has written the state, or the snapshot from which it was restored.
    var remembered: UInt64 = 0

    static let appliedKey = Array("applied".utf8)
    static let compactedKey = Array("compacted".utf8)

    /// Thrown inside a write when the map is full. The write is then repeated with a larger map.
    private struct MapFull: Error {}

    /// - Parameters:
    ///   - mark: the marker beside the files. It is removed if a change could not be written to the disk.
    ///   - background: see ``KeyValueMachine/init(directory:initialMapBytes:maximumMapBytes:background:)``.
    init(marker: CleanShutdownMarker, initialMapBytes: Int, maximumMapBytes: Int, background: (any Loop)?) throws {
        let directory = marker.directory
        var created: OpaquePointer?
        try Self.check(mdb_env_create(&created), "create the environment")
        let environment = created!
        let databases: Databases
        var mapBytes: Int
        let writeBack: WriteBack?
        do {
            guard Int(mdb_env_get_maxkeysize(environment)) >= KeyValueLimits.maximumKeyBytes else {
                throw RaftError(
                    .storage,
                    "this build of LMDB allows keys of at most \(mdb_env_get_maxkeysize(environment)) bytes, but \(KeyValueLimits.maximumKeyBytes) are needed; build LMDB with its default key size"
                )
            }
            let storedBytes = Self.fileSize(directory + "/data.mdb")
            mapBytes = max(storedBytes, Self.wholePages(initialMapBytes))
            try Self.check(mdb_env_set_mapsize(environment, mapBytes), "set the map size to \(mapBytes) bytes")
            try Self.check(mdb_env_set_maxdbs(environment, Databases.count), "set the count of databases")
            // NOTLS: the read transaction belongs to this object, not to the thread that began it. NORDAHEAD:
            // read-ahead caches many pages as one large folio, and Linux writes back the whole folio if one of its
            // pages changes.
            let flags = UInt32(MDB_WRITEMAP) | UInt32(MDB_NOSYNC) | UInt32(MDB_NOTLS) | UInt32(MDB_NORDAHEAD)
            try Self.check(mdb_env_open(environment, directory, flags, 0o600), "open \(directory)")
            // Leave room for databases that the version that wrote the state did not have.
            let missing = try Self.usedBytes(environment) + Self.roomForDatabases - mapBytes
            if storedBytes > 0, missing > 0 {
                mapBytes += Self.wholePages(missing)
                try Self.check(mdb_env_set_mapsize(environment, mapBytes), "set the map size to \(mapBytes) bytes")
            }
            try Self.allocate(environment, mapBytes)
            var transaction: OpaquePointer?
            try Self.check(mdb_txn_begin(environment, nil, 0, &transaction), "begin a transaction")
            do { databases = try Databases(transaction) } catch {
                mdb_txn_abort(transaction)
                throw error
            }
            try Self.check(mdb_txn_commit(transaction), "commit")
            writeBack = try background.map { try WriteBack(directory + "/data.mdb", on: $0, whenLost: marker.remove) }
        } catch {
            mdb_env_close(environment)
            throw error
        }
        self.environment = environment
        self.databases = databases
        self.writeBack = writeBack
        self.mapBytes = mapBytes
        self.maximumMapBytes = maximumMapBytes
        let applied = try applied()
        remembered =
            try PositionedNumber.remembered.value(try renewReader(), databases.meta, at: applied)
            ?? applied?.index.rawValue ?? 0
        try readSum()
    }

    deinit {
        endAllViews()
        if let reader { mdb_txn_abort(reader) }
        mdb_env_close(environment)
    }

    private func endView() {
        if let view { StateView.end(view) }
        view = nil
    }

    private func endAllViews() {
        endView()
        for view in readViews { view.end() }
        readViews = []
    }

    /// Makes everything written so far durable.
    func sync() throws {
        releaseReader()
        try Self.check(mdb_env_sync(environment, 1), "sync")
        guard fsync(try Self.file(of: environment)) == 0 else {
            throw CleanShutdownMarker.failure("sync", "the key-value state")
        }
    }

    // MARK: Writing

    /// Runs `body` in a write transaction, and commits it.
    ///
    /// If the map is full, the transaction is aborted and `body` runs again. So it must not depend on state from an
    /// earlier run.
    func write<Result>(_ body: (StateWriter) throws -> Result) throws -> Result {
        try checkMap()
        releaseReader()
        let start = writeBack?.beginChange()
        while true {
            var begun: OpaquePointer?
            try Self.check(mdb_txn_begin(environment, nil, 0, &begun), "begin a transaction")
            let transaction = begun!
            let result: Result
            sum.begin()
            do {
                var cursor: OpaquePointer?
                try Self.check(mdb_cursor_open(transaction, databases.values, &cursor), "open a cursor")
                result = try body(
                    StateWriter(
                        transaction: transaction, databases: databases, cursor: cursor!, sum: sum,
                        remembered: remembered))
                try sum.store(transaction, databases.meta)
            } catch {
                mdb_txn_abort(transaction)
                guard error is MapFull else { throw error }
                try grow()
                continue
            }
            do {
                try Self.check(mdb_txn_commit(transaction), "commit")
                sum.commit()
                if let writeBack { try writeBack.changed(since: start, usedBytes: usedBytes()) }
                return result
            } catch is MapFull {
                try grow()
            }
        }
    }

    /// The next size of the map: twice the current one, but at most 1 GiB more.
    private var largerMapBytes: Int { Self.wholePages(mapBytes + min(mapBytes, 1 << 30)) }

    /// Enlarges the map. Its content stays as it is.
    private func grow() throws {
        var larger = largerMapBytes
        guard larger <= maximumMapBytes else {
            throw RaftError(
                .storage,
                "the key-value state needs more than \(mapBytes) bytes, and its limit is \(maximumMapBytes); raise the limit on every node"
            )
        }
        if let reader { mdb_txn_abort(reader) }
        reader = nil
        endAllViews()
        while true {
            do {
                try Self.allocate(environment, larger)
                break
            } catch let error as RaftError where error.code == .outOfSpace {
                // The disk has not enough space. Try a smaller step, which may be enough for now.
                let step = (larger - mapBytes) / 2
                guard step >= 1 << 20 else { throw error }
                larger = Self.wholePages(mapBytes + step)
            }
        }
        // The old map is released even if the new one fails.
        isLost = true
        try Self.check(mdb_env_set_mapsize(environment, larger), "grow the map to \(larger) bytes")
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
    private static func allocate(_ environment: OpaquePointer, _ byteCount: Int) throws {
        let file = try file(of: environment)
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
    private static func file(of environment: OpaquePointer) throws -> mdb_filehandle_t {
        var file: mdb_filehandle_t = -1
        try check(mdb_env_get_fd(environment, &file), "find the file")
        return file
    }

    func usedBytes() throws -> Int {
        try checkMap()
        return try Self.usedBytes(environment)
    }

    private static func usedBytes(_ environment: OpaquePointer) throws -> Int {
        var (information, statistics) = (MDB_envinfo(), MDB_stat())
        try check(mdb_env_info(environment, &information), "measure the state")
        try check(mdb_env_stat(environment, &statistics), "measure the state")
        return (information.me_last_pgno + 1) * Int(statistics.ms_psize)
    }

    private static let roomForDatabases = 256 << 10

    // MARK: Reading

    /// The last applied log entry; nil if none was ever applied.
    func applied() throws -> LogID? {
        var key = MDB_val()
        var data = MDB_val()
        let reader = try renewReader()
        return try Self.appliedKey.withUnsafeBytes { bytes in
            key = MDB_val(bytes)
            let code = mdb_get(reader, databases.meta, &key, &data)
            if code == MDB_NOTFOUND { return nil }
            try Self.check(code, "read the position")
            guard data.mv_size == 16 else {
                throw RaftError(.corrupt, "key-value state: the log position has \(data.mv_size) bytes instead of 16")
            }
            return LogID(
                term: Term(UInt64(littleEndian: data.mv_data.loadUnaligned(as: UInt64.self))),
                index: LogIndex(
                    UInt64(littleEndian: data.mv_data.loadUnaligned(fromByteOffset: 8, as: UInt64.self))))
        }
    }

    /// A reader of the state as of the last write. Valid until the next write begins.
    func makeStateReader(current: UInt64, compacted: UInt64, recentCount: Int) throws -> StateReader {
        StateReader(
            transaction: try renewReader(), databases: databases, current: current, compacted: compacted,
            remembered: remembered, recentCount: UInt64(recentCount))
    }

    /// Creates a view that reads the same as a reader that is still valid.
    func makeView(like reader: StateReader) throws -> ReadView {
        var reader = reader
        reader.transaction = try beginReading()
        let view = ReadView(reader)
        readViews.removeAll(where: \.isEnded)
        readViews.append(view.live)
        return view
    }

    private func beginReading() throws -> OpaquePointer {
        var transaction: OpaquePointer?
        try Self.check(mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &transaction), "begin a read transaction")
        return transaction!
    }

    /// A reader of the history as of the last write. Valid until the next write begins.
    func makeHistoryReader() throws -> HistoryReader {
        HistoryReader(transaction: try renewReader(), databases: databases, compacted: try compacted())
    }

    /// A reader of the leases as of the last write. Valid until the next write begins.
    func makeLeaseReader() throws -> LeaseReader {
        LeaseReader(transaction: try renewReader(), databases: databases)
    }

    /// The last revision whose history is deleted; 0 if the history is complete.
    func compacted() throws -> UInt64 {
        try Self.compactedKey.withUnsafeBytes { bytes in
            var key = MDB_val(bytes)
            var data = MDB_val()
            let code = mdb_get(try renewReader(), databases.meta, &key, &data)
            if code == MDB_NOTFOUND { return 0 }
            try Self.check(code, "read the position")
            guard data.mv_size == 8 else {
                throw RaftError(
                    .corrupt, "key-value state: the compacted revision has \(data.mv_size) bytes instead of 8")
            }
            return UInt64(littleEndian: data.mv_data.loadUnaligned(as: UInt64.self))
        }
    }

    /// All records of the sessions, sorted by key.
    func sessionRecords() throws -> [SessionRecord] {
        var cursor: OpaquePointer?
        try Self.check(mdb_cursor_open(try renewReader(), databases.sessions, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        var records: [SessionRecord] = []
        var key = MDB_val()
        var data = MDB_val()
        var code = mdb_cursor_get(cursor, &key, &data, MDB_FIRST)
        while code != MDB_NOTFOUND {
            try Self.check(code, "read the sessions")
            records.append(
                SessionRecord(
                    key: Array(UnsafeRawBufferPointer(key)), value: Array(UnsafeRawBufferPointer(data))))
            code = mdb_cursor_get(cursor, &key, &data, MDB_NEXT)
        }
        return records
    }

    /// Creates a view of the current state for a snapshot. There is only one view at a time: this ends an earlier one.
    func makeView(_ takeover: StateTakeover?, refersToHistory: Bool) throws -> StateView {
        endView()
        try growForView()
        let compacted = try compacted()
        let made = StateView(
            try beginReading(), databases, compacted: compacted, remembered: remembered, sum.beginScan(),
            takeover: takeover, refersToHistory: refersToHistory)
        view = made.live
        return made
    }

    // MARK: Checksum

    /// The checksum of the whole state; nil until all of it has been read once. See ``StateChecksum``.
    func digest() throws -> UInt64? {
        guard let current = sum.current else { return nil }
        return current &+ StateChecksum.mixed(try compacted())
    }

    /// A state without a checksum is read at start if it is not larger than this. Otherwise the next snapshot computes
    /// the checksum, so that the start is not delayed.
    private static let scannedBytes = 64 << 20

    private func readSum() throws {
        let reader = try renewReader()
        var stored = try PositionedNumber.sum.value(reader, databases.meta, at: try applied())
        if stored == nil, try KeyCursor(reader, databases).key == nil, try makeLeaseReader().all().isEmpty {
            stored = 0
        }
        sum = StateChecksum(stored)
        if stored == nil, try usedBytes() <= Self.scannedBytes { try scan(sum.beginScan()) }
    }

    private func scan(_ scan: StateChecksum.Scan) throws {
        let cursor = try KeyCursor(try renewReader(), databases)
        while let key = cursor.key {
            scan.add(key, cursor.data)
            try cursor.next()
        }
        for lease in try makeLeaseReader().all() { scan.add(lease: lease.id) }
        try scan.end()
    }

    /// Reads the whole state and compares it with the checksum. For tests.
    func checkSum() throws { try scan(sum.beginScan()) }

    /// Removes the checksum, as if an older version had written the state and it were too large to read at start. For
    /// tests.
    func forgetSum() throws {
        try write { writer in try PositionedNumber.sum.remove(writer.transaction, databases.meta) }
        sum = StateChecksum(nil)
    }

    /// Removes the record of the past, as if an older version had written the state. For tests.
    func forgetPast() throws {
        try write { writer in try PositionedNumber.remembered.remove(writer.transaction, databases.meta) }
    }

    /// Enlarges the map before a view is created, if it has little free space.
    ///
    /// While a view exists, its pages are not reused, so writes need new ones; and growing the map would end the view.
    /// So the free space should be half of the used space, or 1 GiB. The map does not grow if that would leave too
    /// little space on the disk for the snapshot and the log.
    private func growForView() throws {
        let (used, larger) = (try usedBytes(), largerMapBytes)
        guard mapBytes - used < min(used / 2, 1 << 30), larger <= maximumMapBytes else { return }
        var disk = statvfs()
        guard fstatvfs(try Self.file(of: environment), &disk) == 0 else { return }
        let free = Double(disk.f_bavail) * Double(disk.f_frsize)
        if free >= Double(larger - mapBytes + used + Self.logRoom) { try grow() }
    }

    /// The disk space reserved for the log while a snapshot is written.
    private static let logRoom = 256 << 20

    private func renewReader() throws -> OpaquePointer {
        try checkMap()
        if let reader {
            if !isReaderLive { try Self.check(mdb_txn_renew(reader), "renew the read transaction") }
        } else {
            reader = try beginReading()
        }
        isReaderLive = true
        return reader!
    }

    /// Ends the current read transaction, so that a write can reuse its pages.
    private func releaseReader() {
        if isReaderLive, let reader { mdb_txn_reset(reader) }
        isReaderLive = false
    }

    // MARK: Helpers

    static func check(_ code: Int32, _ action: String) throws {
        if code == 0 { return }
        if code == MDB_MAP_FULL { throw MapFull() }
        if [MDB_INVALID, MDB_CORRUPTED, MDB_VERSION_MISMATCH, MDB_PAGE_NOTFOUND].contains(code) {
            throw DamagedState(reason: "cannot \(action): \(String(cString: mdb_strerror(code)))")
        }
        throw RaftError(.storage, "key-value state: cannot \(action): \(String(cString: mdb_strerror(code)))")
    }

    private static func fileSize(_ path: String) -> Int {
        var information = stat()
        return stat(path, &information) == 0 ? Int(information.st_size) : 0
    }

    private static func wholePages(_ byteCount: Int) -> Int {
        let page = Int(sysconf(Int32(_SC_PAGESIZE)))
        return (max(byteCount, 16 * page) + page - 1) / page * page
    }
}

extension MDB_val {
    /// Refers to the bytes without a copy. LMDB never writes through the pointer of a key, or of a value that it
    /// copies.
    init(_ bytes: UnsafeRawBufferPointer) {
        self.init(mv_size: bytes.count, mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress))
    }
}

extension UnsafeRawBufferPointer {
    init(_ value: MDB_val) {
        self.init(start: value.mv_data, count: value.mv_size)
    }
}

/// The error for files that are not an LMDB environment, or are damaged.
struct DamagedState: Error, CustomStringConvertible {
    let reason: String
    var description: String { "key-value state: \(reason); remove its directory, and it is rebuilt from the log" }
}
