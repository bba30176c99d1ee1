internal import Raft

/// Reads the survivor's snapshots, and writes one to the new directory with the new cluster's manifest.
final class RecoveryStore: SnapshotStore {
    private let manifests: [SnapshotManifest]
    private let read: @Sendable (SnapshotID) throws -> any SnapshotReader
    private let target: SnapshotDirectory
    private let rewrite: @Sendable (SnapshotManifest) throws(RaftError) -> SnapshotManifest
    private let progress: @Sendable (UInt64) -> Void

    init(
        _ manifests: [SnapshotManifest], read: @escaping @Sendable (SnapshotID) throws -> any SnapshotReader,
        into target: SnapshotDirectory,
        rewrite: @escaping @Sendable (SnapshotManifest) throws(RaftError) -> SnapshotManifest,
        progress: @escaping @Sendable (UInt64) -> Void
    ) {
        self.manifests = manifests
        self.read = read
        self.target = target
        self.rewrite = rewrite
        self.progress = progress
    }

    func open() -> RecoveredSnapshots { RecoveredSnapshots(manifests: manifests, damaged: []) }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        RewritingWriter(try target.begin(origin), rewrite: rewrite, progress: progress)
    }
    func reader(of id: SnapshotID) throws -> any SnapshotReader { try read(id) }
    // The survivor's directory is never changed.
    func setAside(_ id: SnapshotID) {}
    func prune(endingBefore index: LogIndex) {}
    func close() {}
}
