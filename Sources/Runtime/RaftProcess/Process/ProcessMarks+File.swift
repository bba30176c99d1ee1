internal import Logging
internal import Raft
internal import RaftPlatform

extension ProcessMarks {
    /// Maps the file `applying` of a locked data directory. A store into the mapping costs no system call, and the kernel
    /// keeps it when the process dies.
    ///
    /// - Parameter mayHandleFaults: whether it may handle SIGBUS, without which it maps nothing.
    /// - Returns: nil if the file cannot be written. The node must start on a full disk, too.
    static func open(in directory: String, build: String, mayHandleFaults: Bool = true) -> ProcessMarks? {
        let path = directory + "/applying"
        let file = RaftPlatform.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        defer { if file >= 0 { close(file) } }
        var bytes = [UInt8](repeating: 0, count: byteCount)
        _ = pread(file, &bytes, byteCount, 0)
        // Writing gives the whole file its room on the disk.
        guard mayHandleFaults, pwrite(file, bytes, byteCount, 0) == byteCount,
            let memory = mmap(nil, byteCount, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), memory != MAP_FAILED
        else {
            // This run will be missing from it.
            unlink(path)
            return nil
        }
        // A store faults if the file is truncated or unreadable, or if a file system that copies on write is full.
        let mapping = Mapping(memory: memory, size: byteCount, region: raft_fault_watch(memory, byteCount, nil, nil))
        return ProcessMarks(memory, owner: mapping, build: build, boot: bootID)
    }

    /// Logs the entries in which the last process has ended for no known reason.
    func logSuspects(hasGroups: Bool, to logger: Logger) {
        for suspect in lastEnd.suspects {
            guard let entry = suspect.entry else { continue }
            let group = MemberText.escaped(Trap.group(of: suspect.cluster))
            logger.warning(
                "the last process ended while it applied entry \(entry)\(hasGroups ? " of group \(group)" : ""). If every start names this entry, it may hang or need too much memory: see docs/library/traps.md"
            )
        }
    }

    /// Empty where the system does not tell.
    private static var bootID: [UInt8] {
        let file = RaftPlatform.open("/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 36)
        return read(file, &bytes, bytes.count) == bytes.count ? bytes : []
    }
}

private final class Mapping {
    private let memory: UnsafeMutableRawPointer
    private let size: Int
    private let region: OpaquePointer?

    init(memory: UnsafeMutableRawPointer, size: Int, region: OpaquePointer?) {
        (self.memory, self.size, self.region) = (memory, size, region)
    }

    deinit {
        raft_fault_forget(region)
        munmap(memory, size)
    }
}
