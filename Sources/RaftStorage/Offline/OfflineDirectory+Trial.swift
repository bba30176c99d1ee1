package import Raft

extension OfflineDirectory {
    /// What a replay under another program needs. It is valid until the directory is closed.
    package func trial() throws -> (replay: TrialReplay, mark: ReplayMark?, skipped: Set<LogID>) {
        let replay = try TrialReplay(log: entries, recovered: recovered, store: ReadOnlySnapshots(self))
        if let replica = entries as? OfflineReplica {
            return try (replay, replica.replayMark(), replica.skippedEntries())
        }
        return try (replay, ReplayMarkFile(in: path, of: recovered.incarnation).read(), log.skippedEntries())
    }
}

private final class ReadOnlySnapshots: SnapshotStore {
    private let directory: OfflineDirectory

    init(_ directory: OfflineDirectory) { self.directory = directory }

    func open() -> RecoveredSnapshots { RecoveredSnapshots(manifests: directory.manifests, damaged: []) }
    func reader(of id: SnapshotID) throws -> any SnapshotReader { try directory.reader(of: id) }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        throw RaftError(.storage, "\(directory.path) is only read")
    }
    func setAside(_ id: SnapshotID) {}
    func prune(endingBefore index: LogIndex) {}
    func close() {}
}
