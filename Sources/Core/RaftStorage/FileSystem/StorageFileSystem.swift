package import Raft

/// How a file is opened.
package enum OpenMode: Hashable, Sendable {
    /// Reads an existing file.
    case read
    /// Reads and writes an existing file.
    case readWrite
    /// Reads and writes a file. Creates it if it does not exist, and keeps its contents if it does.
    case createOrKeep
    /// Reads and writes an empty file. Creates it if it does not exist, and truncates it if it does.
    case createEmpty
}

/// What a path names.
package enum FileKind: Hashable, Sendable {
    case file
    case directory
    /// A device, a socket, or anything else that does not belong in a data directory.
    case other
}

/// The file operations of this module. All of its disk access goes through this protocol.
///
/// ``POSIXFileSystem`` is the real implementation. A simulation keeps the files in memory and decides what survives a
/// crash. Calls are synchronous. A created, renamed or removed name is durable only after ``syncDirectory(_:)``, and
/// written bytes only after ``StorageFile/sync()``.
///
/// Every error has the code `.storage`, or `.outOfSpace` when only free space is missing, and names the operation, the
/// path and the system's reason.
package protocol StorageFileSystem: Sendable {
    /// Returns what `path` names, or nil when it does not exist.
    func kind(of path: String) throws(RaftError) -> FileKind?
    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile
    /// Renames a file, and atomically replaces `newPath` if it exists. Only a member that rejoins also renames directories,
    /// and moves names from one directory to another.
    func rename(_ path: String, to newPath: String) throws(RaftError)
    /// Removes a file, or an empty directory.
    func remove(_ path: String) throws(RaftError)
    /// Returns the names in a directory, sorted, without `.` and `..`.
    func list(_ directory: String) throws(RaftError) -> [String]
    /// Creates one directory that only its owner can access. Its parent must exist.
    func makeDirectory(_ path: String) throws(RaftError)
    func syncDirectory(_ path: String) throws(RaftError)
    /// The process that holds the locks taken through this file system.
    var processID: Int { get }
}

/// One open file. Safe to use from several threads at once, except for ``close()``.
package protocol StorageFile: AnyObject, Sendable {
    var path: String { get }
    /// Reads into `buffer`, beginning at `offset`.
    ///
    /// - Returns: how many bytes were read: fewer than asked for only at the end of the file.
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int
    /// Writes all of `bytes` at `offset`.
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError)
    /// Returns the file's size in bytes.
    func size() throws(RaftError) -> Int
    /// Returns once everything written is durable. Never retry after a failure: the kernel may have dropped the pages
    /// that it could not write.
    func sync() throws(RaftError)
    /// Starts writing this range to disk and waits until the kernel has written it, so that a later ``sync()`` has
    /// little left to do. Guarantees nothing: only ``sync()`` makes the bytes durable.
    ///
    /// - Throws: as ``sync()``. An error reported here is not reported again by ``sync()``.
    func writeBack(_ range: Range<Int>) throws(RaftError)
    /// Tries to take the file's exclusive lock. ``close()`` or the end of the process releases it.
    ///
    /// - Returns: whether the lock was taken.
    func tryLock() throws(RaftError) -> Bool
    /// Closes the file. May be called more than once; no other method may be called afterwards.
    func close()
}

/// A file that the operating system caches.
protocol CachedFile {
    func evict(upTo end: Int)
}

extension StorageFile {
    /// Asks that the next reads before `end` come from the disk.
    func dropCache(upTo end: Int) { (self as? any CachedFile)?.evict(upTo: end) }

    package func writeBack(_ range: Range<Int>) throws(RaftError) {}

    /// Returns the bytes of `range`: fewer when the file ends before it.
    package func bytes(_ range: Range<Int>) throws(RaftError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        var failure: RaftError?
        let count = bytes.withUnsafeMutableBytes { buffer -> Int in
            do throws(RaftError) {
                return try read(into: buffer, at: range.lowerBound)
            } catch {
                failure = error
                return 0
            }
        }
        if let failure { throw failure }
        bytes.removeLast(bytes.count - count)
        return bytes
    }

    /// Writes all of `bytes` at `offset`.
    package func write(_ bytes: [UInt8], at offset: Int) throws(RaftError) {
        var failure: RaftError?
        bytes.withUnsafeBytes { buffer in
            do throws(RaftError) { try write(buffer, at: offset) } catch { failure = error }
        }
        if let failure { throw failure }
    }
}

extension StorageFileSystem {
    /// Creates `path` and its missing parents, each durably.
    func makeDirectories(_ path: String) throws(RaftError) {
        if try kind(of: path) == .directory { return }
        let parent = parentDirectory(of: path)
        if parent != path { try makeDirectories(parent) }
        try makeDirectory(path)
        try syncDirectory(parent)
    }

    /// Replaces a small file unless it holds `bytes`. Returns whether it did.
    func restore(_ path: String, to bytes: [UInt8]) throws(RaftError) -> Bool {
        guard try reread(path, upTo: bytes.count + 1) != bytes else { return false }
        try replace(path, with: bytes)
        return true
    }

    /// Reads the beginning of a file from the disk; nil if it is missing, or the disk cannot read it.
    func reread(_ path: String, upTo end: Int) throws(RaftError) -> [UInt8]? {
        guard try kind(of: path) != nil else { return nil }
        let file = try open(path, .read)
        defer { file.close() }
        file.dropCache(upTo: 1 << 20)
        return try? file.bytes(0..<end)
    }

    /// Atomically replaces the contents of `path`, through `path.tmp`: a crash leaves either the old file or the new
    /// one. The new file is durable when this returns.
    func replace(_ path: String, with bytes: [UInt8]) throws(RaftError) {
        let temporary = path + ".tmp"
        let file = try open(temporary, .createEmpty)
        defer { file.close() }
        try file.write(bytes, at: 0)
        try file.sync()
        try rename(temporary, to: path)
        try syncDirectory(parentDirectory(of: path))
    }
}

/// Returns `path` without trailing slashes.
func withoutTrailingSlashes(_ path: String) -> String {
    var path = Substring(path)
    while path.count > 1, path.hasSuffix("/") { path.removeLast() }
    return String(path)
}

/// Returns the directory that contains `path`.
func parentDirectory(of path: String) -> String {
    guard let slash = path.lastIndex(of: "/") else { return "." }
    return slash == path.startIndex ? "/" : withoutTrailingSlashes(String(path[..<slash]))
}
