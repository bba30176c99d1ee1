internal import RaftPlatform
internal import RaftTransport

/// Fits the memory for clients to the limit of the process's control group.
enum ContainerMemory {
    /// Returns the limits with at most a quarter of the container's memory for clients, unless that was set explicitly.
    /// The rest is for the log, the state's pages, and the copies made while a message is built.
    static func fit(_ limits: TransportLimits, into containerBytes: Int?) -> TransportLimits {
        guard !limits.hasOwnMemoryLimit, let containerBytes else { return limits }
        var fitting = limits
        fitting.maximumMemoryBytes = min(limits.maximumMemoryBytes, max(containerBytes / 4, 16 << 20))
        return fitting
    }

    /// Returns the lowest limit in bytes of this process's control group and its ancestors; nil if there is none.
    ///
    /// - Parameter read: returns the lines of a file.
    static func limit(read: (String) -> [String] = lines) -> Int? {
        read("/proc/self/cgroup").flatMap { line -> [Int] in
            let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { return [] }
            let isVersion1 = fields[1].split(separator: ",").contains("memory")
            guard isVersion1 || fields[1].isEmpty else { return [] }
            let root = isVersion1 ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup"
            let file = isVersion1 ? "memory.limit_in_bytes" : "memory.max"
            let groups = fields[2].split(separator: "/").map(String.init)
            return (0...groups.count).compactMap { depth in
                read(([root] + groups.prefix(depth) + [file]).joined(separator: "/")).first.flatMap { Int($0) }
            }
        }.min()
    }

    /// Reads a file of /proc or /sys.
    static func lines(_ path: String) -> [String] {
        guard raft_has(RAFT_PROC_FILES) else { return [] }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return [] }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 16 << 10)
        let count = bytes.withUnsafeMutableBytes { RaftPlatform.read(descriptor, $0.baseAddress, $0.count) }
        return bytes.prefix(max(0, count)).split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
    }
}
