package import Logging
package import Raft
internal import RaftPlatform

extension ApplyMarks {
    /// Maps the file `applying` of a locked data directory, and logs the entries in which the last process has ended. A
    /// store into the mapping costs no system call, and the kernel keeps it when the process dies.
    ///
    /// The ``AppliedMarks`` follow the slots. They count only if the slots name this boot of the machine: a power cut may
    /// have lost stores, and an earlier release, which clears the slots, makes none.
    ///
    /// - Parameter known: entries that are logged elsewhere.
    /// - Returns: nil if the file cannot be written. The node must start on a full disk, too.
    package static func open(
        in directory: String, hasGroups: Bool, besides known: Set<LogID> = [], logger: Logger
    ) -> (applying: ApplyMarks, applied: AppliedMarks, unfinished: [String: LogID])? {
        let (path, size) = (directory + "/applying", byteCount + AppliedMarks.byteCount)
        let file = RaftPlatform.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        defer { if file >= 0 { close(file) } }
        var bytes = [UInt8](repeating: 0, count: size)
        _ = pread(file, &bytes, size, 0)
        let entries = unfinished(in: Array(bytes[..<byteCount]))
        for (cluster, entry) in entries where !known.contains(entry) {
            let group = MemberText.escaped(Trap.group(of: cluster))
            let remedy =
                hasGroups
                ? "stop the hosts of the group and run `raft log skip \(entry) --group \(group) --data DIR` for each"
                : "stop all members and run `raft log skip \(entry) --data DIR` for each. `raft log dump --data \(directory) --from \(entry.index) --through \(entry.index)` shows the command"
            logger.warning(
                "the last process ended while it applied entry \(entry)\(hasGroups ? " of group \(group)" : ""). If every start names this entry, the state machine crashes on it: correct the program, or \(remedy)"
            )
        }
        let boot = bootID
        let isComplete = !boot.isEmpty && bytes[spare].starts(with: boot)
        let cleared = isComplete ? 0..<spare.lowerBound : 0..<size
        bytes.replaceSubrange(cleared, with: repeatElement(0, count: cleared.count))
        guard pwrite(file, bytes, size, 0) == size,
            let memory = mmap(nil, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0), memory != MAP_FAILED
        else {
            // This run will be missing from it.
            unlink(path)
            return nil
        }
        // A store faults if the file is truncated or unreadable, or if a file system that copies on write is full.
        let mapping = Mapping(memory: memory, size: size, region: raft_fault_watch(memory, size, nil, nil))
        UnsafeMutableRawBufferPointer(start: memory + spare.lowerBound, count: boot.count).copyBytes(from: boot)
        return (
            ApplyMarks(memory) { withExtendedLifetime(mapping) {} },
            AppliedMarks(memory + byteCount) { withExtendedLifetime(mapping) {} },
            Dictionary(entries.map { ($0.cluster, $0.entry) }) { first, _ in first }
        )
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
