package import Raft
package import RaftStorage

/// A disk in memory that loses the same data in a crash as a real disk may lose.
///
/// Every file and directory has a current state, which reads see, and a durable one. In ``crash(using:)``, each write
/// without a sync survives as a whole, in some of its 512-byte sectors, or not at all. Each creation, renaming or
/// removal without a sync of the directory survives or not. Any combination is possible. Nothing else here is random.
package final class SimulatedFileSystem: StorageFileSystem {
    /// An operation that can be made to fail.
    package enum Operation: Hashable, Sendable {
        case write
        /// The sync of a file or a directory.
        case sync
    }

    private let disk: Locked<SimulatedDisk>

    /// Creates an empty disk with one directory, `/`.
    package init() { disk = Locked(SimulatedDisk()) }

    /// Creates a disk with the state of another one at some moment.
    init(_ disk: SimulatedDisk) { self.disk = Locked(disk) }

    package var processID: Int { 1 }

    // MARK: Faults

    /// Simulates a power failure. Open files are closed, locks are released, and any part of the data without a sync
    /// survives.
    package func crash(using generator: inout some RandomNumberGenerator) {
        disk.withLock { $0.crash(using: &generator) }
    }

    /// Simulates the end of the process, but not of the machine. Open files are closed, locks are released, and no data
    /// is lost.
    package func killProcess() { disk.withLock { $0.beginLifetime() } }

    /// Stops the machine after `count` more changes (writes, syncs, creations, renamings or removals). After that every
    /// call fails, until ``crash(using:)`` or ``killProcess()``.
    package func stop(afterChanges count: Int) { disk.withLock { $0.remainingChanges = count } }

    /// Stops the machine when this many names have been created or changed, before their directory is synced. After
    /// that every call fails. Nil cancels the stop.
    package func stop(atName count: Int?) { disk.withLock { $0.remainingNames = count } }

    /// Whether the machine has stopped, so that every call fails.
    package var hasStopped: Bool { disk.withLock { $0.isStopped } }

    /// The number of changes so far.
    package var changeCount: Int { disk.withLock { $0.changeCount } }

    /// Makes the next `operation` on a path that contains `text` fail with an input/output error.
    package func failNext(_ operation: Operation, at text: String) {
        disk.withLock { $0.faults.append((operation, text)) }
    }

    /// Limits the total size of all files in bytes. Writes beyond the limit fail. Nil removes the limit.
    package func limitCapacity(_ bytes: Int?) { disk.withLock { $0.capacity = bytes } }

    /// Deletes all files and continues with an empty disk.
    package func loseEverything() {
        disk.withLock {
            $0.loseNames()
            $0.lifetime += 1
        }
    }

    /// Makes everything durable that was written.
    package func settle() { disk.withLock { $0.settle() } }

    /// Starts to record the state of the disk before each change.
    func beginHistory() { disk.withLock { $0.beginHistory() } }

    /// Returns the state before each change since ``beginHistory()``, and the current one.
    func endHistory() -> [SimulatedDisk] { disk.withLock { $0.endHistory() } }

    /// Releases the content of all files.
    package func erase() { disk.withLock { $0.erase() } }

    /// Whether the capacity is limited.
    package var isLimited: Bool { disk.withLock { $0.capacity != nil } }

    /// The number of files and directories.
    package var nameCount: Int { disk.withLock { $0.nameCount } }

    /// The total size of all files.
    package var byteCount: Int { disk.withLock { $0.byteCount } }

    /// Cancels all requested failures.
    package func clearFaults() { disk.withLock { $0.faults = [] } }

    /// Whether there are name changes in a directory that was not synced after them.
    package var hasPendingNames: Bool { disk.withLock { $0.hasPendingNames } }

    /// Flips bits of a file, in both its current and its durable state.
    package func damage(_ path: String, at offset: Int, mask: UInt8 = 1) {
        disk.withLock { $0.damage(path, at: offset, mask: mask) }
    }

    /// Returns the current content of a file.
    package func contents(of path: String) -> [UInt8]? { disk.withLock { $0.file(path)?.current } }

    /// Replaces the content of a file, durably. Nil removes the file.
    package func setContents(of path: String, to bytes: [UInt8]?) { disk.withLock { $0.set(path, to: bytes) } }

    /// Returns the paths and contents of all files, to compare them later.
    package func snapshot() -> [String: [UInt8]] { disk.withLock { $0.snapshot() } }

    // MARK: FileSystem

    package func kind(of path: String) throws(RaftError) -> FileKind? {
        try disk.withLock { disk throws(RaftError) in
            try disk.requireRunning()
            return disk.node(path).map { $0.isDirectory ? .directory : .file }
        }
    }

    package func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        let (inode, lifetime) = try disk.withLock { disk throws(RaftError) in (try disk.open(path, mode), disk.lifetime)
        }
        return SimulatedFile(path: path, inode: inode, lifetime: lifetime, disk: disk)
    }

    package func rename(_ path: String, to newPath: String) throws(RaftError) {
        try disk.withLock { disk throws(RaftError) in try disk.rename(path, to: newPath) }
    }

    /// Removes a file. This is durable after a sync of the directory. Until then, a crash may restore the file.
    package func remove(_ path: String) throws(RaftError) {
        try disk.withLock { disk throws(RaftError) in try disk.remove(path) }
    }

    package func list(_ directory: String) throws(RaftError) -> [String] {
        try disk.withLock { disk throws(RaftError) in try disk.list(directory) }
    }

    package func makeDirectory(_ path: String) throws(RaftError) {
        try disk.withLock { disk throws(RaftError) in try disk.makeDirectory(path) }
    }

    /// Makes all creations, renamings and removals in the directory durable.
    package func syncDirectory(_ path: String) throws(RaftError) {
        try disk.withLock { disk throws(RaftError) in try disk.syncDirectory(path) }
    }
}

