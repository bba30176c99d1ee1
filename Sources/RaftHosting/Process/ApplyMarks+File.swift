package import Logging
package import Raft
internal import RaftPlatform

extension ApplyMarks {
    /// Maps the file `applying` of a locked data directory, and logs the entries in which the last process has ended. A
    /// store into the mapping costs no system call, and the kernel keeps it when the process dies.
    ///
    /// - Returns: nil if the file cannot be written. The node must start on a full disk, too.
    package static func open(in directory: String, hasGroups: Bool, logger: Logger) -> ApplyMarks? {
        let file = RaftPlatform.open(directory + "/applying", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return nil }
        defer { close(file) }
        let zeros = [UInt8](repeating: 0, count: byteCount)
        var bytes = zeros
        _ = pread(file, &bytes, byteCount, 0)
        for (cluster, entry) in unfinished(in: bytes) {
            let group = MemberText.escaped(String(cluster.drop { $0 != "/" }.dropFirst()))
            let remedy =
                hasGroups
                ? "stop the hosts of the group and run `raft log skip \(entry) --group \(group) --data DIR` for each"
                : "stop all members and run `raft log skip \(entry) --data DIR` for each. `raft log dump --data \(directory) --from \(entry.index) --through \(entry.index)` shows the command"
            logger.warning(
                "the last process ended while it applied entry \(entry)\(hasGroups ? " of group \(group)" : ""). If every start names this entry, the state machine crashes on it: correct the program, or \(remedy)"
            )
        }
        guard pwrite(file, zeros, byteCount, 0) == byteCount,
            let memory = mmap(nil, byteCount, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), memory != MAP_FAILED
        else { return nil }
        // A store faults if the file is truncated or unreadable, or if a file system that copies on write is full.
        let region = raft_fault_watch(memory, byteCount, nil, nil)
        return ApplyMarks(memory) {
            raft_fault_forget(region)
            munmap(memory, byteCount)
        }
    }
}
