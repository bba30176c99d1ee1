internal import FoundationEssentials
internal import Glibc

/// Releases memory that only the start of the process needed.
enum StartMemory {
    /// Releases the pages of program code. Most of them were read only once, to look up types; the kernel loads a page
    /// again from its cache when it is needed.
    static func release() {
        guard let maps = try? String(contentsOfFile: "/proc/self/maps", encoding: .utf8) else { return }
        for line in maps.split(separator: "\n") {
            // Format: first-last r-xp offset device inode path. Only mappings that were never writable, so nothing is
            // lost.
            let fields = line.split(separator: " ", omittingEmptySubsequences: true)
            guard fields.count >= 6, fields[1] == "r-xp", fields[5].hasPrefix("/") else { continue }
            let ends = fields[0].split(separator: "-").compactMap { UInt($0, radix: 16) }
            guard ends.count == 2, ends[0] < ends[1] else { continue }
            madvise(UnsafeMutableRawPointer(bitPattern: ends[0]), Int(ends[1] - ends[0]), MADV_DONTNEED)
        }
    }
}
