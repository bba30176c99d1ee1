internal import Raft

/// The file format of a snapshot (little-endian, checksums are CRC-32C).
///
///     DIR/snapshots/INDEX-TERM-BUILDER-NUMBER.snapshot   complete; durable before it gets this name
///     DIR/snapshots/own.tmp, leader.tmp                  being built, being received; a start removes them
///     DIR/snapshots/….snapshot.broken                    damaged or not trusted; kept for inspection
///
/// Backups have the same format, so docs/reference/formats.md has the bytes.
enum SnapshotFile {
    static let magic: UInt64 = 0x5041_4E53_5446_4152  // "RAFTSNAP"
    static let trailerMagic: UInt64 = 0x454E_4F44_5041_4E53  // "SNAPDONE"
    static let headerSize = 16
    static let trailerSize = 16
    static let chunkBytes = 64 << 10
    static let chunkHeaderSize = 8
    static let suffix = ".snapshot"

    static func name(of manifest: SnapshotManifest) -> String { name(of: EncodedManifest(manifest)) }

    static func name(of manifest: EncodedManifest) -> String {
        [
            manifest.last.index.rawValue, manifest.last.term.rawValue, manifest.id.builder.rawValue, manifest.id.number,
        ].map { hexadecimal($0, digits: 16) }.joined(separator: "-") + suffix
    }

    /// The last entry of a snapshot according to its path, for a file that cannot be read.
    static func last(in path: String) -> LogID? {
        let fields = path.split(separator: "/").last?.split(separator: "-").prefix(2).compactMap {
            UInt64($0, radix: 16)
        }
        guard let fields, fields.count == 2 else { return nil }
        return LogID(term: Term(fields[1]), index: LogIndex(fields[0]))
    }

    /// Returns the number of the chunk that holds the byte at `offset` of the state, and the chunk's position in the
    /// file.
    static func chunk(at offset: UInt64) -> (number: UInt64, position: Int) {
        let number = offset / UInt64(chunkBytes)
        return (number, headerSize + Int(number) * (chunkHeaderSize + chunkBytes))
    }

    /// Returns the size of the header and `byteCount` bytes of state in the file.
    static func end(of byteCount: UInt64) -> Int {
        let chunks = Int((byteCount + UInt64(chunkBytes) - 1) / UInt64(chunkBytes))
        return headerSize + Int(byteCount) + chunks * chunkHeaderSize
    }

    static func checksum(chunk number: UInt64, _ bytes: UnsafeRawBufferPointer) -> UInt32 {
        let begun = withUnsafeBytes(of: number.littleEndian) { Format.checksum($0) }
        return Format.checksum(bytes, continuing: begun)
    }

    /// `etcdctl snapshot save` writes zeros up to a multiple of 512 bytes and a SHA-256 behind the snapshot. A
    /// ``BackupLabel`` has the same shape, or stands before the SHA-256.
    private static func sizeWithoutPadding(of file: any StorageFile) throws(RaftError) -> Int {
        let size = try file.size()
        guard size > 512, size % 512 == 32 else { return size }
        let start = max(size - 1056, 0)
        let tail = try file.bytes(start..<size)
        for skipped in [0, 32, 64] {
            let zeroCount = skipped == 0 ? 0 : tail.dropLast(skipped).reversed().prefix { $0 == 0 }.count
            let end = tail.count - skipped - zeroCount
            guard end >= 8 else { continue }
            let mark = tail.withUnsafeBytes { $0.word64(end - 8) }
            if mark == trailerMagic || mark == BackupRevocations.magic { return start + end }
        }
        return size
    }

    /// Where a backup has its ``BackupRevocations``. The snapshot ends before them.
    static func revocationRange(in file: any StorageFile) throws(RaftError) -> Range<Int> {
        try BackupRevocations.range(in: file, endingAt: sizeWithoutPadding(of: file))
    }

