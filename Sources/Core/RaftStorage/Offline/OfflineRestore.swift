package import Raft

/// Creates the data directory of one member of a new cluster from a saved snapshot: see `RestorePlan`.
///
/// The file is only read. The directory becomes a data directory only once everything in it is durable. After a crash,
/// the same call starts over.
package final class OfflineRestore: Sendable {
    package let plan: RestorePlan
    package let succession: Succession
    private let source: SavedSnapshot
    private let fileSystem: any StorageFileSystem

    /// Reads the snapshot's manifest. Changes nothing.
    ///
    /// `generator` is the random source for the new incarnation.
    /// - Throws: as ``SavedSnapshot/init(_:fileSystem:)`` and
    ///   `RestorePlan.init(of:cluster:node:members:incarnation:attempt:)`.
    package convenience init(
        _ file: String, cluster: String, node: NodeID, members: ClusterConfiguration, attempt: UInt64 = 1,
        fileSystem: any StorageFileSystem = POSIXFileSystem(), using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        try self.init(
            file, cluster: cluster, node: node, members: members, attempt: attempt,
            succession: Succession(supersedesSource: false), fileSystem: fileSystem, using: &generator)
    }

    package init(
        _ file: String, cluster: String, node: NodeID, members: ClusterConfiguration, attempt: UInt64,
        succession: Succession, fileSystem: any StorageFileSystem = POSIXFileSystem(),
        using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        self.succession = succession
        source = try SavedSnapshot(file, fileSystem: fileSystem)
        guard !HostBackup.isOfHosts(source.manifest) else {
            throw RaftError(
                .invalidConfiguration, "\(file) is a backup of hosts; restore it with `raft snapshot restore`")
        }
        plan = try RestorePlan(
            of: source.manifest, cluster: cluster, node: node, members: members,
            incarnation: Incarnation(rawValue: .random(in: 1...UInt64.max, using: &generator)), attempt: attempt,
            succession)
        self.fileSystem = fileSystem
    }

    /// The progress of a restore.
    package enum Progress: Hashable, Sendable {
        /// The state machine has loaded this many bytes, to check that it accepts the snapshot.
        case checking(UInt64, of: UInt64)
        /// This many bytes have been written.
        case writing(UInt64, of: UInt64)
    }

    /// Carries out the restore.
    ///
    /// - Parameters:
    ///   - path: the new data directory: absent or empty.
    ///   - machine: creates an empty state machine. Called once. It loads the snapshot and is then discarded, so that a
    ///     file of a different state machine is refused here and not when the node starts.
    ///   - progress: called from time to time.
    /// - Throws: `.wrongDirectory` when `path` is not free; `.corrupt` when the file is damaged or belongs to a
    ///   different state machine; `.invalidConfiguration`, `.storage`, `.stateMachine`. After an error there is no new
    ///   data directory.
    package func apply<Machine: StateMachine>(
        into path: String, machine: () throws -> sending Machine,
        progress: @escaping @Sendable (Progress) -> Void = { _ in }
    ) throws(RaftError) {
        try apply(into: path, rewriting: false, machine: machine, progress: progress)
    }

    /// Carries out the restore, and optionally rewrites the state.
    ///
    /// - Parameters:
    ///   - configuration: replaces that of the plan.
    ///   - rewriting: whether the new cluster begins with the state as `machine` writes it, instead of the bytes of the file.
    package func apply<Machine: StateMachine>(
        into path: String, as configuration: ClusterConfiguration? = nil, rewriting: Bool,
        machine: () throws -> sending Machine,
        progress: @escaping @Sendable (Progress) -> Void = { _ in }
    ) throws(RaftError) {
        let (plan, reader) = (plan, source.reader)
        let count = reader.manifest.byteCount
        let identity = Identity(cluster: plan.cluster, node: plan.node, incarnation: plan.incarnation)
        let directory = try DataDirectory.found(
            path, identity: identity, state: plan.hardState, fileSystem: fileSystem
        ) { snapshots throws(RaftError) in
            try source.revocations().restore(into: snapshots.directory)
            do {
                let watched = WatchedSnapshot(reader) { progress(.checking($0, of: count)) }
                let writer = RewritingWriter(
                    try snapshots.begin(.own),
                    rewrite: { state in
                        var manifest = plan.manifest(of: state)
                        manifest.configuration = configuration ?? plan.configuration
                        return manifest
                    },
                    progress: { progress(.writing($0, of: max($0, count))) })
                let state = try OfflineReplay.takeOver(
                    watched, with: try machine(), rewritingTo: rewriting ? writer : nil)
                if !rewriting {
                    var contents = SnapshotContents(reader)
                    while let bytes = try contents.next() { try writer.write(bytes[...]) }
                }
                try writer.commit(state)
            } catch {
                throw RaftError(error, or: .stateMachine)
            }
        }
        directory.close()
    }
}

/// Reports how far a snapshot has been read.
private final class WatchedSnapshot: SnapshotReader {
    private let inner: any SnapshotReader
    private let watch: @Sendable (UInt64) -> Void
    var manifest: SnapshotManifest { inner.manifest }

    init(_ inner: any SnapshotReader, _ watch: @escaping @Sendable (UInt64) -> Void) {
        self.inner = inner
        self.watch = watch
    }

    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8] {
        let bytes = try inner.read(at: offset, maximumBytes: maximumBytes)
        watch(offset + UInt64(bytes.count))
        return bytes
    }
}
