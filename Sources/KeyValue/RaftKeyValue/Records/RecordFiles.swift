internal import Raft
internal import RaftPlatform

/// The append-only files with all values and the history.
///
/// A change is written once: the history and the index of the current keys refer to the same record. Nothing is synced.
/// The index says how much of each file is valid, and commits after the files were written. Used by one thread at a time.
final class RecordFiles {
    // Exclusivity is unchecked: only the thread that writes the state uses this.
    enum Kind: UInt8, CaseIterable {
        /// The changes of the history, in order.
        case changes
        /// The states that the changes have replaced.
        case previous
        /// Records of current keys that were moved from old files, or restored.
        case moved
    }

    struct Contents {
        var byteCount = 0
        /// The size of the records that are the current state of a key.
        var liveBytes = 0
        /// The history needs the file until it is compacted through this revision.
        var lastRevision: UInt64 = 0
    }

    final class File {
        let number: UInt32
        let kind: Kind
        fileprivate(set) var contents = Contents()
        /// The contents as of the last commit; nil if the current transaction has created the file.
        fileprivate var committed: Contents?
        fileprivate var isChanged = false
        /// Open while records are appended.
        fileprivate var descriptor: Int32?
        /// A bit for every 32 bytes, set where a replaced record begins. Only a hint, which saves looking its key up.
        @exclusivity(unchecked) fileprivate var replaced: [UInt64] = []

        func isKnownToBeReplaced(at offset: Int) -> Bool {
            offset >> 11 < replaced.count && replaced[offset >> 11] & Self.bit(offset) != 0
        }

        fileprivate func note(isReplaced: Bool, at offset: Int) {
            if isReplaced, replaced.count <= offset >> 11 {
                replaced += repeatElement(0, count: (max(offset, contents.byteCount) >> 11) + 1 - replaced.count)
            }
            // A refused transaction gives its offsets to later records.
            if isReplaced != isKnownToBeReplaced(at: offset) { replaced[offset >> 11] ^= Self.bit(offset) }
        }

        private static func bit(_ offset: Int) -> UInt64 { 1 &<< UInt64((offset >> 5) & 63) }

        fileprivate init(number: UInt32, kind: Kind) {
            self.number = number
            self.kind = kind
        }

        deinit { if let descriptor { close(descriptor) } }
    }

    static let suffix = ".records"
    static func name(of number: UInt32) -> String { "\(number)\(suffix)" }

    private let directory: String
    private let source: Transaction.Source
    private let buffer: ChangeBuffer
    private let reserve: SpaceReserve
    private let background: (any Loop)?
    private let writeBack: RecordWriteBack?
    /// A file gets no more records once it has this size.
    private let fileBytes: Int
    @exclusivity(unchecked) private(set) var all = FileTable<File>()
    /// The files that get new records, by kind.
    @exclusivity(unchecked) private var active: [File?] = Kind.allCases.map { _ in nil }
    private var changed: [File] = []
    private var removed: [File] = []
    private var nextNumber: UInt32 = 1
    private var readsAhead = false
    /// Whether a file was completed since this was last reset.
    var hasCompletedFile = true

    /// Opens the files that the index names, and deletes those of an interrupted transaction.
    init(
        directory: String, _ transaction: Transaction, buffer: ChangeBuffer, fileBytes: Int, reserve: SpaceReserve,
        background: (any Loop)?
    ) throws {
        self.directory = directory
        source = transaction.source
        self.buffer = buffer
        self.fileBytes = fileBytes
        self.reserve = reserve
        self.background = background
        writeBack = background.map { RecordWriteBack(on: $0) }
        try transaction.table(transaction.databases.files).scan { key, value in
            let number = UInt32(bigEndian: key.loadUnaligned(as: UInt32.self))
            let file = File(number: number, kind: Kind(rawValue: value[0]) ?? .moved)
            file.contents = Contents(
                byteCount: value.number(at: 1), liveBytes: value.number(at: 9), lastRevision: value.number(at: 17))
            file.committed = file.contents
            try map(file)
            all[number] = file
            nextNumber = number &+ 1
            return true
        }
        let known = Set(all.keys.map(Self.name))
        for name in Self.names(in: directory) where !known.contains(name) { unlink(directory + "/" + name) }
    }

    /// The names of all record files in a directory.
    static func names(in directory: String) -> [String] {
        guard let stream = opendir(directory) else { return [] }
        defer { closedir(stream) }
        var names: [String] = []
        while let entry = readdir(stream) {
            let name = String(
                cString: entry.pointer(to: \.d_name).map(UnsafeRawPointer.init)!.assumingMemoryBound(to: CChar.self))
            if name.hasSuffix(suffix), !IndexFile.allNames.contains(name) { names.append(name) }
        }
        return names
    }

