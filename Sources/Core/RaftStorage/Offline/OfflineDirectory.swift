package import Raft

/// The data directory of a stopped node, opened read-only. It is locked, so that the node cannot start meanwhile.
package final class OfflineDirectory: Sendable {
    package let path: String
    /// What the directory's data says about its cluster.
    package let survivor: Survivor
    let recovered: RecoveredLog
    /// Newest first.
    private let snapshots: [(file: String, manifest: SnapshotManifest)]
    let log: OfflineLog
    /// The entries of `recovered`.
    let entries: any LogStore
    let fileSystem: any StorageFileSystem

    /// - Throws: `.wrongDirectory` when the path is not a data directory, has a newer format or is in use; `.corrupt`
    ///   when anything in it is damaged; `.storage`.
    package convenience init(_ path: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) throws(RaftError) {
        try self.init(path, group: nil, fileSystem: fileSystem)
    }

    /// - Parameter group: one of a host's groups; nil for a single node.
    package init(_ path: String, group: String?, fileSystem: any StorageFileSystem = POSIXFileSystem())
        throws(RaftError)
    {
        let log = try OfflineLog(path, fileSystem: fileSystem)
        let (path, identity) = (log.path, log.identity)
        do throws(RaftError) {
            var replica: OfflineReplica?
            let recovered: RecoveredLog
            let files: [(path: String, manifest: Result<SnapshotManifest, RaftError>)]
            if let group {
                let found = try log.replica(of: group)
                (replica, recovered, files) = (found, try found.open(), try found.snapshots())
            } else {
                try identity.checkIsOfNode(
                    path,
                    advice: "To recover a group, start the host, and use `raft group recover`. To replay one, name it.")
                recovered = try log.open()
                files = try SnapshotDirectory.inspect(path, verifies: false, fileSystem: fileSystem)
            }
            var found: [(file: String, manifest: SnapshotManifest)] = []
            for (file, manifest) in files {
                do throws(RaftError) { found.append((file, try manifest.get())) } catch {
                    throw Self.damaged(error)
                }
            }
            found.sort { $0.manifest.last.index > $1.manifest.last.index }
            let peers = try PeerFile(directory: path, fileSystem: fileSystem)
            var damage: RaftError?
            survivor = try Survivor(
                cluster: identity.cluster, node: identity.node, recovered: recovered, snapshots: found.map(\.manifest),
                met: { replica?.peers[$0] ?? peers.incarnation(of: $0) },
                isReadable: { manifest in
                    do {
                        try Self.reader(of: manifest.id, among: found, fileSystem).verify()
                        return true
                    } catch {
                        damage = RaftError(error, or: .storage)
                        return false
                    }
                })
            if let damage { throw Self.damaged(damage) }
            self.recovered = recovered
            snapshots = found
            entries = replica ?? log
        } catch {
            log.close()
            throw error
        }
        self.path = path
        self.log = log
        self.fileSystem = fileSystem
    }

    init(_ damaged: SalvagedDirectory, _ filled: FilledLog) throws(RaftError) {
        (log, path, fileSystem) = (damaged.log, damaged.log.path, damaged.log.fileSystem)
        (entries, recovered, snapshots) = (filled, filled.recovered, filled.snapshot.map { [$0] } ?? [])
        survivor = try Survivor(
            cluster: log.identity.cluster, node: damaged.node, recovered: recovered,
            snapshots: snapshots.map(\.manifest),
            met: { damaged.peers?.incarnation(of: $0) }, isReadable: { _ in true })
    }

    /// Reports a damaged snapshot. It may hold entries that the log does not.
    private static func damaged(_ error: RaftError) -> RaftError {
        RaftError(
            .corrupt,
            "\(error.message): a damaged snapshot. Nothing was changed. Move the file away only if you can afford to lose its data"
        )
    }

    /// Newest first.
    var manifests: [SnapshotManifest] { snapshots.map(\.manifest) }

    func reader(of id: SnapshotID) throws -> any SnapshotReader {
        try Self.reader(of: id, among: snapshots, fileSystem)
    }

    private static func reader(
        of id: SnapshotID, among snapshots: [(file: String, manifest: SnapshotManifest)],
        _ fileSystem: any StorageFileSystem
    ) throws -> any SnapshotReader {
        guard let found = snapshots.first(where: { $0.manifest.id == id }) else {
            throw RaftError(.storage, "there is no snapshot \(id) in this directory")
        }
        return try SnapshotFileReader(found.file, fileSystem: fileSystem)
    }

    /// Releases the directory's lock.
    package func close() { log.close() }

    deinit { log.close() }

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
