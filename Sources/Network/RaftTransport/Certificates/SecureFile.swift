internal import Raft
internal import RaftPlatform

/// Reads and writes files with certificates and keys.
enum SecureFile {
    enum Kind: String {
        case certificate, key, identities
        case authority = "CA"
        case ruleAuthority = "authority"
        case list = "revocation list"
    }

    /// The maximum size of a file, in bytes.
    static let maximumBytes = 1 << 20
    /// The same for revocation lists: about a million entries.
    static let maximumListBytes = 64 << 20

    /// Reads a whole file. A key must not be accessible to others, see ``exposure(owner:mode:)``. The mode is checked
    /// on the open file, so that nobody can swap the file in between.
    static func read(_ path: String, _ kind: Kind) throws(RaftError) -> [UInt8] {
        func refuse(_ reason: String) -> RaftError {
            RaftError(.transport, "\(kind.rawValue) file \(path) \(reason)")
        }
        // O_NONBLOCK: opening must not block on a special file, such as a pipe without a writer.
        let file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else {
            let error = errno
            guard error != ENOENT || kind == .identities || kind == .ruleAuthority else {
                throw refuse("does not exist; correct the path, or create the file with `raft cert` for a new cluster")
            }
            throw refuse("cannot be opened: \(String(cString: strerror(error)))")
        }
        defer { close(file) }
        var information = stat()
        guard fstat(file, &information) == 0, information.st_mode & S_IFMT == S_IFREG else {
            throw refuse("is not a regular file")
        }
        if kind == .key, let problem = exposure(owner: information.st_uid, mode: information.st_mode) {
            throw refuse("\(problem); run: chmod 600 \(path)")
        }
        let limit = kind == .list ? maximumListBytes : maximumBytes
        guard information.st_size <= limit else {
            throw refuse("has \(information.st_size) bytes; at most \(limit) are read")
        }
        var bytes = [UInt8](repeating: 0, count: Int(information.st_size))
        var count = 0
        while count < bytes.count {
            let more = bytes.withUnsafeMutableBytes {
                RaftPlatform.read(file, $0.baseAddress! + count, $0.count - count)
            }
            if more < 0 && errno == EINTR { continue }
            guard more >= 0 else { throw refuse("cannot be read: \(String(cString: strerror(errno)))") }
            if more == 0 { break }
            count += more
        }
        return Array(bytes[..<count])
    }

    /// Describes who else can access a key; nil if nobody can.
    ///
    /// The group may read a key that belongs to root: Kubernetes (`fsGroup`) and systemd (`LoadCredential=`) provide
    /// keys like that, and a node that does not run as root can change neither owner nor mode. PostgreSQL has the same
    /// rule.
    static func exposure(owner: uid_t, mode: mode_t) -> String? {
        let forbidden: mode_t = owner == 0 ? 0o037 : 0o077
        guard mode & forbidden != 0 else { return nil }
        let shown = String(mode & 0o777, radix: 8)
        return owner == 0
            ? "has mode \(shown), so users other than root and its group can access the key"
            : "has mode \(shown), so users other than its owner can access the key"
    }

    static func remove(_ path: String) { unlink(path) }

    /// Replaces several files, each atomically. All new files are written and synced next to the old ones before the
    /// first one is replaced.
    static func replace(_ files: [(path: String, text: String, mode: mode_t)]) throws(RaftError) {
        let staged = files.map { "\($0.path).new-\(getpid())" }
        do throws(RaftError) {
            for (file, beside) in zip(files, staged) { try create(beside, file.text, mode: file.mode, like: file.path) }
            for (file, beside) in zip(files, staged) {
                guard rename(beside, file.path) == 0 else {
                    throw RaftError(.transport, "cannot replace \(file.path): \(String(cString: strerror(errno)))")
                }
            }
        } catch {
            for beside in staged { unlink(beside) }
            throw error
        }
        for file in files {
            guard let error = syncFolder(of: file.path) else { continue }
            throw RaftError(
                .transport,
                "\(file.path) is replaced, but a power cut could undo that: cannot sync its folder: \(String(cString: strerror(error))); check the disk, and try again"
            )
        }
    }

    /// Creates a file, writes it and syncs it with its name. Fails if the file already exists.
    ///
    /// - Parameter model: a file whose owner and mode the new one gets if root creates it, so that its node can read it.
    static func create(_ path: String, _ text: String, mode: mode_t, like model: String? = nil) throws(RaftError) {
        // The mode is set at creation, so others can never read a key.
        let file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, mode)
        guard file >= 0 else {
            let error = errno
            guard error != EEXIST else {
                throw RaftError(
                    .transport,
                    "\(path) already exists and is not overwritten; keep it if a cluster uses it, and choose other file names"
                )
            }
            throw RaftError(.transport, "cannot create \(path): \(String(cString: strerror(error)))")
        }
        defer { close(file) }
        do throws(RaftError) {
            var old = stat()
            if let model, geteuid() == 0, stat(model, &old) == 0,
                fchown(file, old.st_uid, old.st_gid) != 0 || fchmod(file, old.st_mode & 0o777) != 0
            {
                throw RaftError(.transport, "cannot keep the owner of \(model): \(String(cString: strerror(errno)))")
            }
            try write(Array(text.utf8), to: file, path)
            if let error = syncFolder(of: path) {
                throw RaftError(.transport, "cannot sync the folder of \(path): \(String(cString: strerror(error)))")
            }
        } catch {
            unlink(path)
            throw error
        }
    }

    /// Writes all bytes to an open file and syncs it.
    static func write(_ bytes: [UInt8], to file: CInt, _ path: String) throws(RaftError) {
        var count = 0
        while count < bytes.count {
            let more = bytes.withUnsafeBytes { RaftPlatform.write(file, $0.baseAddress! + count, $0.count - count) }
            if more < 0 && errno == EINTR { continue }
            guard more > 0 else {
                throw RaftError(.transport, "cannot write \(path): \(String(cString: strerror(errno)))")
            }
            count += more
        }
        guard raft_sync(file) == 0 else {
            throw RaftError(.transport, "cannot sync \(path): \(String(cString: strerror(errno)))")
        }
    }
}

extension SecureFile {
    /// Runs `body` while no other process does so for a file in the same folder, if that can be locked.
    static func excludingOthers<Value>(from path: String, _ body: () throws(RaftError) -> Value) throws(RaftError)
        -> Value
    {
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        let lock = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard lock >= 0 else { return try body() }
        defer { close(lock) }
        while flock(lock, LOCK_EX) != 0, errno == EINTR {}
        defer { flock(lock, LOCK_UN) }
        return try body()
    }
}
