internal import Logging
internal import RaftPlatform

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// Keeps the program and its libraries in memory.
///
/// Linux drops code that has not run for a while. The node's thread then waits for several reads in a row when it next
/// needs that code, and on a busy disk it sends no heartbeat for longer than an election timeout.
enum ProgramCode {
    /// Reading all code would delay the start, which is usually complete after five seconds.
    static func lockAfterStart(logger: Logger) async {
        guard (try? await Task.sleep(for: .seconds(5))) != nil, let byteCount = lock() else { return }
        logger.info(
            "cannot lock the program's \(byteCount >> 20 + 1) MiB in memory, so a busy disk can delay heartbeats; raise the limit (ulimit -l, LimitMEMLOCK)"
        )
    }

    /// - Returns: the size of the code if it exceeds the process's limit of locked memory; otherwise nil.
    private static func lock() -> Int? {
        guard raft_has(RAFT_PROC_FILES) else { return nil }
        let all = ranges(in: (try? String(contentsOfFile: "/proc/self/maps", encoding: .utf8)) ?? "")
        let failureCount = all.count { mlock(UnsafeRawPointer(bitPattern: $0.lowerBound), $0.count) != 0 }
        return failureCount == 0 ? nil : all.reduce(0) { $0 + $1.count }
    }

    /// The readable mappings of all files that contain code. A line is `first-last r-xp offset device inode path`.
    static func ranges(in maps: String) -> [Range<UInt>] {
        let files = maps.split(separator: "\n").map { $0.split(separator: " ") }
            .filter { $0.count >= 6 && $0[1].hasPrefix("r") && $0[5].hasPrefix("/") }
        let programs = Set(files.filter { $0[1] == "r-xp" }.map { $0[3...] })
        return files.filter { programs.contains($0[3...]) }.compactMap { fields in
            let ends = fields[0].split(separator: "-").compactMap { UInt($0, radix: 16) }
            return ends.count == 2 && ends[0] < ends[1] ? ends[0]..<ends[1] : nil
        }
    }
}
