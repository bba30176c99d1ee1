internal import RaftPlatform

/// Identifies the current contents of a path. It changes when the file is written, replaced, or linked elsewhere.
struct FileStamp: Hashable, Sendable {
    let device: UInt64
    let inode: UInt64
    let size: Int64
    /// The times of the last change to the contents and to the file's metadata, in nanoseconds since 1970. A copy can
    /// preserve the first, but not the second.
    let modified: Int64
    let changed: Int64

    /// The permission bits.
    let mode: UInt32

    /// Returns nil when there is no such file.
    init?(_ path: String) {
        var information = stat()
        guard stat(path, &information) == 0 else { return nil }
        func nanoseconds(_ time: timespec) -> Int64 { Int64(time.tv_sec) &* 1_000_000_000 &+ Int64(time.tv_nsec) }
        device = UInt64(truncatingIfNeeded: information.st_dev)
        inode = UInt64(information.st_ino)
        size = Int64(information.st_size)
        mode = UInt32(information.st_mode) & 0o777
        modified = nanoseconds(information.times.modified)
        changed = nanoseconds(information.times.changed)
    }
}
