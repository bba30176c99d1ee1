package import Raft
internal import RaftPlatform
internal import RaftStorage

/// The regular backups of one cluster in a folder that other members, clusters and programs may use, too.
///
///     prod-20261220T153715Z.snapshot             complete and verified
///     prod-20261220T153715Z.snapshot.node-2      complete, but not verified yet by node 2, which writes it
///     prod-20261220T153715Z.snapshot.node-2.tmp  incomplete
///     prod-20261220T153715Z-812-9350.snapshot.enc  encrypted; the name has its last entry and its size
///
/// An encrypted backup also names its owner, if it has one, in 16 hexadecimal digits before the last entry.
///
/// Calls block, for as long as the folder's file system does.
package struct BackupFolder: Sendable {
    /// How far a backup has come, as the end of its name.
    enum Stage: String, CaseIterable {
        case plain = ".snapshot"
        case encrypted = ".snapshot.enc"
        /// Its upload is in progress, or has failed.
        case unsent = ".snapshot.enc.unsent"
        case sent = ".snapshot.enc.sent"
    }

    /// A complete backup.
    package struct Backup: Hashable, Sendable {
        let name: String
        /// When it was begun, by the clock of its member, in seconds since 1970-01-01 UTC.
        let time: Int64
        /// The last entry that it includes.
        package let index: LogIndex
        let stage: Stage
        /// See ``BackupOrigin/owner(of:)``. Nil also for an encrypted backup of 0.8.0.
        var owner: UInt64?

        func moved(to stage: Stage) -> Backup {
            let name = String(name.dropLast(self.stage.rawValue.count)) + stage.rawValue
            return Backup(name: name, time: time, index: index, stage: stage, owner: owner)
        }
    }

    let path: String
    let cluster: String
    let node: NodeID
    var fileSystem: any StorageFileSystem = POSIXFileSystem()
    var space: @Sendable (String) -> DiskSpace? = { DiskSpace(of: $0) }
    /// The command that encrypts backups.
    var encryption: [String]?
    var upload: BackupUpload?
    /// See ``BackupOrigin/owner(of:)``.
    var owner: @Sendable (SnapshotManifest) -> UInt64? = { _ in nil }
    /// See ``BackupOrigin/isCurrent(_:owner:)``.
    var isCurrent: @Sendable (Backup) -> Bool = { _ in true }
    var revocations: @Sendable () -> BackupRevocations = { BackupRevocations() }

    /// A backup is not begun if it would leave less than this many bytes, or a tenth of a smaller disk: the node's own
    /// data may be on the same one.
    private static let reserve: UInt64 = 1 << 30
    private static let suffix = Stage.plain.rawValue
    private static let ownerDigitCount = 16
    private var ownSuffix: String { "\(Self.suffix).node-\(node)" }

    /// The complete backups, from the oldest state to the newest, and the problems of those that are damaged.
    ///
    /// - Throws: `.storage` if the folder cannot be read.
    package func contents() throws(RaftError) -> (complete: [Backup], damaged: [String]) {
        guard try fileSystem.kind(of: path) == .directory else {
            throw RaftError(.storage, "there is no folder \(path) for backups; create or mount it, or name another one")
        }
        var complete: [Backup] = []
        var damaged: [String] = []
        for name in try fileSystem.list(path) {
            do throws(RaftError) {
                if let backup = try backup(named: name) { complete.append(backup) }
            } catch {
                // Another member may have renamed or removed it meanwhile.
                guard try fileSystem.kind(of: path + "/" + name) != nil else { continue }
                guard error.code == .corrupt else { throw error }
                damaged.append(error.message)
            }
        }
        // By the state and not by the time: a clock may have been wrong.
        complete.sort { ($0.index.rawValue, $0.time) < ($1.index.rawValue, $1.time) }
        return (complete, damaged)
    }

    /// Nil if the name is not that of a backup of this cluster.
    private func backup(named name: String) throws(RaftError) -> Backup? {
        if let time = time(in: name) {
            let manifest = try SavedSnapshot(path + "/" + name, fileSystem: fileSystem).manifest
            return Backup(
                name: name, time: time, index: manifest.last.index, stage: .plain, owner: self.owner(manifest))
        }
        guard let stage = Stage.allCases.first(where: { name.hasSuffix($0.rawValue) }), stage != .plain else {
            return nil
        }
        var parts = name.dropLast(stage.rawValue.count).split(separator: "-", omittingEmptySubsequences: false)
        guard let size = parts.popLast().flatMap({ Int($0) }), let index = parts.popLast().flatMap({ UInt64($0) })
        else { return nil }
        let owner = parts.last.flatMap { $0.count == Self.ownerDigitCount ? UInt64($0, radix: 16) : nil }
        if owner != nil { parts.removeLast() }
        guard let time = time(in: parts.joined(separator: "-") + Self.suffix) else { return nil }
        let file = try fileSystem.open(path + "/" + name, .read)
        defer { file.close() }
        let found = try file.size()
        guard found == size else { throw RaftError(.corrupt, "\(file.path) has \(found) of \(size) bytes") }
        return Backup(name: name, time: time, index: LogIndex(index), stage: stage, owner: owner)
    }

    /// Whether a backup is encrypted and uploaded, as far as this member must do that.
    func counts(_ backup: Backup) -> Bool {
        guard isCurrent(backup) else { return false }
        return upload != nil ? backup.stage == .sent : encryption == nil || backup.stage != .plain
    }

    /// Writes a backup, reads it back from the disk, and only then gives it its name.
    ///
    /// - Parameters:
    ///   - time: the current time, in seconds since 1970-01-01 UTC.
    ///   - progress: called after each piece. Its errors end the backup.
    /// - Throws: `.outOfSpace`, `.corrupt`, `.storage`, or an error of `progress`. Nothing of the backup is left then.
    func write(
        _ snapshot: any BackupSource, at time: Int64, progress: () throws(RaftError) -> Void
    ) throws(RaftError) -> Backup {
        try checkSpace(for: snapshot.manifest.byteCount)
        var (name, stage, named) = (Self.name(cluster, time), Stage.plain, time)
        let (unverified, index) = ("\(path)/\(name).node-\(node)", snapshot.manifest.last.index)
        let owner = self.owner(snapshot.manifest)
        do {
            if let encryption {
                let size = try encrypt(snapshot, at: time, with: encryption, to: unverified, progress)
                stage = upload == nil ? .encrypted : .unsent
                name =
                    "\(name.dropLast(Self.suffix.count))\(Self.part(of: owner))-\(index.rawValue)-\(size)\(stage.rawValue)"
            } else {
                try Self.save(
                    snapshot, to: unverified, replacing: true, label: BackupLabel(time: time, cluster: cluster),
                    revocations: revocations(), fileSystem: fileSystem, progress: progress)
                // Another member may have begun one in the same second.
                while named < time + 10, try fileSystem.kind(of: path + "/" + name) != nil {
                    named += 1
                    name = Self.name(cluster, named)
                }
            }
            guard try fileSystem.kind(of: path + "/" + name) == nil else {
                throw RaftError(.storage, "\(path)/\(name) exists already, and is not replaced")
            }
            try fileSystem.rename(unverified, to: path + "/" + name)
            try fileSystem.syncDirectory(path)
        } catch {
            // What cannot be removed now is removed before the next backup.
            try? removeIncomplete()
            throw RaftError(error, or: .storage)
        }
        return Backup(name: name, time: named, index: index, stage: stage, owner: owner)
    }

    /// Writes a plain backup to any path, and reads it back from the disk.
    static func save(
        _ snapshot: any BackupSource, to path: String, replacing: Bool, label: BackupLabel,
        revocations: BackupRevocations, fileSystem: any StorageFileSystem = POSIXFileSystem(),
        progress: () throws(RaftError) -> Void
    ) throws {
        let writer = try SavedSnapshot.write(
            path, replacing: replacing, label: label, revocations: revocations, fileSystem: fileSystem)
        defer { writer.abandon() }
        try Self.readAll(snapshot, progress) { try writer.write($0[...]) }
        try writer.commit(snapshot.manifest)
        Self.dropCache(of: path)
        let saved = try SavedSnapshot(path, fileSystem: fileSystem)
        try Self.readAll(SnapshotSource(saved.reader), progress) { _ in }
        _ = try saved.revocations()
    }

    /// Uploads a new backup, if this member uploads any. After a failure it stays until the next one is written.
    func send(_ backup: Backup, progress: () throws(RaftError) -> Void) throws(RaftError) -> Backup {
        guard let upload else { return backup }
        // So failed attempts neither fill the disk nor push out older backups. A failure must not stop the upload.
        try? remove(removable().filter { $0.stage == .unsent && $0 != backup && $0.index <= backup.index })
        let file = try fileSystem.open(path + "/" + backup.name, .read)
        defer { file.close() }
        do throws(RaftError) { try upload.send(file, as: backup.moved(to: .encrypted).name) { try progress() } } catch {
            throw RaftError(error.code, "\(backup.name) has no verified copy at the other site: \(error.message)")
        }
        let sent = backup.moved(to: .sent)
        try fileSystem.rename(file.path, to: path + "/" + sent.name)
        try fileSystem.syncDirectory(path)
        return sent
    }

    /// Reads a snapshot to its end, where its checksum is verified.
    private static func readAll(
        _ snapshot: any BackupSource, _ progress: () throws(RaftError) -> Void, _ body: ([UInt8]) throws -> Void
    ) throws {
        while let bytes = try snapshot.next() {
            try body(bytes)
            try progress()
        }
    }

    package func checkSpace(for byteCount: UInt64) throws(RaftError) {
        guard let space = space(path) else { return }
        let reserve = min(Self.reserve, space.byteCount / 10)
        guard space.freeByteCount < byteCount + reserve else { return }
        throw RaftError(
            .outOfSpace,
            "\(path) has \(space.freeByteCount) free bytes; a backup needs \(byteCount), and \(reserve) must stay free; free space there, or keep fewer (--keep)"
        )
    }

    /// Lets the kernel drop the file from its cache, so that reading it reads the disk.
    static func dropCache(of path: String) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        raft_evict(file, 0)
        close(file)
    }

    /// Removes all complete backups but the newest ones. Call it only after the newest one was verified.
    ///
    /// - Parameter new: always stays. Backups of later entries, which a cluster finds if all its members went back to old copies,
    ///   are counted separately: it may never reach their indexes.
    func prune(keeping count: Int, and new: Backup? = nil) throws(RaftError) {
        let all = try removable()
        let end = new.flatMap { new in all.firstIndex { $0.index > new.index } } ?? all.count
        for part in [all[..<end], all[end...]] { try remove(part.dropLast(count).filter { $0 != new }) }
    }

    private func removable() throws(RaftError) -> [Backup] { try contents().complete.filter(isCurrent) }

    private func remove(_ old: [Backup]) throws(RaftError) {
        for backup in old { try fileSystem.remove(path + "/" + backup.name) }
        if !old.isEmpty { try fileSystem.syncDirectory(path) }
    }

    /// Removes what this node has not completed.
    func removeIncomplete() throws(RaftError) {
        for name in try fileSystem.list(path)
        where name.hasPrefix(cluster + "-") && (name.hasSuffix(ownSuffix) || name.hasSuffix(ownSuffix + ".tmp")) {
            try fileSystem.remove(path + "/" + name)
        }
    }

    // MARK: Names

    static func name(_ cluster: String, _ time: Int64) -> String {
        var moment = time_t(time)
        var parts = tm()
        gmtime_r(&moment, &parts)
        func two(_ number: Int32) -> String { (number < 10 ? "0" : "") + "\(number)" }
        let date = "\(parts.tm_year + 1900)\(two(parts.tm_mon + 1))\(two(parts.tm_mday))"
        return "\(cluster)-\(date)T\(two(parts.tm_hour))\(two(parts.tm_min))\(two(parts.tm_sec))Z\(suffix)"
    }

    private static func part(of owner: UInt64?) -> String {
        guard let owner else { return "" }
        let digits = String(owner, radix: 16)
        return "-" + String(repeating: "0", count: ownerDigitCount - digits.count) + digits
    }

    /// The time in the name of a backup of this cluster; nil for any other name.
    private func time(in name: String) -> Int64? {
        guard name.hasPrefix(cluster + "-"), name.hasSuffix(Self.suffix) else { return nil }
        // Other scripts have characters for numbers above 9.
        let digits = name.dropFirst(cluster.count + 1).dropLast(Self.suffix.count).filter(\.isASCII)
            .compactMap(\.wholeNumberValue)
        guard digits.count == 14 else { return nil }
        func number(_ range: Range<Int>) -> Int32 { digits[range].reduce(0) { $0 * 10 + Int32($1) } }
        var parts = tm()
        (parts.tm_year, parts.tm_mon, parts.tm_mday) = (number(0..<4) - 1900, number(4..<6) - 1, number(6..<8))
        (parts.tm_hour, parts.tm_min, parts.tm_sec) = (number(8..<10), number(10..<12), number(12..<14))
        let time = Int64(timegm(&parts))
        // A name that differs in anything belongs to somebody else.
        return Self.name(cluster, time) == name ? time : nil
    }
}
