internal import RaftPlatform

/// The user and group of a file.
package struct FileOwner: Hashable, Sendable {
    package let user: UInt32
    package let group: UInt32

    package init(user: UInt32, group: UInt32) {
        self.user = user
        self.group = group
    }

    package var isRoot: Bool { user == 0 }
    package var name: String { getpwuid(user).map { String(cString: $0.pointee.pw_name) } ?? "\(user)" }

    /// The user of the package's service; nil if this machine has none.
    package static var service: FileOwner? {
        getpwnam("raft").map { FileOwner(user: $0.pointee.pw_uid, group: $0.pointee.pw_gid) }
    }

    package static func of(_ path: String) -> FileOwner? {
        var status = stat()
        return stat(path, &status) == 0 ? FileOwner(user: status.st_uid, group: status.st_gid) : nil
    }

    /// The warning for a node that root runs on the directory of another user.
    static func warning(serving path: String) -> String? {
        guard geteuid() == 0, let owner = of(path), !owner.isRoot else { return nil }
        return
            "this node runs as root, but \(path) belongs to \(owner.name), who cannot open root's files; before that user runs the node, run: chown -R \(owner.name) \(path)"
    }

    /// Gives this owner what root owns at and below `path`, durably.
    ///
    /// The owner can change the tree meanwhile. So the walk uses descriptors, and leaves symbolic and hard links alone.
    package func take(_ path: String) throws(Failure) { try take(path, in: AT_FDCWD, shownAs: path) }

    private func take(_ name: String, in folder: Int32, shownAs path: String) throws(Failure) {
        let file = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else {
            if [ENOENT, ELOOP, ENXIO].contains(errno) { return }
            throw .system("open", path)
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { throw .system("look at", path) }
        if status.st_mode & S_IFMT == S_IFDIR {
            guard let stream = fdopendir(dup(file)) else { throw .system("list", path) }
            defer { closedir(stream) }
            while let entry = readdir(stream) {
                let child = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                    String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
                }
                if [".", "..", "lost+found"].contains(child) { continue }
                try take(child, in: file, shownAs: "\(path)/\(child)")
            }
        } else if status.st_mode & S_IFMT != S_IFREG || status.st_nlink != 1 {
            return
        }
        guard status.st_uid == 0 else { return }
        guard fchown(file, user, group) == 0, raft_sync(file) == 0 else { throw .system("change the owner of", path) }
    }
}
