package import Raft

/// A recovery from the permanent loss of a quorum: makes the plan and carries it out. See `RecoveryPlan`.
///
/// The survivor's data is only read. The result is written to another directory. Once everything in it is durable, the old
/// directory is marked, so that no node starts on it again. Only then does the new one become a data directory, so there
/// are never two. After a crash, call ``finish(data:into:fileSystem:)``, and recover again if that returns false.
///
/// Sessions continue if the survivor knew them, and no session id is reused. The caller asks the old members, and passes
/// their answers to `RecoveryPlan.check(against:)`, before it applies the recovery.
package final class OfflineRecovery: Sendable {
    package let plan: RecoveryPlan
    package let succession: Succession?
    private let sources: RecoverySources

    /// What is damaged, and which member fills each gap. If there is any, the recovery needs the compared directories.
    package var damageNotes: [String] { sources.notes }

    /// Locks and reads the directories. Changes nothing.
    ///
    /// - Parameters:
    ///   - data: the directory to recover from.
    ///   - others: the data directories of all other members that are still available. They fill the gaps that damage has left.
    ///   - address: the node's new address; nil keeps the old one.
    ///   - fileSystem: the file system of these directories.
    ///   - generator: the random source for the new incarnation and the new cluster generation id.
    /// - Throws: as ``OfflineDirectory/init(_:fileSystem:)`` and
    ///   `RecoveryPlan.init(of:comparing:address:incarnation:mark:)`. `.wrongDirectory` if the generation in `data` was
    ///   superseded, or was already recovered from.
    package convenience init(
        data: String, comparing others: [String] = [], address: String? = nil,
        fileSystem: any StorageFileSystem = POSIXFileSystem(), using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        try self.init(
            .open(data, comparing: others, fileSystem: fileSystem), address: address, gap: nil,
            Succession(supersedesSource: true), using: &generator)
    }

    /// - Parameter acceptsLoss: see `RecoveryRule`.
    package convenience init(
        data: String, comparing others: [String], address: String?, acceptsLoss: Bool,
        succession: Succession = Succession(supersedesSource: true),
        fileSystem: any StorageFileSystem = POSIXFileSystem(), using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        try self.init(
            .open(
                data, comparing: others, acceptsLoss: acceptsLoss, isDrill: succession.isDrill, fileSystem: fileSystem),
            address: address,
            gap: nil, succession.now(), using: &generator)
    }

    /// - Parameter gap: how many indices the new log skips after the end of the old one.
    package convenience init(
        data: String, comparing others: [String] = [], gap: UInt64, acceptsLoss: Bool = false,
        succession: Succession? = nil,
        fileSystem: any StorageFileSystem, using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        try self.init(
            .open(data, comparing: others, acceptsLoss: acceptsLoss, fileSystem: fileSystem), address: nil, gap: gap,
            succession,
            using: &generator)
    }

    private init(
        _ sources: RecoverySources, address: String?, gap: UInt64?, _ succession: Succession?,
        using generator: inout some RandomNumberGenerator
    ) throws(RaftError) {
        let survivor = sources.source.survivor
        plan = try RecoveryPlan(
            of: survivor, comparing: sources.others, address: address,
            incarnation: Incarnation(rawValue: .random(in: 1...UInt64.max, using: &generator)),
            mark: .random(in: 1...UInt64.max, using: &generator), gap: gap,
            condition: sources.condition, foreign: sources.foreign,
            succession: succession)
        self.succession = succession
        self.sources = sources
    }

    /// Carries out the recovery.
    ///
    /// - Parameters:
    ///   - path: the new data directory: absent or empty.
    ///   - machine: creates an empty state machine. Called once.
    ///   - settings: the configuration for applying entries: batch size and session limits.
    ///   - progress: called from time to time with the last entry read from the log, or with the bytes of state written
    ///     so far.
    /// - Throws: `.wrongDirectory` when `path` is not free; `.corrupt`, `.storage`, `.stateMachine`, `.snapshotFailed`.
    ///   After an error, continue as after a crash.
    package func apply<Machine: StateMachine>(
        into path: String, settings: Configuration, machine: () throws -> sending Machine,
        progress: @escaping @Sendable (Progress) -> Void = { _ in }
    ) throws(RaftError) {
        try apply(into: path, as: plan.configuration, settings: settings, machine: machine, progress: progress)
    }

    /// - Parameter configuration: that of the plan, with what the state machine needs in it.
    package func apply<Machine: StateMachine>(
        into path: String, as configuration: ClusterConfiguration, settings: Configuration,
        machine: () throws -> sending Machine, progress: @escaping @Sendable (Progress) -> Void
    ) throws(RaftError) {
        let path = withoutTrailingSlashes(path)
        let (plan, source) = (plan, sources.source)
        var settings = settings
        settings.skippedEntries.formUnion(try source.log.skippedEntries())
        let identity = Identity(
            cluster: plan.survivor.cluster, node: plan.survivor.node, incarnation: plan.incarnation)
        let directory = try DataDirectory.found(
            path, identity: identity, state: plan.hardState, fileSystem: source.fileSystem
        ) { snapshots throws(RaftError) in
            // A node can start on the new directory as soon as it is complete, so these must be there by then.
            try RevocationFile.pass(from: sources.pathsOfRevocations, to: path, source.fileSystem)
            // The node keeps its recorded zone, so it must notice if it now runs in another one.
            if let zone = plan.survivor.zoneSetting {
                do {
                    try PeerFile(directory: path, fileSystem: source.fileSystem).remember(zone, of: .zoneKey)
                } catch {
                    throw RaftError(error, or: .storage)
                }
            }
            let made: Machine
            do { made = try machine() } catch {
                throw RaftError(error, or: .stateMachine)
            }
            _ = try OfflineReplay.writeSnapshot(
                of: made, log: WatchedLog(source.entries) { progress(.applying($0, of: source.survivor.last.index)) },
                scanned: source.entries, recovered: source.recovered, manifests: source.manifests,
                to: RecoveryStore(
                    source.manifests, read: source.reader, into: snapshots,
                    rewrite: { state throws(RaftError) in
                        var manifest = try plan.manifest(of: state)
                        manifest.configuration = configuration
                        return manifest
                    },
                    progress: { progress(.writing($0)) }),
                as: SnapshotID(builder: plan.incarnation, number: 1), settings: settings,
                acceptsLoss: plan.acceptsLoss)
        } willCommit: { () throws(RaftError) in
            guard succession?.isDrill != true else { return }
            try EndMark(in: source.path, fileSystem: source.fileSystem).leave(recoveredInto: path, as: plan.incarnation)
        }
        directory.close()
    }

    /// Keeps the revocations of all members beside a directory that their program will recover into later. The compared
    /// directories may be gone by then.
    package func keepRevocations(beside path: String) throws(RaftError) {
        try RevocationFile.pass(from: sources.pathsOfRevocations, to: path, isUnborn: true, sources.source.fileSystem)
    }

    /// The progress of a recovery.
    package enum Progress: Hashable, Sendable {
        /// Entries through this one have been read and are being applied.
        case applying(LogIndex, of: LogIndex)
        /// This many bytes of state have been written.
        case writing(UInt64)
    }

    /// Finishes a recovery that was interrupted after it had written the new directory.
    ///
    /// - Returns: whether `path` holds the result of a recovery from `data`.
    /// - Throws: as ``OfflineDirectory/init(_:fileSystem:)``.
    package static func finish(
        data: String, into path: String, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> Bool {
        try finish(data: data, into: path, isDrill: false, fileSystem: fileSystem)
    }

    /// - Parameters:
    ///   - isDrill: whether a drill is wanted. Neither kind of result passes for the other.
    ///   - wasEmpty: whether `path` is known to have been empty when this recovery began.
    package static func finish(
        data: String, into path: String, isDrill: Bool, wasEmpty: Bool = false,
        fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> Bool {
        let (data, path) = (withoutTrailingSlashes(data), withoutTrailingSlashes(path))
        guard case .ours(let old) = try DataDirectory.contents(of: data, fileSystem: fileSystem),
            let result = try snapshot(in: path, recoveredFrom: old, fileSystem)
        else { return false }
        let mark = try EndMark(in: data, fileSystem: fileSystem).read()
        if case .recovered(_, let named)? = mark, named == result.id.builder,
            try DataDirectory.isUnfinished(path, fileSystem)
        {
            // The process may have died before the mark's name was durable.
            try fileSystem.syncDirectory(data)
            let identity = Identity(cluster: old.cluster, node: old.node, incarnation: result.id.builder)
            try DataDirectory.commit(path, identity: identity, fileSystem: fileSystem)
        }
        // A real recovery of a drill is a drill too, but it has superseded its source.
        let holdsDrill = result.bootstrap.map(Succession.isDrill) == true && result.configuration.ancestors.isEmpty
        guard case .ours(let new) = try DataDirectory.contents(of: path, fileSystem: fileSystem),
            new.cluster == old.cluster, new.node == old.node, holdsDrill == isDrill
        else { return false }
        // A drill leaves no mark, and the result may be that of an older copy.
        if isDrill { return wasEmpty || isUnused(result, in: path, ofAllIn: data, fileSystem) }
        if case .recovered(_, let named)? = mark { return named == nil || named == new.incarnation }
        return try finishUnmarked(data, into: path, as: new.incarnation, result, wasEmpty: wasEmpty, fileSystem)
    }

    /// Returns a snapshot in `path` that lists the old incarnation as removed, as every one after its recovery does.
    private static func snapshot(
        in path: String, recoveredFrom old: Identity, _ fileSystem: any StorageFileSystem
    ) throws(RaftError) -> SnapshotManifest? {
        guard try fileSystem.kind(of: path) == .directory, try fileSystem.kind(of: path + "/snapshots") == .directory
        else { return nil }
        let removed = ClusterConfiguration.Removed(id: old.node, incarnation: old.incarnation)
        return try SnapshotDirectory.inspect(path, verifies: false, fileSystem: fileSystem)
            .compactMap { try? $0.manifest.get() }.first { $0.configuration.removed.contains(removed) }
    }

    /// Whether no node has run on a result, and it begins exactly where a recovery of the present `data` would.
    static func isUnused(
        _ result: SnapshotManifest, in path: String, ofAllIn data: String, _ fileSystem: any StorageFileSystem
    ) -> Bool {
        guard (try? OfflineLog(path, fileSystem: fileSystem))?.last == .zero, let mark = result.bootstrap,
            let survivor = try? OfflineDirectory(data, fileSystem: fileSystem).survivor
        else { return false }
        let plan = try? RecoveryPlan(of: survivor, incarnation: result.id.builder, mark: mark)
        return plan?.id.index == result.last.index
    }

    /// Releases the locks of all directories.
    package func close() { sources.close() }
}

/// Writes a snapshot, and commits it with a rewritten manifest.
final class RewritingWriter: SnapshotWriter {
    private let inner: any SnapshotWriter
    private let rewrite: @Sendable (SnapshotManifest) throws(RaftError) -> SnapshotManifest
    private let progress: @Sendable (UInt64) -> Void

    init(
        _ inner: any SnapshotWriter,
        rewrite: @escaping @Sendable (SnapshotManifest) throws(RaftError) -> SnapshotManifest,
        progress: @escaping @Sendable (UInt64) -> Void
    ) {
        self.inner = inner
        self.rewrite = rewrite
        self.progress = progress
    }

    var byteCount: UInt64 { inner.byteCount }
    var checksum: UInt32 { inner.checksum }
    func write(_ bytes: ArraySlice<UInt8>) throws {
        try inner.write(bytes)
        progress(inner.byteCount)
    }
    func commit(_ manifest: SnapshotManifest) throws { try inner.commit(try rewrite(manifest)) }
    func abandon() { inner.abandon() }
}

/// Reports how far a log has been read.
private final class WatchedLog: LogStore {
    private let inner: any LogStore
    private let watch: @Sendable (LogIndex) -> Void

    init(_ inner: any LogStore, _ watch: @escaping @Sendable (LogIndex) -> Void) {
        self.inner = inner
        self.watch = watch
    }

    func open() throws -> RecoveredLog { try inner.open() }
    func write(_ operations: [LogOperation]) throws { try inner.write(operations) }
    func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        let batch = try inner.read(from: first, through: last, maximumBytes: maximumBytes)
        watch(batch.lastIndex)
        return batch
    }
    var shortage: RaftError? { inner.shortage }
    func close() { inner.close() }
}
