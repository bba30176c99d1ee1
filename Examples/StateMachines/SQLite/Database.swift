import Foundation
import Raft

/// A replicated SQLite database. SQL statements go through the log, and every member runs them on a file of its own.
///
/// Each command is one SQLite transaction, which also stores the id of the applied entry. After a crash the file is
/// therefore the state after exactly one entry, and contains its id. The file is a cache of the log, so SQLite need not
/// sync it with every command (`synchronous = NORMAL`). After a power cut the last commands may be missing; the node
/// applies them again.
///
/// `SQLGuard` refuses commands whose result could differ between members, such as those with `random()`, date
/// functions, `sin`, `pow` or `AUTOINCREMENT`. It also refuses `PRAGMA`, `ATTACH`, transactions, and temporary or
/// virtual tables. The output says why. The example has these limits:
///
/// - An endless statement hangs every member, at every start. Accept no untrusted SQL.
/// - Adding a column with `CHECK`, or a generated `NOT NULL` column, is refused. Copy the rows to a new table.
/// - Foreign keys are not enforced. Values have at most 1 MiB. Result rows are held in memory.
/// - There are no sessions. To make retries safe, give commands an id in a `UNIQUE` column.
///
/// All members need the same build of SQLite, because unordered rows and `printf` depend on it. To update SQLite:
///
/// 1. Remove any member that lags or has crashed, because it would apply old commands with the new version.
/// 2. Stop sending commands, and wait until all members have the same `lastApplied`.
/// 3. Stop all members cleanly, and start them with the new version.
/// 4. If you have removed a member, let the others take snapshots with `maximumKeptEntries` 0. Then add it with an
///    empty disk, so that it gets a snapshot instead of the old commands.
struct Database: StateMachine {
    /// One or several SQL statements. Either all of them take effect, or none.
    struct Command: ReplicatedCommand, Codable {
        var sql: String
        /// The values of `?1`, `?2` and so on. Pass times and random numbers here, because members must not determine
        /// them.
        var arguments: [Value]

        init(_ sql: String, _ arguments: Value...) {
            self.sql = sql
            self.arguments = arguments
        }
        func encode(into bytes: inout [UInt8]) {
            let encoder = JSONEncoder()
            encoder.outputFormatting = .sortedKeys  // the same bytes on every member
            encoder.nonConformingFloatEncodingStrategy = .convertToString(
                positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
            bytes += (try? encoder.encode(self)) ?? Data()
        }
        init(decoding bytes: ArraySlice<UInt8>) throws {
            let decoder = JSONDecoder()
            decoder.nonConformingFloatDecodingStrategy = .convertFromString(
                positiveInfinity: "inf", negativeInfinity: "-inf", nan: "nan")
            self = try decoder.decode(Self.self, from: Data(bytes))
        }
    }
    enum Output: Hashable, Sendable {
        /// The rows of the last statement: of a `RETURNING` clause or a `SELECT`.
        case done(rows: [[Value]])
        /// Nothing was changed. This is an output, not an error, because it is the same on every member.
        case refused(String)
    }

    static let execution = StateMachineExecution.worker  // it writes to a file
    static let sessions = SessionSupport.none  // the file does not store them
    private static let position = "raft_applied"
    private let path: String
    private let writer: Connection
    private let sqlGuard: SQLGuard
    private let reader: Connection
    private(set) var lastApplied: LogID?

    /// - Parameter path: The path of the database file, which is created if necessary. SQLite creates two more files
    ///   next to it.
    init(path: String) throws {
        self.path = path
        Self.removeCopies(of: path)
        writer = try Connection(path)
        // In WAL mode, readers can use the last commit for any length of time while the next one is written.
        try writer.run("PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL")
        // Without this, a sync on macOS leaves the data in the drive's cache.
        try writer.run("PRAGMA fullfsync = ON")
        try writer.run("CREATE TABLE IF NOT EXISTS \(Self.position) (term INTEGER, entry INTEGER)")
        sqlGuard = try SQLGuard(writer, reserving: Self.position)
        reader = try Connection(path, readOnly: true)
        try reader.allowOnlySelect()
        if let row = try writer.run("SELECT term, entry FROM \(Self.position)").first,
            case (.integer(let term)?, .integer(let index)?) = (row.first, row.last)
        {
            lastApplied = LogID(
                term: Term(UInt64(bitPattern: term)), index: LogIndex(UInt64(bitPattern: index)))
        }
    }

