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

    /// Whether a data directory is the server's. Its node must be stopped, and nothing else may have it open.
    static func isKeyValue(directory: String) -> Bool {
        guard ProgramMark(in: directory).machine == nil else { return false }
        // Programs of earlier releases leave no mark.
        let snapshots = (try? SnapshotDirectory.inspect(directory, verifies: false)) ?? []
        for (path, _) in snapshots {
            if let answer = try? isKeyValue(SavedSnapshot(path).reader) { return answer }
        }
        guard (try? POSIXFileSystem().kind(of: directory + "/state")) == nil, let log = try? OfflineLog(directory)
        else {
            return true
        }
        defer { log.close() }
        guard log.last > log.purged,
            let batch = try? log.read(from: log.purged.index.next, through: log.last.index, maximumBytes: 4 << 20)
        else { return true }
        return (0..<batch.count).allSatisfy { position in
            switch try? EntryContent(batch[position]) {
            case .command(let bytes)?, .sessionCommand(_, let bytes)?: describe(command: bytes) != nil
            default: true
            }
        }
    }
}
