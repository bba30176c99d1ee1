package import Raft

/// A backup: a snapshot in a file outside any data directory. The bytes are those of a snapshot in a data directory, so
/// a copy of such a file works too. The file's name does not matter.
package final class SavedSnapshot: Sendable {
    package let path: String
    package let reader: any SnapshotReader
    private let file: SnapshotFileReader

    /// What the snapshot contains.
    package var manifest: SnapshotManifest { reader.manifest }

    package var label: BackupLabel? { file.label }

    /// - Throws: `.corrupt`, `.storage`.
    package func revocations() throws(RaftError) -> BackupRevocations { try file.revocations() }

    /// - Throws: `.corrupt` when the file is not a snapshot or is incomplete; `.storage`. The state's checksums are
    ///   verified only when it is read.
    package init(_ path: String, fileSystem: any StorageFileSystem = POSIXFileSystem()) throws(RaftError) {
        switch try fileSystem.kind(of: path) {
        case nil: throw RaftError(.storage, "there is no file \(path); name one that `raft snapshot save` wrote")
        case .file: break
        default: throw RaftError(.storage, "\(path) is not a file; name one that `raft snapshot save` wrote")
        }
        self.path = path
        do throws(RaftError) {
            file = try SnapshotFileReader(path, isNamed: false, fileSystem: fileSystem)
            reader = file
        } catch {
            guard error.code == .corrupt else { throw error }
            if let format = ForeignFormat(path: path, fileSystem: fileSystem) {
                throw RaftError(.corrupt, "\(path) \(format.advice)")
            }
            throw RaftError(.corrupt, "\(error.message); this is not a saved snapshot, or it is incomplete")
        }
    }

    /// Reads the whole snapshot and verifies its checksums.
    ///
    /// - Throws: `.corrupt` unless every byte is as it was written; `.storage`.
    package func verify() throws(RaftError) {
        do { try reader.verify() } catch { throw RaftError(error, or: .storage) }
        _ = try revocations()
    }

    /// Like ``verify()``, for a file whose manifest this release may be unable to decode.
    package static func verify(_ path: String, isCopyOf manifest: EncodedManifest) throws(RaftError) {
        try SnapshotFile.verify(path, isCopyOf: manifest, POSIXFileSystem())
    }

    /// Returns a writer for a new file. The file gets its name once it is complete and durable. Until then it is called
    /// `PATH.tmp`, and another call starts it over.
    ///
    /// With `replacing`, an existing file is replaced once the new one is complete.
    /// - Throws: `.storage` when `path` already exists, when its directory does not, or when another process is writing
    ///   the same file.
    package static func write(
        _ path: String, replacing: Bool, fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> any SnapshotWriter {
        try write(path, replacing: replacing, label: nil, fileSystem: fileSystem)
    }

    /// The same for a file that has a ``label`` and ``revocations()``.
    package static func write(
        _ path: String, replacing: Bool, label: BackupLabel?, revocations: BackupRevocations = BackupRevocations(),
        fileSystem: any StorageFileSystem = POSIXFileSystem()
    ) throws(RaftError) -> any SnapshotCopier {
        switch try fileSystem.kind(of: path) {
        case nil: break
        case .file where replacing: break
        case .file:
            throw RaftError(
                .storage, "the file \(path) already exists; name another, or allow it to be replaced",
                cause: FileProblem.exists(path))
        default: throw RaftError(.storage, "\(path) exists and is not a file; name a file to write")
        }
        let directory = parentDirectory(of: path)
        guard try fileSystem.kind(of: directory) == .directory else {
            throw RaftError(.storage, "there is no directory \(directory); create it, or name a file elsewhere")
        }
        let name = String(path[(path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex)...])
        let temporary = name + ".tmp"
        let lock = try fileSystem.open(directory + "/" + temporary, .createOrKeep)
        guard try lock.tryLock() else {
            lock.close()
            throw RaftError(.storage, "another process is already writing \(path); wait for it, or name another file")
        }
        return try SnapshotFileWriter(
            temporary: temporary, in: directory, fileSystem: fileSystem, label: label, revocations: revocations,
            name: name,
            // This closure keeps the lock held for as long as the writer exists.
            onCommit: { _ in lock.close() })
    }

    /// Returns a writer that sends a saved snapshot to a destination that takes bytes in order, such as a pipe.
    ///
    /// The receiver finds out whether the snapshot is complete by reading it as a ``SavedSnapshot``.
    ///
    /// - Parameter write: takes the next bytes. The writer throws its errors.
    package static func write(
        _ write: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void
    ) throws(RaftError) -> any SnapshotWriter {
        try Self.write(label: nil, write)
    }

    /// The same for a backup that has a ``label`` and ``revocations()``.
    package static func write(
        label: BackupLabel?, revocations: BackupRevocations = BackupRevocations(),
        _ write: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void
    ) throws(RaftError) -> any SnapshotCopier {
        try SnapshotFileWriter(
            temporary: "stream", in: ".", fileSystem: ByteStream(write), isReadable: false, label: label,
            revocations: revocations,
            name: "stream", onCommit: { _ in })
    }
}

/// Writes a backup, also of a node that runs a later release.
package protocol SnapshotCopier: SnapshotWriter {
    /// Like `commit(_:)`, but stores the manifest as it is, without decoding it.
    func commit(copying manifest: EncodedManifest) throws
}

/// A file system with a single file that can only be written in order, from beginning to end.
private final class ByteStream: StorageFileSystem, StorageFile {
    let path = "the snapshot"
    let processID = 0
    private let take: @Sendable ([UInt8]) throws(RaftError) -> Void
    private let count = Locked(0)

    init(_ take: @escaping @Sendable ([UInt8]) throws(RaftError) -> Void) { self.take = take }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        guard count.withLock({ $0 }) == offset else {
            throw RaftError(.storage, "a stream can only be written in order")
        }
        try take(Array(bytes))
        count.withLock { $0 += bytes.count }
    }

    func size() throws(RaftError) -> Int { count.withLock { $0 } }
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int { 0 }
    func sync() throws(RaftError) {}
    func tryLock() throws(RaftError) -> Bool { true }
    func close() {}

    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile { self }
    func kind(of path: String) throws(RaftError) -> FileKind? { nil }
    func rename(_ path: String, to newPath: String) throws(RaftError) {}
    func remove(_ path: String) throws(RaftError) {}
    func list(_ directory: String) throws(RaftError) -> [String] { [] }
    func makeDirectory(_ path: String) throws(RaftError) {}
    func syncDirectory(_ path: String) throws(RaftError) {}
}
