internal import RaftStorage

extension ServerData {
    /// Judges a directory by its contents, because programs of earlier releases leave no mark.
    static func holdsKeyValueData(_ directory: String) -> Bool {
        let snapshots = (try? SnapshotDirectory.inspect(directory, verifies: false)) ?? []
        for (path, _) in snapshots {
            if let answer = try? isKeyValue(SavedSnapshot(path).reader) { return answer }
        }
        guard (try? POSIXFileSystem().kind(of: directory + "/state")) == nil,
            let log = try? OfflineLog(unlocked: directory)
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
