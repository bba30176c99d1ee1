package import Raft

/// A file system that reports the duration of each sync of the log, which every write waits for.
package struct TimedFileSystem: StorageFileSystem {
    private let base: any StorageFileSystem
    private let onSync: @Sendable (Duration) -> Void

    /// `onSync` is called after each sync of a log segment, on the thread that synced; it must not block.
    package init(_ base: any StorageFileSystem, onSync: @escaping @Sendable (Duration) -> Void) {
        self.base = base
        self.onSync = onSync
    }

    package var processID: Int { base.processID }
    package func kind(of path: String) throws(RaftError) -> FileKind? { try base.kind(of: path) }
    package func rename(_ path: String, to newPath: String) throws(RaftError) { try base.rename(path, to: newPath) }
    /// Forwards to the underlying file system: the removal is durable once the directory is synced.
    package func remove(_ path: String) throws(RaftError) { try base.remove(path) }
    package func list(_ directory: String) throws(RaftError) -> [String] { try base.list(directory) }
    package func makeDirectory(_ path: String) throws(RaftError) { try base.makeDirectory(path) }
    /// Forwards to the underlying file system. Not timed: a segment's name is durable before entries are written to it.
    package func syncDirectory(_ path: String) throws(RaftError) { try base.syncDirectory(path) }

    package func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        let file = try base.open(path, mode)
        let name = String(path[(path.lastIndex(of: "/").map { path.index(after: $0) } ?? path.startIndex)...])
        // A segment that is being created in advance has another name, and no write waits for it.
        return Segment.number(in: name) == nil ? file : TimedFile(file, onSync)
    }
}

private final class TimedFile: StorageFile, CachedFile {
    private let base: any StorageFile
    private let onSync: @Sendable (Duration) -> Void
    init(_ base: any StorageFile, _ onSync: @escaping @Sendable (Duration) -> Void) {
        self.base = base
        self.onSync = onSync
    }

    var path: String { base.path }
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int {
        try base.read(into: buffer, at: offset)
    }
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        try base.write(bytes, at: offset)
    }
    func size() throws(RaftError) -> Int { try base.size() }
    func sync() throws(RaftError) {
        let start = ContinuousClock.now
        try base.sync()
        onSync(ContinuousClock.now - start)
    }
    func writeBack(_ range: Range<Int>) throws(RaftError) { try base.writeBack(range) }
    func evict(upTo end: Int) { base.dropCache(upTo: end) }
    func tryLock() throws(RaftError) -> Bool { try base.tryLock() }
    func close() { base.close() }
}