    /// Reads the bytes of the manifest, and checks them and the file's header.
    ///
    /// - Parameter size: where the snapshot ends in the file.
    private static func manifestBytes(in file: any StorageFile, size: Int) throws(RaftError) -> [UInt8] {
        func damaged(_ reason: String) -> RaftError { RaftError(.corrupt, "\(file.path): \(reason)") }
        guard size >= headerSize + trailerSize else { throw damaged("the file has only \(size) bytes") }
        let head = try file.bytes(0..<headerSize)
        let isSnapshot = head.withUnsafeBytes {
            $0.word64(0) == magic && $0.word32(8) == Format.version && $0.word32(12) == 0
        }
        guard isSnapshot else {
            throw damaged("the file does not begin with the header of a snapshot of format \(Format.version)")
        }
        let tail = try file.bytes((size - trailerSize)..<size)
        let (length, stored, mark) = tail.withUnsafeBytes { (Int($0.word32(0)), $0.word32(4), $0.word64(8)) }
        guard mark == trailerMagic, length <= size - headerSize - trailerSize else {
            throw damaged("the file does not end with the trailer of a snapshot")
        }
        let bytes = try file.bytes((size - trailerSize - length)..<(size - trailerSize))
        let checksum = bytes.withUnsafeBytes { Format.checksum($0) }
        guard checksum == stored else {
            throw damaged("the manifest's checksum \(stored.hex) does not match \(checksum.hex)")
        }
        return bytes
    }

    /// Reads the manifest of a complete file.
    ///
    /// - Parameter isNamed: whether the file must have the name that belongs to its manifest, as in a data directory.
    /// - Throws: `.corrupt` unless everything except the chunks is as it was written.
    static func manifest(in file: any StorageFile, isNamed: Bool) throws(RaftError) -> SnapshotManifest {
        func damaged(_ reason: String) -> RaftError { RaftError(.corrupt, "\(file.path): \(reason)") }
        let size = isNamed ? try file.size() : try revocationRange(in: file).lowerBound
        let bytes = try manifestBytes(in: file, size: size)
        let manifest: SnapshotManifest
        do { manifest = try SnapshotManifest(decoding: bytes) } catch {
            throw RaftError(
                .wrongDirectory,
                "\(file.path) is intact, but this release cannot read it: \(error.message); run the release that wrote it"
            )
        }
        guard manifest.byteCount <= UInt64(size),
            end(of: manifest.byteCount) + bytes.count + trailerSize == size
        else {
            throw damaged("the file has \(size) bytes, which does not match its \(manifest.byteCount) bytes of state")
        }
        guard !isNamed || file.path.hasSuffix("/" + name(of: manifest)) else {
            throw damaged("the file's name does not match its manifest: \(manifest)")
        }
        return manifest
    }

    /// Reads all of a backup, without decoding its manifest.
    ///
    /// - Throws: `.corrupt` unless every byte is as it was written; `.storage`.
    static func verify(_ path: String, isCopyOf manifest: EncodedManifest, _ fileSystem: any StorageFileSystem)
        throws(RaftError)
    {
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        guard try manifestBytes(in: file, size: revocationRange(in: file).lowerBound) == manifest.bytes else {
            throw RaftError(.corrupt, "\(path): its manifest is not that of snapshot \(manifest.id)")
        }
        let contents = SnapshotFileContents(file: file, byteCount: manifest.byteCount)
        var offset: UInt64 = 0
        var checksum: UInt32 = 0
        while offset < manifest.byteCount {
            let bytes = try contents.read(at: offset, maximumBytes: 1 << 20)
            offset += UInt64(bytes.count)
            checksum = SnapshotChecksum.of(bytes[...], continuing: checksum)
        }
        try manifest.check(byteCount: offset, checksum: checksum)
        _ = try contents.revocations()
    }
}

/// Writes one snapshot to a temporary file, and renames it on commit.
final class SnapshotFileWriter: SnapshotCopier, @unchecked Sendable {
    // @unchecked: SnapshotWriter requires that only one thread at a time uses a writer.

    /// The file is written back in pieces of this size, because a sync of the log at the same time would wait for a
    /// larger one.
    private static let writeBackBytes = 256 << 10
    /// The file is synced each time this many bytes are written, so that the last sync has little to do.
    private static let syncBytes = 8 << 20
    /// How many bytes of the node's own snapshot may wait in the cache until the snapshot is complete. While a snapshot
    /// is being built, the state machine keeps everything that is overwritten meanwhile. Waiting for the disk would
    /// triple that amount.
    static let gatheredBytes = 128 << 20

    private let file: any StorageFile
    private let fileSystem: any StorageFileSystem
    private let directory: String
    /// Held until the writer is finished; nil outside of data directories.
    private let lock: DirectoryLock?
    private let name: String?
    private let onCommit: @Sendable (SnapshotManifest?) -> Void
    /// The current chunk: room for its header, and its bytes so far.
    private var chunk = [UInt8](repeating: 0, count: SnapshotFile.chunkHeaderSize)
    private var number: UInt64 = 0
    private var position = SnapshotFile.headerSize
    private let gathers: Int
    private let progress: Locked<UInt64>?
    /// False for a pipe, whose receiver verifies the snapshot.
    private let isReadable: Bool
    private let label: BackupLabel?
    private let revocations: BackupRevocations
    private var synced = 0
    /// All bytes before this offset have been written back from the cache.
    private var writtenBack = 0
    private var isOver = false
    private(set) var byteCount: UInt64 = 0
    private(set) var checksum: UInt32 = 0

