internal import Raft

extension OfflineRecovery {
    /// Releases before 0.8.0 marked the old directory last, so they may have left a complete result and no mark.
    ///
    /// A finished recovery from a copy of `data` looks the same, but may have older data, or writes of its own.
    static func finishUnmarked(
        _ data: String, into path: String, as incarnation: Incarnation, _ result: SnapshotManifest, wasEmpty: Bool,
        _ fileSystem: any StorageFileSystem
    ) throws(RaftError) -> Bool {
        // Release 0.7.0 has left this file until the mark was written.
        let isAnnounced = try fileSystem.kind(of: path + "/retiring") != nil
        guard wasEmpty || isAnnounced || isUnused(result, in: path, ofAllIn: data, fileSystem) else { return false }
        let source = try OfflineLog(data, fileSystem: fileSystem)
        defer { source.close() }
        // Releases before 0.7.0 passed these on only after the new directory was complete.
        try RevocationFile.pass(from: [data], to: path, fileSystem)
        try EndMark(in: data, fileSystem: fileSystem).leave(recoveredInto: path, as: incarnation)
        return true
    }
}
