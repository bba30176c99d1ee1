public import Raft

/// The data directory of a stopped node, opened read-only. It is locked, so that the node cannot start meanwhile.
public final class OfflineDirectory: Sendable {
    public let path: String
    /// What the directory's data says about its cluster.
    public let survivor: Survivor
    let recovered: RecoveredLog
    /// Newest first.
    private let snapshots: [(file: String, manifest: SnapshotManifest)]
    let log: OfflineLog
    let fileSystem: any FileSystem

    /// - Throws: `.wrongDirectory` when the path is not a data directory, has a newer format, is in use, or was already
    ///   recovered from; `.corrupt` when anything in it is damaged; `.storage`.
    public convenience init(
        _ path: String, fileSystem: any FileSystem = POSIXFileSystem()
    ) throws(RaftError) {
        try self.init(path, evenIfRecovered: false, fileSystem: fileSystem)
    }

    /// - Parameter evenIfRecovered: whether to open a directory that was already recovered from, to finish that
    ///   recovery.
    init(_ path: String, evenIfRecovered: Bool, fileSystem: any FileSystem) throws(RaftError) {
        if !evenIfRecovered { try DataDirectory.checkInUse(withoutTrailingSlashes(path), fileSystem) }
        let log = try OfflineLog(path, fileSystem: fileSystem)
        let (path, identity) = (log.path, log.identity)
        do throws(RaftError) {
            try identity.checkIsOfNode(
                path,
                advice: "Start the host, and use `raft group recover`.")
            let recovered = try log.open()
            var found: [(file: String, manifest: SnapshotManifest)] = []
            for (file, manifest) in try SnapshotDirectory.inspect(path, verifies: false, fileSystem: fileSystem) {
                do throws(RaftError) { found.append((file, try manifest.get())) } catch {
                    throw Self.damaged(error)
                }
            }
            found.sort { $0.manifest.last.index > $1.manifest.last.index }
            let peers = try PeerFile(directory: path, fileSystem: fileSystem)
            var damage: RaftError?
            survivor = try Survivor(
                cluster: identity.cluster, node: identity.node, recovered: recovered, snapshots: found.map(\.manifest),
                met: { peers.incarnation(of: $0) },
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
        } catch {
            log.close()
            throw error
        }
        self.path = path
        self.log = log
        self.fileSystem = fileSystem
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
        of id: SnapshotID, among snapshots: [(file: String, manifest: SnapshotManifest)], _ fileSystem: any FileSystem
    ) throws -> any SnapshotReader {
        guard let found = snapshots.first(where: { $0.manifest.id == id }) else {
            throw RaftError(.storage, "there is no snapshot \(id) in this directory")
        }
        return try SnapshotFileReader(found.file, fileSystem: fileSystem)
    }

    /// Records, durably, that the cluster was recovered into `successor`. No node starts on this directory any more.
    func retire(to successor: String) throws(RaftError) {
        try fileSystem.replace(DataDirectory.recoveredPath(path), with: Array((successor + "\n").utf8))
    }

    /// Releases the directory's lock.
    public func close() { log.close() }

    deinit { log.close() }
}
