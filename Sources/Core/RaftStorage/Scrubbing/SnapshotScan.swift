internal import Raft

/// Rereads one snapshot of a running node, 1 MiB at a time.
struct SnapshotScan {
    let manifest: SnapshotManifest
    let store: SnapshotDirectory
    let owner: Incarnation
    private var reader: SnapshotFileReader?
    private(set) var offset = 0
    private(set) var isDone = false
    private(set) var damage: RaftError?

    init(of manifest: SnapshotManifest, in store: SnapshotDirectory, owner: Incarnation) {
        (self.manifest, self.store, self.owner) = (manifest, store, owner)
    }

    var path: String { store.file(of: manifest) }
    /// A snapshot leaves its store before its file is removed.
    var isInUse: Bool { store.current.contains { $0.id == manifest.id } }
    var isIntact: Bool { isDone && damage == nil }

    /// - Throws: if the file cannot be opened, for a reason other than damage.
    mutating func step() throws(RaftError) {
        do {
            let reader = try reader ?? open()
            self.reader = reader
            offset += try reader.read(at: UInt64(offset), maximumBytes: 1 << 20).count
            isDone = offset >= manifest.byteCount
            if isDone { reader.dropCache() }
        } catch {
            let error = RaftError(error, or: .storage)
            guard error.code == .corrupt || reader != nil else { throw error }
            (isDone, damage) = (true, error)
        }
        if isDone { reader = nil }
    }

    private func open() throws(RaftError) -> SnapshotFileReader {
        let fileSystem = store.directory.fileSystem
        guard try fileSystem.kind(of: path) != nil else { throw RaftError(.corrupt, "\(path) is missing") }
        let reader = try SnapshotFileReader(path, fileSystem: fileSystem)
        reader.dropCache()
        return reader
    }
}