    private func path(of file: File) -> String { directory + "/" + Self.name(of: file.number) }

    private func map(_ file: File) throws {
        let descriptor = open(path(of: file), O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 || errno == ENOENT else { throw CleanShutdownMarker.failure("open", path(of: file)) }
        defer { if descriptor >= 0 { close(descriptor) } }
        var status = stat()
        guard descriptor >= 0, fstat(descriptor, &status) == 0, status.st_size >= file.contents.byteCount else {
            throw source.alarm.raise("\(Self.name(of: file.number)) is missing or too short")
        }
        source.mappings[file.number] = try FileMapping(
            descriptor, path: path(of: file), byteCount: max(1, file.contents.byteCount))
    }

    var byteCount: Int { all.values.reduce(0) { $0 + $1.contents.byteCount } }

    // MARK: Appending

    /// Returns the location of a record that was just added to the buffer of a kind, and counts it as current.
    ///
    /// - Parameter range: its place in the buffer.
    func adopt(_ range: Range<Int>, in kind: Kind, checksum: UInt32) throws -> Location {
        let file = try activeFile(kind)
        noteChange(file)
        file.contents.liveBytes += range.count
        file.note(isReplaced: false, at: file.contents.byteCount + range.lowerBound)
        return Location(
            file: file.number, offset: UInt32(file.contents.byteCount + range.lowerBound), count: UInt32(range.count),
            checksum: checksum)
    }

    /// Notes that a record is no longer the current state of its key.
    func release(_ location: Location) throws {
        guard let file = all[location.file] else { throw source.alarm.raise("\(location) does not exist") }
        noteChange(file)
        file.contents.liveBytes -= Int(location.count)
        file.note(isReplaced: true, at: Int(location.offset))
    }

    /// False only if a record is not the current state of its key. This is faster than looking the key up.
    func mayBeCurrent(_ location: Location) -> Bool {
        all[location.file]?.isKnownToBeReplaced(at: Int(location.offset)) == false
    }

    /// The memory that replacing a record touches. It may only be prefetched, not read.
    func memory(of location: Location) -> (record: Bytes, hint: Bytes) {
        let (offset, none) = (Int(location.offset), Bytes(start: nil, count: 0))
        let hint = all[location.file]?.replaced.withUnsafeBytes { Bytes(rebasing: $0.dropFirst(offset >> 8).prefix(1)) }
        return (source.mappings[location.file]?.bytes(offset, count: Int(location.count)) ?? none, hint ?? none)
    }

    /// Undoes ``release(_:)``, in the same transaction.
    func retain(_ location: Location) throws {
        guard let file = all[location.file] else { throw source.alarm.raise("\(location) does not exist") }
        file.contents.liveBytes += Int(location.count)
        file.note(isReplaced: false, at: Int(location.offset))
    }

    /// The place of a record in the buffer of changes; nil if it is elsewhere.
    func placeAmongChanges(of location: Location) -> Int? {
        guard let file = active[Int(Kind.changes.rawValue)], file.number == location.file else { return nil }
        let offset = Int(location.offset) - file.contents.byteCount
        return offset >= 0 ? offset : nil
    }

    /// Writes the buffer early if the location is in it.
    func makeReadable(_ location: Location) throws {
        guard let file = all[location.file], file.descriptor != nil else { return }
        let offset = Int(location.offset) - file.contents.byteCount
        if offset >= 0, offset >= buffer[file.kind].writtenCount { try write(to: file) }
    }

    /// Appends the buffer of a kind to its file. The caller empties it before it adds anything.
    ///
    /// - Returns: where the buffer begins; nil if it is empty.
    @discardableResult
    func append(_ kind: Kind) throws -> (file: UInt32, offset: Int)? {
        guard let last = buffer[kind].rows.last else { return nil }
        let file = try activeFile(kind)
        try write(to: file)
        noteChange(file)
        let offset = file.contents.byteCount
        file.contents.byteCount += buffer[kind].bytes.count
        if kind != .moved { file.contents.lastRevision = max(file.contents.lastRevision, last.lastRevision) }
        writeBack?.appended(offset..<file.contents.byteCount, to: path(of: file))
        if file.contents.byteCount >= fileBytes { complete(file) }
        return (file.number, offset)
    }

    /// Appends nothing more to a file. Its buffer must be empty.
    func complete(_ file: File) {
        guard let descriptor = file.descriptor else { return }
        // A refused command or a failed write may have left bytes behind the end.
        ftruncate(descriptor, off_t(file.contents.byteCount))
        close(descriptor)
        file.descriptor = nil
        active[Int(file.kind.rawValue)] = nil
        hasCompletedFile = true
        writeBack?.completed(path(of: file), byteCount: file.contents.byteCount)
    }

    private func activeFile(_ kind: Kind) throws -> File {
        try active[Int(kind.rawValue)] ?? addFile(kind)
    }

    private func addFile(_ kind: Kind) throws -> File {
        while all[nextNumber] != nil { nextNumber &+= 1 }
        let file = File(number: nextNumber, kind: kind)
        nextNumber &+= 1
        let path = path(of: file)
        let descriptor = Int32(
            try reserve.retrying("create", path) {
                Int(SpareFiles.shared.opening { open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600) })
            })
        file.descriptor = descriptor
        all[file.number] = file
        noteChange(file)
        source.mappings[file.number] = try FileMapping(descriptor, path: path, byteCount: 2 * fileBytes)
        active[Int(kind.rawValue)] = file
        adviseReadAhead()
        return file
    }