    mutating func open(logEnd: LogID) throws {
        guard let held = lastApplied, held.index > logEnd.index else { return }
        try empty()  // the log was truncated or replaced
    }

    /// Removes all data and the id of the last applied entry, in one transaction.
    private mutating func empty() throws {
        let nothing = try Connection(":memory:")
        try nothing.run("CREATE TABLE \(Self.position) (term INTEGER, entry INTEGER)")
        try nothing.backUp(to: writer)
        lastApplied = nil
    }

    mutating func apply(_ command: Command, at id: LogID) throws -> Output {
        let output: Output
        try writer.run("BEGIN IMMEDIATE")
        do {
            output = .done(rows: try sqlGuard.run(command.sql, command.arguments))
        } catch let error as SQLiteError where error.isOfTheStatement {
            if writer.isInTransaction { try writer.run("ROLLBACK") }  // an `OR ROLLBACK` has already ended it
            try writer.run("BEGIN IMMEDIATE")
            output = .refused(error.message)
        }
        try Self.keep(id, in: writer)
        try writer.run("COMMIT")
        lastApplied = id
        return output
    }

    /// A run may end with entries that are not commands. They also count as applied.
    mutating func apply(_ batch: CommandBatch<Command>, into outputs: inout [Output]) throws {
        try batch.forEachCommand { command, id in outputs.append(try apply(command, at: id)) }
        guard lastApplied != batch.through else { return }
        try writer.run("BEGIN IMMEDIATE")
        try Self.keep(batch.through, in: writer)
        try writer.run("COMMIT")
        lastApplied = batch.through
    }

    private static func keep(_ id: LogID, in connection: Connection) throws {
        try connection.run("DELETE FROM \(position)")
        let (term, index) = (Int64(bitPattern: id.term.rawValue), Int64(bitPattern: id.index.rawValue))
        try connection.run("INSERT INTO \(position) VALUES (?1, ?2)", [.integer(term), .integer(index)])
    }

    /// Runs statements that only read. They may use every function, because their results do not change the state.
    func query(_ sql: String, _ arguments: Value...) throws -> [[Value]] { try reader.run(sql, arguments) }

    static let makesSnapshots = true

    /// Begins to read at once, and copies the data later. SQLite keeps the pages of this moment until then.
    func snapshot() throws -> StateSnapshot {
        let view = try Connection(path, readOnly: true)
        try view.run("BEGIN; SELECT * FROM \(Self.position)")
        let copy = "\(path)-snapshot-\(UUID())"
        return StateSnapshot { write in
            defer { Self.remove(copy) }
            try view.backUp(to: Connection(copy))
            let file = try FileHandle(forReadingFrom: URL(filePath: copy))
            defer { try? file.close() }
            while let piece = try file.read(upToCount: 1 << 18), !piece.isEmpty { try write(ArraySlice(piece)) }
        }
    }

    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
        let copy = "\(path)-restoring"
        Self.remove(copy)  // left by an interrupted restore
        defer { Self.remove(copy) }
        try Data().write(to: URL(filePath: copy))
        let file = try FileHandle(forWritingTo: URL(filePath: copy))
        defer { try? file.close() }
        while let piece = try contents.next() { try file.write(contentsOf: piece) }  // verifies the checksum

        let taken = try Connection(copy)
        try Self.keep(last, in: taken)
        // After a crash from here on, the file is either empty or has the new state with its entry id. It never has the
        // old state with its id, which may be of a log that no longer exists. Nor does it have the old state without an
        // id, because then commands would be applied to it twice.
        try empty()
        try taken.backUp(to: writer)
        lastApplied = last
    }

    /// Removes incomplete copies that a crashed process has left while it wrote or restored a snapshot.
    private static func removeCopies(of path: String) {
        let file = URL(filePath: path)
        let folder = file.deletingLastPathComponent().path
        for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
        where ["-snapshot-", "-restoring"].contains(where: { name.hasPrefix(file.lastPathComponent + $0) }) {
            try? FileManager.default.removeItem(atPath: "\(folder)/\(name)")
        }
    }

    private static func remove(_ file: String) {
        for name in [file, file + "-wal", file + "-shm", file + "-journal"] {
            try? FileManager.default.removeItem(atPath: name)
        }
    }

    mutating func close() throws { try writer.run("PRAGMA wal_checkpoint(TRUNCATE)") }
}
