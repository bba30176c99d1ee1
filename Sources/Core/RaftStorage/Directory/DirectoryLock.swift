internal import Raft

/// A share in the lock of a data directory. Another node can take the directory once every share is released.
///
/// Everything that writes to the directory holds a share for as long as it may write. A program may close its
/// ``DataDirectory`` too early, and two nodes on one log would overwrite entries that each has acknowledged.
final class DirectoryLock: Sendable {
    /// Holds the lock until the last reference is gone.
    private final class LockedFile: Sendable {
        private let file: any StorageFile
        init(_ file: any StorageFile) { self.file = file }
        deinit { file.close() }
    }
    private let file: Locked<LockedFile?>

    private init(_ file: LockedFile) { self.file = Locked(file) }

    /// Takes the lock.
    ///
    /// - Throws: `.wrongDirectory` when another node holds it; `.storage`.
    convenience init(_ directory: String, _ fileSystem: any StorageFileSystem) throws(RaftError) {
        let path = directory + "/lock"
        let file = try fileSystem.open(path, .createOrKeep)
        guard try file.tryLock() else {
            let holder = String(decoding: try file.bytes(0..<32).prefix { $0 > 32 }, as: UTF8.self)
            file.close()
            let user =
                switch holder {
                case "": "another process"
                case "\(fileSystem.processID)": "process \(holder), this one"
                default: "process \(holder)"
                }
            throw RaftError(
                .wrongDirectory,
                "\(directory): in use by \(user). Stop that process first, or give this node its own directory.")
        }
        let text = "\(fileSystem.processID)\n"
        let line = Array((text + String(repeating: " ", count: max(0, 32 - text.utf8.count))).utf8)
        do throws(RaftError) { try file.write(line, at: 0) } catch {
            guard error.code == .outOfSpace else {
                file.close()
                throw error
            }
            // Some file systems need free space even to rewrite a file. The lock is held all the same; only the process
            // id is not recorded. An empty file is better than the id of an earlier holder.
            try? fileSystem.open(path, .createEmpty).close()
        }
        self.init(LockedFile(file))
    }

    /// Returns another share; nil when this one has been released.
    func share() -> DirectoryLock? { file.withLock { $0 }.map { DirectoryLock($0) } }

    /// May be called more than once.
    func release() {
        let last = file.withLock { $0.take() }
        withExtendedLifetime(last) {}
    }
}