    /// - Parameters:
    ///   - gathers: how many bytes may wait in the cache until ``commit(_:)``.
    ///   - progress: is increased after each step that may take time.
    ///   - name: that of the complete file; nil for the one that belongs to its manifest.
    ///   - onCommit: gets nil after ``commit(copying:)``.
    init(
        temporary: String, in directory: String, fileSystem: any StorageFileSystem, lock: DirectoryLock? = nil,
        gathers: Int = 0, progress: Locked<UInt64>? = nil, isReadable: Bool = true, label: BackupLabel? = nil,
        revocations: BackupRevocations = BackupRevocations(),
        name: String? = nil,
        onCommit: @escaping @Sendable (SnapshotManifest?) -> Void
    ) throws(RaftError) {
        self.fileSystem = fileSystem
        self.directory = directory
        self.lock = lock
        self.gathers = gathers
        self.progress = progress
        self.isReadable = isReadable
        self.label = label
        self.revocations = revocations
        self.name = name
        self.onCommit = onCommit
        file = try fileSystem.open(directory + "/" + temporary, .createEmpty)
        var header = [UInt8](repeating: 0, count: SnapshotFile.headerSize)
        header.withUnsafeMutableBytes {
            $0.put(SnapshotFile.magic, at: 0)
            $0.put(Format.version, at: 8)
        }
        try file.write(header, at: 0)
    }

    func write(_ bytes: ArraySlice<UInt8>) throws {
        guard !isOver else { throw RaftError(.storage, "\(file.path): this snapshot is over") }
        checksum = SnapshotChecksum.of(bytes, continuing: checksum)
        byteCount += UInt64(bytes.count)
        var rest = bytes
        while !rest.isEmpty {
            let part = rest.prefix(SnapshotFile.chunkHeaderSize + SnapshotFile.chunkBytes - chunk.count)
            chunk += part
            rest = rest.dropFirst(part.count)
            if chunk.count == SnapshotFile.chunkHeaderSize + SnapshotFile.chunkBytes { try flush() }
        }
    }

    private func noteProgress() { progress?.withLock { $0 += 1 } }

    private func flush() throws(RaftError) {
        let body = SnapshotFile.chunkHeaderSize..<chunk.count
        guard !body.isEmpty else { return }
        let checksum = chunk.withUnsafeBytes { SnapshotFile.checksum(chunk: number, $0.slice(body)) }
        chunk.withUnsafeMutableBytes {
            $0.put(checksum, at: 0)
            $0.put(UInt32(body.count), at: 4)
        }
        try file.write(chunk, at: position)
        position += chunk.count
        number += 1
        chunk.removeSubrange(body)
        noteProgress()
        try bringToDisk(through: position - gathers)
    }

    /// Writes the file back in steps, with a regular sync. Skips those syncs when bytes may wait in the cache, because
    /// a sync would write them all at once.
    private func bringToDisk(through end: Int) throws(RaftError) {
        while end - writtenBack >= Self.writeBackBytes {
            let next = writtenBack + Self.writeBackBytes
            try file.writeBack(writtenBack..<next)
            writtenBack = next
            noteProgress()
            if gathers == 0, writtenBack - synced >= Self.syncBytes {
                try file.sync()
                synced = writtenBack
            }
        }
    }

    func commit(_ manifest: SnapshotManifest) throws { try commit(EncodedManifest(manifest), decoded: manifest) }

    func commit(copying manifest: EncodedManifest) throws { try commit(manifest, decoded: nil) }

    private func commit(_ manifest: EncodedManifest, decoded: SnapshotManifest?) throws {
        guard !isOver else { throw RaftError(.storage, "\(file.path): this snapshot is over") }
        defer { if isOver { lock?.release() } }
        try manifest.check(byteCount: byteCount, checksum: checksum)
        try flush()
        try bringToDisk(through: position)
        var end = manifest.bytes
        let (length, checksum) = (UInt32(end.count), end.withUnsafeBytes { Format.checksum($0) })
        end += [UInt8](repeating: 0, count: SnapshotFile.trailerSize)
        end.withUnsafeMutableBytes {
            $0.put(length, at: Int(length))
            $0.put(checksum, at: Int(length) + 4)
            $0.put(SnapshotFile.trailerMagic, at: Int(length) + 8)
        }
        end += revocations.encoded
        if let label { end += label.bytes(after: position + end.count) }
        try file.write(end, at: position)
        try file.sync()
        let path = file.path
        // The log, an older snapshot or a state will be deleted because this one exists.
        if isReadable, decoded == nil {
            try SnapshotFile.verify(path, isCopyOf: manifest, fileSystem)
        } else if isReadable {
            var contents = SnapshotContents(try SnapshotFileReader(path, isNamed: false, fileSystem: fileSystem))
            while try contents.next() != nil { noteProgress() }
        }
        file.close()
        isOver = true
        try fileSystem.rename(path, to: directory + "/" + (name ?? SnapshotFile.name(of: manifest)))
        try fileSystem.syncDirectory(directory)
        onCommit(decoded)
    }

