internal import RaftPlatform

/// The memory that this process has and may have, in bytes. Both are nil where the system does not tell.
package enum ProcessMemory {
    package static var residentBytes: Int? { ResidentMemory().anonymous }
    package static var systemLimit: Int? { systemLimit(read: ContainerMemory.lines) }

    /// The limit of the control group, or the memory of the machine if that is less.
    static func systemLimit(read: (String) -> [String]) -> Int? {
        let total = read("/proc/meminfo").first { $0.hasPrefix("MemTotal:") }
        let machineBytes = total.flatMap { Int($0.filter(\.isNumber)) }.map { $0 << 10 }
        return [machineBytes, ContainerMemory.limit(read: read)].compactMap { $0 }.min()
    }

    /// Gives freed memory back to the system. It takes a while, so do not call it on a node's loop.
    package static func trim() { raft_trim_memory() }
}
