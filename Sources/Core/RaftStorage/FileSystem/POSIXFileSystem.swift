package import Raft
internal import RaftPlatform

/// The operating system's files. Directories are created for their owner alone (0700), and so are files (0600).
package struct POSIXFileSystem: StorageFileSystem {
    private let base = WorkingDirectory()

    /// Relative paths begin at the present working directory, even if the program changes that later.
    package init() {}

    package var processID: Int { Int(getpid()) }

    /// This process's limit of open files; nil when the system does not report it.
    ///
    /// - Parameter raising: whether to raise it to the hard limit first.
    package static func openFileLimit(raising: Bool) -> Int? {
        let count = raising ? raft_raise_open_files() : raft_open_files()
        return count > 0 ? Int(count) : nil
    }

    package func kind(of path: String) throws(RaftError) -> FileKind? {
        var status = stat()
        guard lstat(base.resolve(path), &status) == 0 else {
            if errno == ENOENT { return nil }
            throw failed("look at", path)
        }
        // Follow symbolic links: operators link data directories to other disks.
        if status.st_mode & S_IFMT == S_IFLNK, stat(base.resolve(path), &status) != 0 {
            throw failed("follow the link", path)
        }
        switch status.st_mode & S_IFMT {
        case S_IFREG: return .file
        case S_IFDIR: return .directory
        default: return .other
        }
    }

    package func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        let flags =
            switch mode {
            case .read: O_RDONLY
            case .readWrite: O_RDWR
            case .createOrKeep: O_RDWR | O_CREAT
            case .createEmpty: O_RDWR | O_CREAT | O_TRUNC
            }
        return POSIXFile(path: path, descriptor: try descriptor(of: path, flags))
    }

    private func descriptor(of path: String, _ flags: Int32) throws(RaftError) -> Int32 {
        while true {
            let descriptor = SpareFiles.shared.opening { openFile(base.resolve(path), flags | O_CLOEXEC, 0o600) }
            if descriptor >= 0 { return descriptor }
            if errno != EINTR { throw failed("open", path) }
        }
    }

    package func rename(_ path: String, to newPath: String) throws(RaftError) {
        guard renameFile(base.resolve(path), base.resolve(newPath)) == 0 else {
            throw failed("rename", "\(path) to \(newPath)")
        }
    }

    /// Calls `unlink`. The removal is durable once the directory is synced. The space of a large file is freed in
    /// steps, so that syncs at the same time need not wait; this makes the call slightly slower.
    package func remove(_ path: String) throws(RaftError) {
        guard raft_remove(base.resolve(path)) == 0 || (errno == EISDIR && rmdir(base.resolve(path)) == 0) else {
            throw failed("remove", path)
        }
    }

    package func list(_ directory: String) throws(RaftError) -> [String] {
        let descriptor = try descriptor(of: directory, O_RDONLY | O_DIRECTORY)
        guard let stream = fdopendir(descriptor) else {
            let code = errno
            _ = closeFile(descriptor)
            throw failed("list", directory, code)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else {
                if errno != 0 { throw failed("list", directory) }
                return names.sorted()
            }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
            }
            if name != ".", name != ".." { names.append(name) }
        }
    }

    package func makeDirectory(_ path: String) throws(RaftError) {
        guard mkdir(base.resolve(path), 0o700) == 0 else { throw failed("make directory", path) }
    }

    /// Syncs the directory, which makes created, removed and renamed files in it durable.
    package func syncDirectory(_ path: String) throws(RaftError) {
        let descriptor = try descriptor(of: path, O_RDONLY | O_DIRECTORY)
        defer { _ = closeFile(descriptor) }
        while raft_sync(descriptor) != 0 {
            if errno != EINTR { throw failed("sync directory", path) }
        }
    }
}

// Wrappers for system calls whose names are also methods of the types in this file.
private func openFile(_ path: String, _ flags: Int32, _ mode: mode_t) -> Int32 { open(path, flags, mode) }
private func renameFile(_ path: String, _ newPath: String) -> Int32 { rename(path, newPath) }
private func closeFile(_ descriptor: Int32) -> Int32 { close(descriptor) }

/// An error with the reason of the last system call, the operation, the path, and advice.
private func failed(_ operation: String, _ path: String, _ code: Int32 = errno, isRead: Bool = false) -> RaftError {
    let advice =
        switch code {
        case ENOSPC, EDQUOT: "; free space on that disk"
        case EACCES, EPERM: "; give the user that runs the node access to it"
        case EMFILE, ENFILE: "; raise the limit of open files"
        case EIO: "; the disk is failing, replace it"
        default: ""
        }
    return RaftError(
        code == ENOSPC || code == EDQUOT ? .outOfSpace : .storage,
        "cannot \(operation) \(path): \(String(cString: strerror(code))) (error \(code))\(advice)",
        cause: isRead && code == EIO ? FileProblem.unreadable : nil)
}

private final class POSIXFile: StorageFile, CachedFile, @unchecked Sendable {
    // @unchecked: the two variables change only in tryLock() and close(). The protocol allows no other call at the same
    // time.
    let path: String
    private var descriptor: Int32
    private var isLocked = false

    init(path: String, descriptor: Int32) {
        self.path = path
        self.descriptor = descriptor
    }

    deinit { close() }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int {
        var done = 0
        while done < buffer.count {
            let count = pread(descriptor, buffer.baseAddress! + done, buffer.count - done, off_t(offset + done))
            if count == 0 { break }
            if count > 0 {
                done += count
            } else if errno != EINTR {
                throw failed("read \(buffer.count - done) bytes at offset \(offset + done) of", path, isRead: true)
            }
        }
        return done
    }

    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        var done = 0
        while done < bytes.count {
            let count = pwrite(descriptor, bytes.baseAddress! + done, bytes.count - done, off_t(offset + done))
            if count > 0 {
                done += count
            } else if count == 0 || errno != EINTR {
                let code = count == 0 ? EIO : errno
                throw failed("write \(bytes.count - done) bytes at offset \(offset + done) of", path, code)
            }
        }
    }

    func size() throws(RaftError) -> Int {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw failed("look at", path) }
        return Int(status.st_size)
    }

    func sync() throws(RaftError) {
        while raft_sync_data(descriptor) != 0 {
            if errno != EINTR { throw failed("sync", path) }
        }
    }

    func writeBack(_ range: Range<Int>) throws(RaftError) {
        // Where the system does not support this, the next sync writes everything.
        guard raft_write_back(descriptor, Int64(range.lowerBound), Int64(range.count)) >= 0 else {
            throw failed("write back \(range.count) bytes at offset \(range.lowerBound) of", path)
        }
    }

    func evict(upTo end: Int) { raft_evict(descriptor, Int64(end)) }

    func tryLock() throws(RaftError) -> Bool {
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
            switch errno {
            case EINTR: continue
            case EWOULDBLOCK: return false
            default: throw failed("lock", path)
            }
        }
        isLocked = true
        // A process that locks a directory is going to write there, so it needs spare file descriptors.
        SpareFiles.shared.keep()
        return true
    }

    func close() {
        guard descriptor >= 0 else { return }
        // The lock belongs to the open file, not to this descriptor: a child process keeps it for as long as it has a
        // copy, which is until its exec. Without this unlock, a store that closes while its program starts a child
        // could find its own directory in use.
        if isLocked { flock(descriptor, LOCK_UN) }
        _ = closeFile(descriptor)
        descriptor = -1
    }
}