    func abandon() {
        guard !isOver else { return }
        isOver = true
        file.close()
        // Errors do not matter: the next writer empties the file, and a start removes it.
        try? fileSystem.remove(file.path)
        lock?.release()
    }

    deinit { abandon() }
}

/// Reads one complete snapshot.
final class SnapshotFileReader: SnapshotReader {
    let manifest: SnapshotManifest
    private let file: any StorageFile

    /// - Throws: `.corrupt`, `.storage`.
    init(_ path: String, isNamed: Bool = true, fileSystem: any StorageFileSystem) throws(RaftError) {
        file = try fileSystem.open(path, .read)
        manifest = try SnapshotFile.manifest(in: file, isNamed: isNamed)
    }

    deinit { file.close() }

    var label: BackupLabel? { try? BackupLabel.of(file) }

    private var contents: SnapshotFileContents { SnapshotFileContents(file: file, byteCount: manifest.byteCount) }

    func revocations() throws(RaftError) -> BackupRevocations { try contents.revocations() }

    func dropCache() { file.dropCache(upTo: SnapshotFile.end(of: manifest.byteCount)) }

    func read(at offset: UInt64, maximumBytes: Int) throws -> [UInt8] {
        try contents.read(at: offset, maximumBytes: maximumBytes)
    }
}

/// Reads the state and the revocations in a file, and checks them against their checksums.
private struct SnapshotFileContents {
    let file: any StorageFile
    /// The size of the state.
    let byteCount: UInt64

    func revocations() throws(RaftError) -> BackupRevocations {
        let range = try SnapshotFile.revocationRange(in: file)
        guard let found = BackupRevocations(decoding: range.isEmpty ? [] : try file.bytes(range)) else {
            throw damaged(range.lowerBound, "the checksum of its revocations does not match")
        }
        return found
    }

    func read(at offset: UInt64, maximumBytes: Int) throws(RaftError) -> [UInt8] {
        guard offset < byteCount else { return [] }
        let wanted = UInt64(max(1, maximumBytes))
        let end = offset + min(wanted, byteCount - offset)
        var (number, position) = SnapshotFile.chunk(at: offset)
        let last = SnapshotFile.chunk(at: end - 1).number
        let stop = SnapshotFile.end(of: min((last + 1) * UInt64(SnapshotFile.chunkBytes), byteCount))
        let bytes = try file.bytes(position..<stop)
        let start = position
        var result: [UInt8] = []
        result.reserveCapacity(Int(end - offset))
        while number <= last {
            let from = number * UInt64(SnapshotFile.chunkBytes)
            let count = Int(min(UInt64(SnapshotFile.chunkBytes), byteCount - from))
            let begin = position - start + SnapshotFile.chunkHeaderSize
            let body = begin..<(begin + count)
            guard body.upperBound <= bytes.count else {
                throw damaged(position, "the file ends before byte \(from + UInt64(count)) of the state")
            }
            let (stored, length, checksum) = bytes.withUnsafeBytes {
                (
                    $0.word32(body.lowerBound - 8), Int($0.word32(body.lowerBound - 4)),
                    SnapshotFile.checksum(chunk: number, $0.slice(body))
                )
            }
            guard length == count, stored == checksum else {
                throw damaged(position, "checksum \(stored.hex) of \(length) bytes does not match \(checksum.hex)")
            }
            let skip = offset > from ? Int(offset - from) : 0
            let take = min(count, Int(end - from))
            result += bytes[(body.lowerBound + skip)..<(body.lowerBound + take)]
            position += SnapshotFile.chunkHeaderSize + count
            number += 1
        }
        return result
    }

    private func damaged(_ position: Int, _ reason: String) -> RaftError {
        RaftError(.corrupt, "\(file.path) at offset \(position): \(reason)")
    }
}
