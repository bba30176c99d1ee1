internal import Glibc
internal import Raft
internal import RaftStorage

/// The regular backups of one cluster in a folder that other members, clusters and programs may use, too.
///
///     prod-20261220T153715Z.snapshot             complete and verified
///     prod-20261220T153715Z.snapshot.node-2      complete, but not verified yet by node 2, which writes it
///     prod-20261220T153715Z.snapshot.node-2.tmp  incomplete
///
/// Calls block, for as long as the folder's file system does.
struct BackupFolder: Sendable {
    /// A complete backup.
    struct Backup: Hashable, Sendable {
        let name: String
        /// When it was begun, by the clock of its member, in seconds since 1970-01-01 UTC.
        let time: Int64
        /// The last entry that it includes.
        let last: LogID
    }

    let path: String
    let cluster: String
    let node: NodeID
    var fileSystem: any FileSystem = POSIXFileSystem()
    var space: @Sendable (String) -> DiskSpace? = { DiskSpace(of: $0) }

    /// A backup is not begun if it would leave less than this many bytes, or a tenth of a smaller disk: the node's own
    /// data may be on the same one.
    private static let reserve: UInt64 = 1 << 30
    private static let suffix = ".snapshot"
    private var ownSuffix: String { "\(Self.suffix).node-\(node)" }

    /// The complete backups, from the oldest state to the newest, and the problems of those that are damaged.
    ///
    /// - Throws: `.storage` if the folder cannot be read.
    func contents() throws(RaftError) -> (complete: [Backup], damaged: [String]) {
        guard try fileSystem.kind(of: path) == .directory else {
            throw RaftError(.storage, "there is no folder \(path) for backups; create or mount it, or name another one")
        }
        var complete: [Backup] = []
        var damaged: [String] = []
        for name in try fileSystem.list(path) {
            guard let time = time(in: name) else { continue }
            do throws(RaftError) {
                let last = try SavedSnapshot(path + "/" + name, fileSystem: fileSystem).manifest.last
                complete.append(Backup(name: name, time: time, last: last))
            } catch {
                guard error.code == .corrupt else { throw error }
                damaged.append(error.message)
            }
        }
        // By the state and not by the time: a clock may have been wrong.
        complete.sort { ($0.last.index.rawValue, $0.time) < ($1.last.index.rawValue, $1.time) }
        return (complete, damaged)
    }

    /// Writes a backup, reads it back from the disk, and only then gives it its name.
    ///
    /// - Parameters:
    ///   - time: the current time, in seconds since 1970-01-01 UTC.
    ///   - progress: called after each piece. Its errors end the backup.
    /// - Throws: `.outOfSpace`, `.corrupt`, `.storage`, or an error of `progress`. Nothing of the backup is left then.
    func write(
        _ snapshot: any SnapshotReader, at time: Int64, progress: () throws(RaftError) -> Void
    ) throws(RaftError) -> Backup {
        try checkSpace(for: snapshot.manifest.byteCount)
        let name = Self.name(cluster, time)
        let unverified = "\(path)/\(name).node-\(node)"
        let writer = try SavedSnapshot.write(unverified, replacing: true, fileSystem: fileSystem)
        do {
            try Self.readAll(snapshot, progress) { try writer.write($0[...]) }
            try writer.commit(snapshot.manifest)
            Self.dropCache(of: unverified)
            let written = try SavedSnapshot(unverified, fileSystem: fileSystem)
            try Self.readAll(written.reader, progress) { _ in }
            guard try fileSystem.kind(of: path + "/" + name) == nil else {
                throw RaftError(.storage, "\(path)/\(name) exists already, and is not replaced")
            }
            try fileSystem.rename(unverified, to: path + "/" + name)
            try fileSystem.syncDirectory(path)
        } catch {
            writer.abandon()
            // What cannot be removed now is removed before the next backup.
            try? removeIncomplete()
            throw RaftError(error, or: .storage)
        }
        return Backup(name: name, time: time, last: snapshot.manifest.last)
    }

    /// Reads a snapshot to its end, where its checksum is verified.
    private static func readAll(
        _ snapshot: any SnapshotReader, _ progress: () throws(RaftError) -> Void, _ body: ([UInt8]) throws -> Void
    ) throws {
        var contents = SnapshotContents(snapshot)
        while let bytes = try contents.next() {
            try body(bytes)
            try progress()
        }
    }

    private func checkSpace(for byteCount: UInt64) throws(RaftError) {
        guard let space = space(path) else { return }
        let reserve = min(Self.reserve, space.byteCount / 10)
        guard space.freeByteCount < byteCount + reserve else { return }
        throw RaftError(
            .outOfSpace,
            "\(path) has \(space.freeByteCount) free bytes; a backup needs \(byteCount), and \(reserve) must stay free; free space there, or keep fewer (--keep)"
        )
    }

    /// Lets the kernel drop the file from its cache, so that reading it reads the disk.
    private static func dropCache(of path: String) {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        _ = posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED)
        close(file)
    }

    /// Removes all complete backups but the newest ones. Call it only after the newest one was verified.
    func prune(keeping count: Int) throws(RaftError) {
        let old = try contents().complete.dropLast(count)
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

    /// The time in the name of a backup of this cluster; nil for any other name.
    private func time(in name: String) -> Int64? {
        guard name.hasPrefix(cluster + "-"), name.hasSuffix(Self.suffix) else { return nil }
        let digits = name.dropFirst(cluster.count + 1).dropLast(Self.suffix.count).compactMap(\.wholeNumberValue)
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