    /// Some machines drop pages that were not used for seconds. A state that is too small for the ``Prefetcher`` gets them
    /// back in large pieces.
    private func adviseReadAhead() {
        let isSmall = all.values.reduce(0) { $0 + $1.contents.liveBytes } < Prefetcher.leastStateBytes
        guard isSmall || readsAhead else { return }
        readsAhead = isSmall
        for mapping in source.mappings.values { mapping.advise(readsAhead: isSmall) }
    }

    private func write(to file: File) throws {
        guard let descriptor = file.descriptor else { return }
        let (start, bytes) = (file.contents.byteCount, buffer[file.kind].bytes)
        var done = buffer[file.kind].writtenCount
        try bytes.withUnsafeBytes { bytes in
            while done < bytes.count {
                done += try reserve.retrying("write", path(of: file)) {
                    pwrite(descriptor, bytes.baseAddress! + done, bytes.count - done, off_t(start + done))
                }
            }
        }
        buffer.noteWritten(file.kind)
        if let mapping = source.mappings[file.number], mapping.byteCount < start + done {
            source.mappings[file.number] = try FileMapping(
                descriptor, path: path(of: file), byteCount: 2 * (start + done), after: mapping)
        }
    }

    // MARK: Transactions

    private func noteChange(_ file: File) {
        guard !file.isChanged else { return }
        file.isChanged = true
        changed.append(file)
    }

    /// Deletes a file when the transaction commits.
    func remove(_ file: File) {
        complete(file)
        all[file.number] = nil
        removed.append(file)
    }

    /// Writes into the index what the transaction has changed.
    func store(_ transaction: Transaction) throws {
        let table = transaction.table(transaction.databases.files)
        for file in changed {
            try withUnsafeBytes(of: file.number.bigEndian) { key in
                try table.put(key) { value in
                    value.put(file.kind.rawValue)
                    value.put(UInt64(file.contents.byteCount))
                    value.put(UInt64(truncatingIfNeeded: file.contents.liveBytes))
                    value.put(file.contents.lastRevision)
                }
            }
        }
        for file in removed { try table.delete(file.number.bigEndianBytes) }
    }

    func commit() {
        for file in changed { (file.committed, file.isChanged) = (file.contents, false) }
        changed.removeAll(keepingCapacity: true)
        guard !removed.isEmpty else { return }
        for file in removed { delete(file) }
        removed = []
    }

    func abort() {
        for case let file? in active { complete(file) }
        for file in removed { all[file.number] = file }
        for file in changed {
            (file.isChanged, file.replaced) = (false, [])
            if let committed = file.committed {
                file.contents = committed
                truncate(path(of: file), off_t(committed.byteCount))
            } else {
                all[file.number] = nil
                delete(file)
            }
        }
        (changed, removed) = ([], [])
    }

    private func delete(_ file: File) {
        // A file that stays is deleted at the next start.
        unlink(path(of: file))
        writeBack?.remove(path(of: file))
        // The kernel frees the file with its last mapping, which takes milliseconds.
        let mapping = Locked(source.mappings[file.number].take())
        background?.after(.milliseconds(1), Block { mapping.withLock { $0 = nil } })
    }

    /// Makes all files durable.
    func sync() throws(RaftError) {
        for file in all.values {
            let descriptor = open(path(of: file), O_RDONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw CleanShutdownMarker.failure("open", path(of: file)) }
            defer { close(descriptor) }
            guard raft_sync(descriptor) == 0 else { throw CleanShutdownMarker.failure("sync", path(of: file)) }
        }
        try CleanShutdownMarker.syncDirectory(directory)
    }
}
