public import Raft

/// The snapshots of one node, in its ``DataDirectory``; see `SnapshotFile`.
///
/// A snapshot gets its name after its bytes are durable, and is used only after its name is. An older snapshot is kept
/// until the log no longer continues from it.
public final class SnapshotDirectory: SnapshotStore {
    let directory: DataDirectory
    private let path: String
    /// Newest first.
    private let manifests = Locked<[SnapshotManifest]>([])
    /// Whether the folder is known to be durable; nil if ``open()`` makes it.
    private let isMade: Locked<Bool>?
    private let copy: ManifestCopy?

    private var fileSystem: any StorageFileSystem { directory.fileSystem }

    /// - Parameter directory: is locked during every write, even if the directory object was closed earlier.
    public convenience init(directory: DataDirectory) { self.init(directory: directory, copiesManifest: false) }

    /// - Parameter copiesManifest: whether to keep a ``ManifestCopy``.
    package init(directory: DataDirectory, copiesManifest: Bool) {
        self.directory = directory
        path = directory.path + "/snapshots"
        isMade = nil
        copy = copiesManifest ? ManifestCopy(directory: directory) : nil
    }

    /// For one of many groups. Its folder is made with its first snapshot, in a parent that is durable.
    init(directory: DataDirectory, folder: String) {
        self.directory = directory
        path = folder
        isMade = Locked(false)
        copy = nil
    }

    private static func temporaryName(_ origin: SnapshotOrigin) -> String {
        origin == .own ? "own.tmp" : "leader.tmp"
    }

    public func open() throws -> RecoveredSnapshots {
        let lock = try directory.locked()
        defer { lock.release() }
        var found = RecoveredSnapshots(manifests: [], damaged: [])
        if isMade != nil, try fileSystem.kind(of: path) == nil { return found }
        try fileSystem.makeDirectories(path)
        for name in try fileSystem.list(path) {
            if [SnapshotOrigin.own, .leader].contains(where: { Self.temporaryName($0) == name }) {
                try fileSystem.remove(path + "/" + name)
            } else if name.hasSuffix(SnapshotFile.suffix) {
                do throws(RaftError) {
                    found.manifests.append(try SnapshotFileReader(path + "/" + name, fileSystem: fileSystem).manifest)
                } catch {
                    guard error.code == .corrupt else { throw error }
                    found.damaged.append(error.message)
                    try fileSystem.rename(path + "/" + name, to: path + "/" + name + ".broken")
                }
            }
        }
        // The process that named a snapshot may have died before the name was durable.
        try fileSystem.syncDirectory(path)
        found.manifests.sort { $0.last.index > $1.last.index }
        manifests.withLock { $0 = found.manifests }
        found.lastManifest = copy?.read()
        if let newest = found.manifests.first, newest.last.index >= found.lastManifest?.last.index ?? 0 {
            copy?.write(newest)
        }
        return found
    }

    public func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        try isMade?.withLock { isMade in
            guard !isMade else { return }
            if try fileSystem.kind(of: path) == nil { try fileSystem.makeDirectory(path) }
            try fileSystem.syncDirectory(parentDirectory(of: path))
            isMade = true
        }
        do { return try makeWriter(origin) } catch {
            // Somebody may have removed the folder to make room.
            guard try fileSystem.kind(of: path) == nil else { throw error }
            try fileSystem.makeDirectories(path)
            return try makeWriter(origin)
        }
    }

    private func makeWriter(_ origin: SnapshotOrigin) throws(RaftError) -> SnapshotFileWriter {
        try SnapshotFileWriter(
            temporary: Self.temporaryName(origin), in: path, fileSystem: fileSystem, lock: try directory.locked(),
            gathers: origin == .own ? SnapshotFileWriter.gatheredBytes : 0, progress: progress.steps
        ) { [manifests, copy] manifest in
            guard let manifest else { return }
            manifests.withLock { manifests in
                manifests.removeAll { $0.id == manifest.id }
                let at = manifests.firstIndex { $0.last.index <= manifest.last.index } ?? manifests.endIndex
                manifests.insert(manifest, at: at)
                if at == 0 { copy?.write(manifest) }
            }
        }
    }

    public func reader(of id: SnapshotID) throws -> any SnapshotReader {
        guard let manifest = manifests.withLock({ $0.first { $0.id == id } }) else {
            throw RaftError(.storage, "there is no snapshot \(id) in \(path)")
        }
        return try SnapshotFileReader(path + "/" + SnapshotFile.name(of: manifest), fileSystem: fileSystem)
    }

    public func setAside(_ id: SnapshotID) throws {
        let lock = try directory.locked()
        defer { lock.release() }
        for manifest in take(where: { _, manifest in manifest.id == id }) {
            let file = path + "/" + SnapshotFile.name(of: manifest)
            try fileSystem.rename(file, to: file + ".broken")
        }
        try fileSystem.syncDirectory(path)
    }

    public func prune(endingBefore index: LogIndex) throws {
        let lock = try directory.locked()
        defer { lock.release() }
        let gone = take { position, manifest in position > 1 || (position == 1 && manifest.last.index < index) }
        for file in gone.map({ path + "/" + SnapshotFile.name(of: $0) }) {
            do { try fileSystem.remove(file) } catch { if try fileSystem.kind(of: file) != nil { throw error } }
        }
        if !gone.isEmpty { try fileSystem.syncDirectory(path) }
    }

    /// The snapshots in use, newest first.
    var current: [SnapshotManifest] { manifests.withLock { $0 } }

    func file(of manifest: SnapshotManifest) -> String { path + "/" + SnapshotFile.name(of: manifest) }

    /// Removes a damaged snapshot, once its replacement is verified.
    func remove(_ manifest: SnapshotManifest) throws(RaftError) {
        let lock = try directory.locked()
        defer { lock.release() }
        if try fileSystem.kind(of: file(of: manifest)) != nil { try fileSystem.remove(file(of: manifest)) }
        _ = take { $1.id == manifest.id }
        try fileSystem.syncDirectory(path)
    }

    private func take(where isGone: (Int, SnapshotManifest) -> Bool) -> [SnapshotManifest] {
        manifests.withLock { manifests in
            let gone = manifests.enumerated().filter { isGone($0.offset, $0.element) }.map(\.element)
            manifests.removeAll { gone.contains($0) }
            return gone
        }
    }

    public func close() { manifests.withLock { $0 = [] } }

    /// Replaces the snapshot that a restore has written with one without state. A restore does not know who will be a
    /// witness, and the node's own snapshots would replace it only after many writes.
    ///
    /// - Returns: whether there was one.
    func dropRestoredState() throws -> Bool {
        let restored = SnapshotID(builder: directory.identity.incarnation, number: 1)
        let found = try Self.inspect(directory.path, verifies: false, fileSystem: directory.fileSystem)
        guard let full = found.compactMap({ try? $0.manifest.get() }).first(where: { $0.id == restored }),
            full.byteCount > 0, full.last == full.configurationID, IndexGap.isBefore(full.last.index),
            // A recovery has one member, and no backup stands behind it.
            full.configuration.members.count > 1
        else { return false }
        let writer = try begin(.own)
        // `unfitnessAsBackup` knows it by its number.
        let empty = SnapshotManifest(
            id: SnapshotID(builder: restored.builder, number: 2), last: full.last, configuration: full.configuration,
            configurationID: full.configurationID, bootstrap: full.bootstrap, byteCount: 0, checksum: writer.checksum,
            sessionBytes: 0)
        try writer.commit(empty)
        _ = try reader(of: empty.id)
        try remove(full)
        return true
    }
}

