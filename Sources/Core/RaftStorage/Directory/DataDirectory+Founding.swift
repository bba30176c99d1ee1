internal import Raft

// Data directories that begin with a snapshot: created by a recovery or a restore. Also the file that retires the old
// directory after a recovery.

extension DataDirectory {
    static func unfinishedPath(_ path: String) -> String { path + "/unfinished" }
    static func retiringPath(_ path: String) -> String { path + "/retiring" }
    static func recoveredPath(_ path: String) -> String { path + "/recovered" }

    /// Creates a data directory whose log begins after a snapshot.
    ///
    /// The directory counts as a data directory only once everything in it is durable; until then no node starts on it.
    /// After a crash, the next call starts over.
    ///
    /// - Parameters:
    ///   - path: absent, empty, or left unfinished by an earlier call.
    ///   - state: the term and vote that the node begins with.
    ///   - fill: writes one snapshot to the store. An error that it throws ends the call.
    /// - Returns: the directory, locked.
    /// - Throws: `.wrongDirectory` when `path` holds something else, or another process is using it;
    ///   `.invalidConfiguration`, `.storage`, and any error of `fill`.
    static func found(
        _ path: String, identity: Identity, state: HardState, fileSystem: any FileSystem,
        fill: (SnapshotDirectory) throws(RaftError) -> Void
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
            }
            try fileSystem.remove(unfinishedPath(path))
            try fileSystem.syncDirectory(path)
            return directory
        } catch {
            lock.release()
            throw error
        }
    }

    private static func checkIsFree(_ path: String, _ fileSystem: any FileSystem) throws(RaftError) {
        if try fileSystem.kind(of: unfinishedPath(path)) != nil, try fileSystem.kind(of: identityPath(path)) == nil {
            return
        }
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

    /// - Throws: `.wrongDirectory` when the cluster was recovered from this directory into another one.
    static func checkInUse(_ path: String, _ fileSystem: any FileSystem) throws(RaftError) {
        guard let successor = try successor(of: path, fileSystem) else { return }
        throw RaftError(
            .wrongDirectory,
            "\(path): the cluster was recovered from this directory into \(successor), so no node may start on it again. Nothing was changed. Start the node on \(successor)."
        )
    }

    /// The directory that a recovery from this one wrote; nil when there was no recovery.
    static func successor(of path: String, _ fileSystem: any FileSystem) throws(RaftError) -> String? {
        guard try fileSystem.kind(of: recoveredPath(path)) == .file else { return nil }
        let file = try fileSystem.open(recoveredPath(path), .read)
        defer { file.close() }
        let line = try file.bytes(0..<4096).prefix { $0 != 10 }
        return String(decoding: line, as: UTF8.self)
    }
}
