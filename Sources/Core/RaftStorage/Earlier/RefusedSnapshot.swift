package import Raft

/// A snapshot that an earlier release has renamed as damaged, although it is intact.
///
/// Those releases did so for any error of a restore: a full disk, a program that could not read the state, or a witness's
/// snapshot without state. The node cannot start until the file has its name again.
package struct RefusedSnapshot {
    private static let suffix = ".broken"

    package let manifest: SnapshotManifest
    private let folder: String
    private let fileSystem: any StorageFileSystem

    package var path: String { folder + "/" + SnapshotFile.name(of: manifest) + Self.suffix }

    /// Looks for such a snapshot in a data directory. Changes nothing.
    ///
    /// - Returns: nil if there is none from which the log continues, or if the log needs none.
    package static func find(
        in directory: String, for log: RecoveredLog, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> RefusedSnapshot? {
        let purged = log.purged
        let folder = withoutTrailingSlashes(directory) + "/snapshots"
        guard purged.index > 0, try fileSystem.kind(of: folder) == .directory else { return nil }
        let usable = try SnapshotDirectory.inspect(directory, verifies: false, fileSystem: fileSystem)
            .compactMap { try? $0.manifest.get() }
        guard !usable.contains(where: { $0.last.index >= purged.index }) else { return nil }
        for name in try fileSystem.list(folder).reversed() where name.hasSuffix(SnapshotFile.suffix + suffix) {
            guard let reader = try? SnapshotFileReader(folder + "/" + name, isNamed: false, fileSystem: fileSystem)
            else { continue }
            let found = RefusedSnapshot(manifest: reader.manifest, folder: folder, fileSystem: fileSystem)
            let end = found.manifest.last
            // One that contradicted the log was set aside with good reason.
            let isOfLog =
                end == purged
                || (end.index > purged.index && end.index <= log.last.index
                    && (log.termStarts.last { $0.index <= end.index } ?? purged).term == end.term)
            if isOfLog, found.path == folder + "/" + name, (try? reader.verify()) != nil { return found }
        }
        return nil
    }

    /// Gives the file its name back, durably. The caller must hold the directory open.
    package func reinstate() throws(RaftError) {
        try fileSystem.rename(path, to: String(path.dropLast(Self.suffix.count)))
        try fileSystem.syncDirectory(folder)
    }
}

extension SnapshotDirectory: RepairableSnapshotStore {
    package func takeBack(for log: RecoveredLog) throws(RaftError) -> String? {
        guard let refused = try RefusedSnapshot.find(in: directory.path, for: log, fileSystem: directory.fileSystem)
        else { return nil }
        let lock = try directory.locked()
        defer { lock.release() }
        try refused.reinstate()
        return "\(refused.manifest) is in use again: it is intact, but an earlier release has refused it"
    }
}
