public import Raft
internal import RaftStorage
internal import RaftTransport

/// What ``RaftNode/saveBackup(to:replacing:timeout:)`` needs of the process that runs the node.
struct BackupParts: Sendable {
    let snapshots: SnapshotDirectory
    let revocations: @Sendable () -> BackupRevocations
}

extension RaftNode {
    /// Saves a backup with every write that was acknowledged before, as `raft snapshot save` does. Call it at any member
    /// except a witness. Reads and writes continue meanwhile.
    ///
    /// The data is written to `PATH.tmp`, which is renamed once it is complete and durable. Then the file is read again to
    /// verify its checksums. It is not encrypted.
    ///
    /// - Parameters:
    ///   - path: The file to write. Its directory must exist.
    ///   - replacing: Whether to replace an existing file, once the new one is complete.
    ///   - timeout: How long this node may take to apply all acknowledged writes. Making and writing the snapshot has no limit.
    /// - Returns: The last entry in the backup, and the size of its state.
    /// - Throws:
    ///   - `RaftError.Code.notLeader` while there is no leader, `RaftError.Code.deadlineExceeded`,
    ///     `RaftError.Code.unavailable`, `RaftError.Code.overloaded`: the node cannot confirm that it has every write.
    ///   - `RaftError.Code.snapshotFailed` at a witness, or if the state machine makes no snapshot.
    ///   - `RaftError.Code.storage`, `RaftError.Code.outOfSpace`, `RaftError.Code.corrupt`: the file cannot be written
    ///     or verified.
    ///   - `RaftError.Code.invalidConfiguration` for a node that was assembled from parts, or is a replica on a host.
    ///   - `RaftError.Code.stopped`, `RaftError.Code.cancelled`.
    @discardableResult
    public func saveBackup(
        to path: String, replacing: Bool = false, timeout: Duration = RaftNode.defaultTimeout
    ) async throws(RaftError) -> SnapshotManifest {
        guard let parts = settings.environment.backupParts as? BackupParts else {
            throw RaftError(
                .invalidConfiguration,
                "saveBackup needs a node with a data directory of its own, as withRaftNode opens it; with your own stores, call triggerSnapshot() and copy that snapshot to SavedSnapshot.write"
            )
        }
        guard !settings.environment.isWitness else {
            throw RaftError(
                .snapshotFailed, "node \(settings.id) is a witness and holds no data; save from another member")
        }
        guard !Task.isCancelled else { throw RaftError(.cancelled, "the calling task was cancelled") }
        // The thread is this call's own: the file system may hang, and the node's threads may end meanwhile.
        let thread = ThreadLoop(name: "raft-save", isBackground: true)
        defer { thread.stop() }
        let (results, continuation) = AsyncStream.makeStream(of: Result<SnapshotManifest, RaftError>.self)
        let isCancelled = Locked(false)
        let cluster = settings.cluster
        let cancelRead = makeCompleteSnapshot(timeout: timeout) { built in
            thread.post(
                Block {
                    continuation.yield(
                        Result { () throws(RaftError) in
                            try parts.save(built.get(), of: cluster, to: path, replacing: replacing, isCancelled)
                        })
                })
        }
        for await result in results { return try result.get() }
        isCancelled.withLock { $0 = true }
        cancelRead()
        throw BackupParts.cancellation
    }

    /// Makes a snapshot with every acknowledged write. It reads first, because a new leader does not know yet what its
    /// predecessor has committed.
    ///
    /// - Returns: a function that cancels the read.
    @discardableResult
    func makeCompleteSnapshot(
        timeout: Duration, _ done: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void
    ) -> @Sendable () -> Void {
        readStateWithIndex(.linearizable, timeout: timeout) { [weak self] _, _ in
            self?.triggerSnapshot(completion: done)
        } failure: { error in
            done(.failure(error))
        }
    }
}

extension BackupParts {
    fileprivate static var cancellation: RaftError {
        RaftError(.cancelled, "the calling task was cancelled; the backup may still be completed", outcome: .unknown)
    }

    /// Blocks until the file is written and verified.
    fileprivate func save(
        _ manifest: SnapshotManifest, of cluster: String, to path: String, replacing: Bool, _ isCancelled: Locked<Bool>
    ) throws(RaftError) -> SnapshotManifest {
        do {
            try BackupFolder.save(
                SnapshotSource(snapshots.reader(of: manifest.id)), to: path, replacing: replacing,
                label: BackupLabel(time: TLSContext.now, cluster: cluster), revocations: revocations()
            ) { () throws(RaftError) in
                if isCancelled.withLock({ $0 }) { throw Self.cancellation }
            }
        } catch {
            throw RaftError(error, or: .storage)
        }
        return manifest
    }
}
