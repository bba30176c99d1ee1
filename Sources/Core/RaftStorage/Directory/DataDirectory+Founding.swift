internal import Raft

// Data directories that begin with a snapshot: created by a recovery or a restore.

extension DataDirectory {
    static func unfinishedPath(_ path: String) -> String { path + "/unfinished" }

    /// Whether a recovery or a restore has begun to write this directory, and has not committed it.
    static func isUnfinished(_ path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) -> Bool {
        guard try fileSystem.kind(of: unfinishedPath(path)) != nil else { return false }
        return try fileSystem.kind(of: identityPath(path)) == nil
    }

    /// Creates a data directory whose log begins after a snapshot.
    ///
    /// The directory counts as a data directory only once everything in it is durable; until then no node starts on it.
    /// After a crash, the next call starts over.
    ///
    /// - Parameters:
    ///   - path: absent, empty, or left unfinished by an earlier call.
    ///   - state: the term and vote that the node begins with.
    ///   - fill: writes one snapshot to the store. An error that it throws ends the call.
    ///   - willCommit: called when everything but the identity is durable. From then on, ``commit(_:identity:fileSystem:)``
    ///     can complete the directory.
    /// - Returns: the directory, locked.
    /// - Throws: `.wrongDirectory` when `path` holds something else, or another process is using it;
    ///   `.invalidConfiguration`, `.storage`, and any error of `fill`.
    static func found(
        _ path: String, identity: Identity, state: HardState, fileSystem: any StorageFileSystem,
        fill: (SnapshotDirectory) throws(RaftError) -> Void, willCommit: () throws(RaftError) -> Void = {}
    ) throws(RaftError) -> DataDirectory {
        try checkNames(path, cluster: identity.cluster, node: identity.node)
        let path = withoutTrailingSlashes(path)
        try checkIsFree(path, fileSystem)
        try fileSystem.makeDirectories(path)
        let lock = try DirectoryLock(path, fileSystem)
        do throws(RaftError) {
            // Check again: another process may have created the directory before this one took the lock.
            try checkIsFree(path, fileSystem)
            try fileSystem.replace(unfinishedPath(path), with: Array("not whole; begin anew\n".utf8))
            let directory = DataDirectory(
                path: path, identity: identity, isNew: true, fileSystem: fileSystem, lock: lock)
            try directory.clearSnapshots()
            try directory.make(state: state) { () throws(RaftError) in
                let snapshots = SnapshotDirectory(directory: directory)
                do { _ = try snapshots.open() } catch {
                    throw RaftError(error, or: .storage)
                }
                try fill(snapshots)
                snapshots.close()
                try fileSystem.syncDirectory(path)
                try willCommit()
            }
            try fileSystem.remove(unfinishedPath(path))
            try fileSystem.syncDirectory(path)
            return directory
        } catch {
            lock.release()
            throw error
        }
    }

    /// Completes a directory that was interrupted after its `willCommit`.
    static func commit(_ path: String, identity: Identity, fileSystem: any StorageFileSystem) throws(RaftError) {
        let lock = try DirectoryLock(path, fileSystem)
        defer { lock.release() }
        try fileSystem.replace(identityPath(path), with: identity.encoded)
        try fileSystem.remove(unfinishedPath(path))
        try fileSystem.syncDirectory(path)
    }

    private static func checkIsFree(_ path: String, _ fileSystem: any StorageFileSystem) throws(RaftError) {
        if try isUnfinished(path, fileSystem) { return }
        let reason: String
        switch try contents(of: path, fileSystem: fileSystem) {
        case .empty: return
        case .ours(let identity): reason = "it holds the data of node \(identity.node) of cluster \(identity.cluster)"
        case .foreign(let why): reason = why
        }
        throw RaftError(
            .wrongDirectory, "\(path) is not empty: \(reason). Nothing was changed. Name an empty or absent directory.")
    }

    private func clearSnapshots() throws(RaftError) {
        let snapshots = path + "/snapshots"
        guard try fileSystem.kind(of: snapshots) != nil else { return }
        for name in try fileSystem.list(snapshots) { try fileSystem.remove(snapshots + "/" + name) }
        try fileSystem.syncDirectory(snapshots)
    }
}
