internal import Raft
internal import RaftPlatform

/// A file that is mapped for reading. It stays readable after it is deleted, as long as this object exists.
final class FileMapping: @unchecked Sendable {
    // @unchecked: the memory is only read.
    private let start: UnsafeMutableRawPointer
    /// May exceed the file, which can grow meanwhile.
    let byteCount: Int
    /// A shorter mapping of the same file, which a reader may still refer to.
    private let earlier: FileMapping?
    private var region: FaultRegion?

    init(
        _ descriptor: Int32, path: String, byteCount: Int, after earlier: FileMapping? = nil, isInspection: Bool = false
    ) throws(RaftError) {
        guard let start = mmap(nil, byteCount, PROT_READ, MAP_SHARED, descriptor, 0), start != MAP_FAILED else {
            throw CleanShutdownMarker.failure("map", path)
        }
        self.start = start
        self.byteCount = byteCount
        self.earlier = earlier
        region = FaultRegion(start, byteCount: byteCount, path: path, isInspection: isInspection)
        advise(readsAhead: false)
    }

    /// With read-ahead, one read of a state that exceeds the memory would evict a hundred pages.
    func advise(readsAhead: Bool) { madvise(start, byteCount, readsAhead ? MADV_NORMAL : MADV_RANDOM) }

    deinit {
        region = nil
        munmap(start, byteCount)
    }

    /// Nil if the bytes are outside the mapping.
    func bytes(_ offset: Int, count: Int) -> Bytes? {
        offset + count <= byteCount ? Bytes(start: start + offset, count: count) : nil
    }

    /// Begins to read a part from the disk.
    func prefetch(_ offset: Int, count: Int) {
        let first = offset - offset % Int(getpagesize())
        if first < byteCount { madvise(start + first, min(offset + count, byteCount) - first, MADV_WILLNEED) }
    }
}