private final class SimulatedFile: StorageFile {
    let path: String
    private let inode: Int
    /// The number of the process that opened the file. No other process may use it.
    private let lifetime: Int
    private let disk: Locked<SimulatedDisk>

    init(path: String, inode: Int, lifetime: Int, disk: Locked<SimulatedDisk>) {
        self.path = path
        self.inode = inode
        self.lifetime = lifetime
        self.disk = disk
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int {
        // The pointer is used only during this call.
        nonisolated(unsafe) let buffer = buffer
        return try disk.withLock { disk throws(RaftError) in
            try disk.requireRunning(lifetime)
            let bytes = disk.inodes[inode].current
            guard offset < bytes.count else { return 0 }
            let count = min(buffer.count, bytes.count - offset)
            bytes.withUnsafeBytes {
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[offset..<(offset + count)]))
            }
            return count
        }
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        let bytes = Array(bytes)
        try disk.withLock { disk throws(RaftError) in try disk.write(bytes, at: offset, of: inode, path, lifetime) }
    }

    func size() throws(RaftError) -> Int {
        try disk.withLock { disk throws(RaftError) in
            try disk.requireRunning(lifetime)
            return disk.inodes[inode].current.count
        }
    }

    func sync() throws(RaftError) {
        try disk.withLock { disk throws(RaftError) in try disk.sync(inode, path, lifetime) }
    }

    func tryLock() throws(RaftError) -> Bool {
        try disk.withLock { disk throws(RaftError) in
            try disk.requireRunning(lifetime)
            if let holder = disk.inodes[inode].lockHolder, holder.lifetime == lifetime,
                holder.file != ObjectIdentifier(self)
            {
                return false
            }
            disk.inodes[inode].lockHolder = (lifetime, ObjectIdentifier(self))
            return true
        }
    }

    func close() {
        disk.withLock { disk in
            if disk.inodes[inode].lockHolder?.file == ObjectIdentifier(self) { disk.inodes[inode].lockHolder = nil }
        }
    }

    deinit { close() }
}