extension SnapshotDirectory: ReplacedStateStore {
    private static let replacedName = "replaced"

    public var replacedStateStore: (any ReplacedStateStore)? { self }
    public var replacedStatePath: String { path + "/" + Self.replacedName }

    public func beginReplacedState() throws -> any SnapshotWriter {
        // The folder exists, because it holds the replacement.
        try SnapshotFileWriter(
            temporary: Self.temporaryName(.own), in: path, fileSystem: fileSystem, lock: try directory.locked(),
            name: Self.replacedName, onCommit: { _ in })
    }
}

extension SnapshotDirectory {
    /// Reads the manifests of the snapshots in a data directory, newest first. Changes nothing; the node may be
    /// running.
    ///
    /// With `verifies`, it also reads every byte and verifies its checksum.
    /// - Returns: for each file its manifest, or the error that makes it unusable.
    /// - Throws: `.wrongDirectory` when the path is not a data directory; `.storage` when it cannot be read.
    package static func inspect(
        _ directory: String, verifies: Bool, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> [(path: String, manifest: Result<SnapshotManifest, RaftError>)] {
        let path = withoutTrailingSlashes(directory) + "/snapshots"
        guard try fileSystem.kind(of: path) == .directory else {
            // A wrong path must not look like a node without snapshots.
            guard try fileSystem.kind(of: withoutTrailingSlashes(directory) + "/identity") == .file else {
                throw RaftError(
                    .wrongDirectory,
                    "\(directory) is not a data directory: it has no identity file; name the --data directory of a node"
                )
            }
            let groups = withoutTrailingSlashes(directory) + "/groups"
            guard try fileSystem.kind(of: groups) == .directory else { return [] }
            var found: [(path: String, manifest: Result<SnapshotManifest, RaftError>)] = []
            for name in try fileSystem.list(groups) where try fileSystem.kind(of: "\(groups)/\(name)") == .directory {
                found += try inspect(folder: "\(groups)/\(name)", verifies: verifies, fileSystem)
            }
            return found
        }
        return try inspect(folder: path, verifies: verifies, fileSystem)
    }

    /// Returns the last entry of the newest snapshot that fits and is intact. Changes nothing.
    static func verified(in folder: String, _ fileSystem: any StorageFileSystem, fits: (LogID) -> Bool)
        throws(RaftError)
        -> LogID?
    {
        guard try fileSystem.kind(of: folder) == .directory else { return nil }
        for (file, manifest) in try inspect(folder: folder, verifies: false, fileSystem) {
            do {
                guard case let last = try manifest.get().last, fits(last) else { continue }
                try SnapshotFileReader(file, fileSystem: fileSystem).verify()
                return last
            } catch {
                guard (error as? RaftError)?.code == .corrupt else { throw RaftError(error, or: .storage) }
            }
        }
        return nil
    }

    static func inspect(
        folder path: String, verifies: Bool, _ fileSystem: any StorageFileSystem
    ) throws(RaftError) -> [(path: String, manifest: Result<SnapshotManifest, RaftError>)] {
        var found: [(path: String, manifest: Result<SnapshotManifest, RaftError>)] = []
        for name in try fileSystem.list(path).reversed() where name.hasSuffix(SnapshotFile.suffix) {
            let file = path + "/" + name
            do {
                let reader = try SnapshotFileReader(file, fileSystem: fileSystem)
                if verifies { try reader.verify() }
                found.append((file, .success(reader.manifest)))
            } catch {
                found.append((file, .failure(RaftError(error, or: .storage))))
            }
        }
        return found
    }
}

extension SnapshotDirectory: ProgressReportingStore {
    package var progress: SnapshotProgress { directory.snapshotProgress }
}
