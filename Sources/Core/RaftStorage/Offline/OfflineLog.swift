package import Raft

/// The log of a stopped node, opened read-only. Its directory is locked, so that the node cannot start meanwhile.
///
/// ``init(unlocked:fileSystem:)`` also opens that of a running node.
package final class OfflineLog: LogStore {
    /// The path of the data directory.
    package let path: String
    package let identity: Identity
    /// The number of segment files.
    package let segmentCount: Int
    /// The entry before the first one; `.zero` when the log still has its first entry.
    package let purged: LogID
    /// The last entry that can be read, or ``purged`` when there is none.
    package let last: LogID
    /// The position of a write that a crash cut short, if there is one. It was never acknowledged, and the next start
    /// skips it.
    package let torn: (path: String, offset: Int)?
    /// The first damage in this log, if there is any. Entries before it can still be read.
    package let damage: RaftError?
    private let recovery: LogRecovery
    let fileSystem: any StorageFileSystem
    private let lock: DirectoryLock?

    /// - Throws: `.wrongDirectory` when `path` is not a data directory, has a newer format, or is in use; `.corrupt`
    ///   when its identity file is damaged; `.storage`.
    package convenience init(_ path: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) throws(RaftError) {
        try self.init(path, passesCoveredDamage: false, fileSystem: fileSystem)
    }

    /// - Parameter passesCoveredDamage: whether to begin after damage that a snapshot covers, as a start does.
    package convenience init(
        _ path: String, passesCoveredDamage: Bool, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) {
        let path = withoutTrailingSlashes(path)
        let identity = try Self.identity(of: path, fileSystem)
        let lock = try DirectoryLock(path, fileSystem)
        let pass = try Pass(path, identity, passesCoveredDamage: passesCoveredDamage, fileSystem)
        self.init(path, identity, pass, lock, fileSystem)
    }

    /// Opens the log as it is at this moment, and does not disturb a node that runs or starts.
    ///
    /// Written frames never change, and a purged segment stays readable while it is open.
    package convenience init(unlocked path: String, fileSystem: any StorageFileSystem = POSIXFileSystem())
        throws(RaftError)
    {
        let path = withoutTrailingSlashes(path)
        let identity = try Self.identity(of: path, fileSystem)
        func read() throws(RaftError) -> Pass {
            // The node may purge a segment between the listing and the opening.
            for _ in 1...3 { if let pass = try? Pass(path, identity, fileSystem) { return pass } }
            return try Pass(path, identity, fileSystem)
        }
        var pass = try read()
        if pass.damage != nil {
            // A write in progress looks like damage, but only damage stops the next pass at the same frame.
            let reached = pass.recovery.sequence
            pass = try read()
            if pass.recovery.sequence != reached { pass.damage = nil }
        }
        self.init(path, identity, pass, nil, fileSystem)
    }

    /// One reading of all frames.
    private struct Pass {
        var recovery: LogRecovery
        var damage: RaftError?

        init(
            _ path: String, _ identity: Identity, passesCoveredDamage: Bool = false, _ fileSystem: any StorageFileSystem
        ) throws(RaftError) {
            recovery = LogRecovery(
                directory: DataDirectory.logPath(path), fileSystem: fileSystem, incarnation: identity.incarnation,
                mode: .read)
            do throws(RaftError) {
                if passesCoveredDamage { try recovery.runPastCoveredDamage() } else { try recovery.run() }
                try VoteFile.check(path + "/vote", lastSegment: recovery.segments.last, fileSystem: fileSystem)
            } catch {
                guard error.code == .corrupt else { throw error }
                damage = identity.isOfHost ? error.advising(host: identity.node) : error
            }
        }
    }

    private static func identity(of path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) -> Identity {
        switch try DataDirectory.contents(of: path, fileSystem: fileSystem) {
        case .ours(let found): return found
        case .empty:
            throw RaftError(.wrongDirectory, "\(path) is empty or does not exist; name the data directory of a node")
        case .foreign(let reason): throw RaftError(.wrongDirectory, "\(path): not a data directory: \(reason)")
        }
    }

    private init(
        _ path: String, _ identity: Identity, _ pass: Pass, _ lock: DirectoryLock?, _ fileSystem: any StorageFileSystem
    ) {
        self.path = path
        self.identity = identity
        self.lock = lock
        self.fileSystem = fileSystem
        recovery = pass.recovery
        damage = pass.damage
        segmentCount = recovery.segments.count
        purged = recovery.shape.purged
        last = recovery.shape.last
        torn = recovery.torn.map { ($0.segment.file.path, $0.offset) }
    }

    /// Returns what a start would find.
    ///
    /// - Throws: the error with which a start would fail: ``damage``, or that of the vote file.
    package func open() throws(RaftError) -> RecoveredLog {
        if let damage { throw damage }
        return recovered(
            with: try VoteFile.inspect(path + "/vote", incarnation: identity.incarnation, fileSystem: fileSystem).state)
    }

    /// A replay of this log that has not run yet.
    var newReplay: LogRecovery {
        LogRecovery(
            directory: recovery.directory, fileSystem: fileSystem, incarnation: identity.incarnation, mode: .read)
    }

    /// ``damage``, with what a start would do about it.
    var explainedDamage: RaftError? {
        guard let damage else { return nil }
        var replay = newReplay
        replay.separatesRecords = identity.isOfHost
        guard (try? replay.runPastCoveredDamage()) != nil,
            (try? VoteFile.check(path + "/vote", lastSegment: replay.segments.last, fileSystem: fileSystem)) != nil,
            let passed = replay.passed
        else { return damage }
        let advice =
            identity.isOfHost
            ? "Start the host: it continues if the damage concerns single groups, and otherwise says what to do."
            : "A snapshot covers the damage: start the node, and it repairs its log."
        return RaftError(.corrupt, "\(passed.error.finding). \(advice)")
    }

    func recovered(with hardState: HardState = HardState()) -> RecoveredLog {
        RecoveredLog(
            hardState: hardState, purged: purged, termStarts: recovery.shape.termStarts, last: last,
            configurations: recovery.configurations, incarnation: identity.incarnation)
    }

    /// - Throws: `.storage`, always: this log is read-only.
    package func write(_ operations: [LogOperation]) throws {
        throw RaftError(.storage, "this log is only read")
    }

    /// - Throws: `.storage` when the log lacks an entry of the range, or the disk fails; `.corrupt`, with file and
    ///   offset.
    package func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        let extents = recovery.index.extents(from: first, through: last, maximumBytes: maximumBytes)
        guard !extents.isEmpty else {
            throw RaftError(.storage, "entries \(first) through \(last) are not all in the log")
        }
        return try ExtentReader.read(extents, from: first, through: last, maximumBytes: maximumBytes)
    }

    package var shortage: RaftError? { nil }

    /// Releases the directory's lock.
    package func close() { lock?.release() }

    deinit { lock?.release() }
}
