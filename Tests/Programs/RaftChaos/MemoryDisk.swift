#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// A small disk of its own for one member, in memory.
struct MemoryDisk {
    let path: String
    /// Gets the output of `mount` and `umount`.
    let log: String

    func mount(mebibytes size: Int) async throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
        do {
            try await ChildProcess.run(
                "/bin/mount", ["-t", "tmpfs", "-o", "size=\(size)m,mode=700", "raft-chaos", path], log: log)
        } catch {
            throw Failure(
                .refused, "\(error.message); the nodes' disks are mounted: run as root, or under `unshare -rm`")
        }
    }

    func unmount(keepingData: Bool) async {
        if keepingData { try? await ChildProcess.run("/bin/cp", ["-a", path, path + ".kept"], log: log) }
        try? await ChildProcess.run("/bin/umount", [path], log: log)
    }
}
