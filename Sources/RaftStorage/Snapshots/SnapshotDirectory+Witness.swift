internal import Raft

extension SnapshotDirectory {
    /// Replaces the snapshot that a restore has written with one without state. A restore does not know who will be a
    /// witness, and the node's own snapshots would replace it only after many writes.
    ///
    /// - Returns: whether there was one.
    func dropRestoredState() throws -> Bool {
        let restored = SnapshotID(builder: directory.identity.incarnation, number: 1)
        let found = try Self.inspect(directory.path, verifies: false, fileSystem: directory.fileSystem)
        guard let full = found.compactMap({ try? $0.manifest.get() }).first(where: { $0.id == restored }),
            full.byteCount > 0, full.last == full.configurationID, IndexGap.isBefore(full.last.index),
            // A recovery has one member, and no backup stands behind it.
            full.configuration.members.count > 1
        else { return false }
        let writer = try begin(.own)
        // `unfitnessAsBackup` knows it by its number.
        let empty = SnapshotManifest(
            id: SnapshotID(builder: restored.builder, number: 2), last: full.last, configuration: full.configuration,
            configurationID: full.configurationID, bootstrap: full.bootstrap, byteCount: 0, checksum: writer.checksum,
            sessionBytes: 0)
        try writer.commit(empty)
        _ = try reader(of: empty.id)
        try remove(full)
        return true
    }
}
