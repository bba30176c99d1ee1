internal import RaftPlatform

/// Asks for the records that a thread needs next all at once, while it has to read them from the disk.
///
/// Otherwise it would wait for one page after another. Records that are in memory need no such system calls.
struct Prefetcher {
    private var readBlockCount = 0
    /// The part of a file that was last asked for.
    private var last: (file: UInt32, range: Range<Int>)?

    /// A smaller state is taken to be in memory.
    static let leastStateBytes = 64 << 20
    /// How far to read ahead if records follow each other.
    private static let aheadBytes = 256 << 10

    /// Whether this thread may have read from a disk since the last call.
    mutating func isNeeded() -> Bool {
        let count = Int(raft_thread_reads())
        defer { readBlockCount = count }
        return count != readBlockCount
    }

    mutating func fetch(_ location: Location, _ source: Transaction.Source) {
        let (start, count) = (Int(location.offset), Int(location.count))
        var aheadBytes = 0
        if let last, last.file == location.file, (last.range.lowerBound...last.range.upperBound).contains(start) {
            guard start + count > last.range.upperBound else { return }
            aheadBytes = Self.aheadBytes
        }
        source.mappings[location.file]?.prefetch(start, count: count + aheadBytes)
        last = (location.file, start..<start + count + aheadBytes)
    }
}
