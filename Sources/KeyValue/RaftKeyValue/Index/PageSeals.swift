internal import CLMDB
internal import Raft
internal import RaftPlatform

/// The file with a checksum and a count of rows for each page of the index.
///
/// They are kept apart from the pages, because an older version of a page would bring its own valid checksum.
///
/// Each page has 16 bytes: the u32 CRC of its used bytes, a u32 state (see `layout.h` in CIndexPages), and the u64
/// count of the rows in and below it. The two meta pages have the transaction's id in place of the count.
final class PageSeals {
    /// Release 0.3.0 changes the index without its seals. But first it deletes all record files that it does not know.
    static let name = "pages" + RecordFiles.suffix
    /// As LMDB chooses it.
    static let pageBytes = min(Int(getpagesize()), Int(LMDBLibrary.loaded.format.maximum_page_bytes))

    let pages: PageGuard
    private let path: String
    private let isInspection: Bool
    /// Negative if an inspection has found no file.
    private let file: Int32
    private var memory = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var region: FaultRegion?

    /// - Parameter isInspection: whether to work on a copy in memory.
    init(directory: String, mapBytes: Int, isInspection: Bool, _ alarm: DamageAlarm) throws {
        let index = directory + "/" + IndexFile.name
        pages = PageGuard(alarm, crashes: FaultRegion(nil, byteCount: 0, path: index, isInspection: isInspection))
        pages.state.pointee.format = LMDBLibrary.loaded.format
        pages.state.pointee.page_bytes = UInt64(Self.pageBytes)
        path = directory + "/" + Self.name
        self.isInspection = isInspection
        file = open(path, (isInspection ? O_RDONLY : O_RDWR | O_CREAT) | O_CLOEXEC, 0o600)
        guard file >= 0 || (isInspection && errno == ENOENT) else { throw CleanShutdownMarker.failure("open", path) }
        try reserve(forMapBytes: mapBytes)
        if isInspection, file >= 0, pread(file, memory.baseAddress, memory.count, 0) < 0 {
            throw CleanShutdownMarker.failure("read", path)
        }
    }

    deinit {
        unmap()
        pages.state.pointee.verified?.deallocate()
        if file >= 0 { close(file) }
    }

    /// The file format and the page size of an index, which are those of the library and the machine that created it. Nil
    /// unless both meta pages agree on them.
    static func layout(ofIndex path: String) -> (format: UInt32, pageBytes: Int)? {
        let index = open(path, O_RDONLY | O_CLOEXEC)
        guard index >= 0 else { return nil }
        defer { close(index) }
        func stated(at offset: Int) -> (format: UInt32, pageBytes: Int) {
            var meta = [UInt8](repeating: 0, count: Int(raft_meta_bytes))
            guard pread(index, &meta, meta.count, off_t(offset)) == meta.count else { return (0, 0) }
            let layout = raft_pages_stated_layout(meta)
            return (layout.version, Int(layout.page_bytes))
        }
        let first = stated(at: 0)
        return first.pageBytes > 0 && stated(at: first.pageBytes) == first ? first : nil
    }

    var byteCount: Int { memory.count }

    private func unmap() {
        region = nil
        if let start = memory.baseAddress { munmap(start, memory.count) }
    }

    /// Makes room for the seals of an index of this size. No transaction may be open.
    func reserve(forMapBytes mapBytes: Int) throws(RaftError) {
        let byteCount = mapBytes / Self.pageBytes * MemoryLayout<raft_seal>.size
        guard byteCount > memory.count else { return }
        if !isInspection { try IndexFile.allocate(file, byteCount) }
        let (sharing, source) = isInspection ? (MAP_PRIVATE | MAP_ANONYMOUS, -1) : (MAP_SHARED, file)
        guard let start = mmap(nil, byteCount, PROT_READ | PROT_WRITE, sharing, source, 0), start != MAP_FAILED else {
            throw CleanShutdownMarker.failure("map", path)
        }
        unmap()
        memory = UnsafeMutableRawBufferPointer(start: start, count: byteCount)
        region = FaultRegion(start, byteCount: byteCount, path: path, isInspection: isInspection)
        pages.state.pointee.seals = start.assumingMemoryBound(to: raft_seal.self)
    }

    /// Says where the index is mapped.
    func use(_ map: Bytes) {
        pages.state.pointee.map = map.baseAddress?.assumingMemoryBound(to: UInt8.self)
        pages.state.pointee.capacity = UInt64(map.count / Self.pageBytes)
        let wordCount = Int(raft_pages_verified_words(pages.state.pointee.capacity))
        pages.state.pointee.verified?.deallocate()
        pages.state.pointee.verified = .allocate(capacity: wordCount)
        pages.state.pointee.verified.initialize(repeating: 0, count: wordCount)
    }

    /// Matches the seals with the index in a mapping of its own, so that LMDB opens no damaged file. Call ``use(_:)`` next.
    ///
    /// - Returns: false if there were none. They are then computed, and last only if ``confirm()`` follows.
    func load(index path: String, byteCount: Int) throws -> Bool {
        let index = open(path, O_RDONLY | O_CLOEXEC)
        guard index >= 0 else { throw CleanShutdownMarker.failure("open", path) }
        defer { close(index) }
        let mapping = try FileMapping(index, path: path, byteCount: byteCount, isInspection: isInspection)
        defer { withExtendedLifetime(mapping) { use(Bytes(start: nil, count: 0)) } }
        mapping.bytes(0, count: byteCount).map(use)
        if raft_pages_are_sealed(pages.state) {
            try pages.require(raft_pages_resume)
            return true
        }
        memory.initializeMemory(as: UInt8.self, repeating: 0)
        try pages.require(raft_pages_adopt)
        return false
    }

    func confirm() { raft_pages_confirm(pages.state) }

    /// Makes the next start compute the seals. This object stays valid.
    func remove() { unlink(path) }

    func sync() throws(RaftError) {
        guard raft_sync_mapped(file, memory.baseAddress, memory.count) == 0 else {
            throw CleanShutdownMarker.failure("sync", path)
        }
    }
}
