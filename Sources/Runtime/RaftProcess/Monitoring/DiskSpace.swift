internal import RaftPlatform

/// The size and the free space of a file system.
package struct DiskSpace: Hashable, Sendable {
    /// The used space and the free space, without what only root may use: like `df`.
    package var byteCount: UInt64
    /// The space that a process without special rights can use.
    var freeByteCount: UInt64

    init(byteCount: UInt64, freeByteCount: UInt64) {
        self.byteCount = byteCount
        self.freeByteCount = freeByteCount
    }

    /// Returns nil if the system does not report them.
    package init?(of path: String) {
        var information = statvfs()
        guard statvfs(path, &information) == 0 else { return nil }
        self.init(information)
    }

    init(_ information: statvfs) {
        let block = UInt64(information.f_frsize)
        freeByteCount = UInt64(information.f_bavail) * block
        byteCount = UInt64(information.f_blocks - information.f_bfree) * block + freeByteCount
    }

    /// Whether both paths are on the same file system.
    static func isShared(_ path: String, _ other: String) -> Bool {
        var (one, two) = (stat(), stat())
        return stat(path, &one) == 0 && stat(other, &two) == 0 && one.st_dev == two.st_dev
    }
}
