package import Raft

/// A snapshot without state that an earlier release has renamed as damaged, although it is intact.
///
/// The key-value state of a witness refused the leader's snapshot after the log had been purged for it. The witness cannot
/// start until the file has its name again.
package struct RefusedSnapshot {
    private static let suffix = ".broken"

    package let manifest: SnapshotManifest
    private let folder: String
    private let fileSystem: any FileSystem

    package var path: String { folder + "/" + SnapshotFile.name(of: manifest) + Self.suffix }

    /// Looks for such a snapshot in a data directory. Changes nothing.
    ///
    /// - Parameters:
    ///   - purged: the entry after which the log begins.
    ///   - last: the last entry of the log.
    /// - Returns: nil if there is none from which the log continues, or if the log needs none.
    package static func find(
        in directory: String, purged: LogID, last: LogID, fileSystem: any FileSystem = POSIXFileSystem()
    ) throws(RaftError) -> RefusedSnapshot? {
        let folder = withoutTrailingSlashes(directory) + "/snapshots"
        guard purged.index > 0, try fileSystem.kind(of: folder) == .directory else { return nil }
        let usable = try SnapshotDirectory.inspect(directory, verifies: false, fileSystem: fileSystem)
            .compactMap { try? $0.manifest.get() }
        guard !usable.contains(where: { $0.last.index >= purged.index }) else { return nil }
        for name in try fileSystem.list(folder).reversed() where name.hasSuffix(SnapshotFile.suffix + suffix) {
            guard let reader = try? SnapshotFileReader(folder + "/" + name, isNamed: false, fileSystem: fileSystem)
            else { continue }
            let found = RefusedSnapshot(manifest: reader.manifest, folder: folder, fileSystem: fileSystem)
            let end = found.manifest.last.index
            if found.manifest.byteCount == 0, found.path == folder + "/" + name, end >= purged.index, end <= last.index
            {
                return found
            }
        }
        return nil
    }

    /// Gives the file its name back, durably. The caller must hold the directory open.
    package func reinstate() throws(RaftError) {
        try fileSystem.rename(path, to: String(path.dropLast(Self.suffix.count)))
        try fileSystem.syncDirectory(folder)
    }
}
