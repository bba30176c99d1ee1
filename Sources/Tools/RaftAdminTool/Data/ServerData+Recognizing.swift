internal import RaftStorage

// Tells the server's data from that of a program with its own state machine, which `raft` must not try to apply.

extension ServerData {
    /// Whether a snapshot holds keys and values, of any release. One without a state is a witness's.
    package static func isKeyValue(_ snapshot: any SnapshotReader) throws(RaftError) -> Bool {
        let (manifest, mark) = (snapshot.manifest, Array("RAFTKV".utf8))
        guard manifest.unfitnessAsBackup == nil, manifest.byteCount > 0 else { return true }
        do {
            var contents = SnapshotContents(snapshot)
            _ = try contents.take(Int(clamping: manifest.sessionBytes))
            return try contents.take(mark.count) == mark
        } catch {
            throw RaftError(error, or: .storage)
        }
    }

    /// Whether a data directory is the server's.
    static func isKeyValue(directory: String) -> Bool {
        ProgramMark(in: directory).machine == nil && holdsKeyValueData(directory)
    }
}
