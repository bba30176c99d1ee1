internal import Raft

/// One file of the log; see ``Format``.
final class Segment: Sendable {
    private static let magic: UInt64 = 0x3147_4553_5446_4152  // "RAFTSEG1"
    private static let headerSize = 48
    fileprivate static let temporaryName = "prepare.tmp"
    private static let suffix = ".segment"

    let number: UInt64
    let file: any StorageFile
    /// The size in bytes. All of it is allocated on disk.
    let size: Int
    /// The initial value for the checksums of the segment's frames.
    let seed: UInt32

    init(number: UInt64, file: any StorageFile, size: Int, incarnation: Incarnation) {
        self.number = number
        self.file = file
        self.size = size
        seed = Format.seed(incarnation: incarnation.rawValue, segment: number)
    }

    static func name(of number: UInt64) -> String { hexadecimal(number, digits: 16) + suffix }

    /// Returns the number of the segment with this file name, or nil when the file is not a segment.
    static func number(in name: String) -> UInt64? {
        guard name.hasSuffix(suffix), let number = UInt64(name.dropLast(suffix.count), radix: 16),
            Self.name(of: number) == name
        else { return nil }
        return number
    }

    /// Whether `name` is the temporary file that a crash may leave of
    /// ``create(number:size:incarnation:in:fileSystem:)``.
    static func isTemporary(_ name: String) -> Bool { name == temporaryName }

    /// Creates a segment, fills it with zeros on disk, and then gives it its name.
    ///
    /// - Throws: `.outOfSpace` only before the segment has its name; the call may then be repeated.
    static func create(
        number: UInt64, size: Int, incarnation: Incarnation, in directory: String, fileSystem: any StorageFileSystem
    ) throws(RaftError) -> Segment {
        var draft = try SegmentDraft(
            number: number, size: size, incarnation: incarnation, in: directory, fileSystem: fileSystem)
        try draft.fill(through: size)
        try draft.takeName()
        return try draft.open()
    }

    /// The first bytes of a segment's file.
    fileprivate static func header(number: UInt64, size: Int, incarnation: Incarnation) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: headerSize)
        bytes.withUnsafeMutableBytes {
            $0.put(magic, at: 0)
            $0.put(Format.version, at: 12)
            $0.put(number, at: 16)
            $0.put(incarnation.rawValue, at: 24)
            $0.put(UInt64(size), at: 32)
            $0.put(Format.checksum(UnsafeRawBufferPointer(rebasing: $0[12..<headerSize])), at: 8)
        }
        return bytes
    }

    fileprivate static func fillWithZeros(_ file: any StorageFile, _ range: Range<Int>) throws(RaftError) {
        let chunk = [UInt8](repeating: 0, count: min(range.count, SegmentDraft.largestWrite))
        var offset = range.lowerBound
        while offset < range.upperBound {
            let count = min(chunk.count, range.upperBound - offset)
            try file.write(count == chunk.count ? chunk : Array(chunk[..<count]), at: offset)
            offset += count
            // Sync in steps, so that a sync of the log at the same time never waits for the whole segment.
            let endsPiece = (offset - range.lowerBound).isMultiple(of: SegmentDraft.largestPiece)
            if endsPiece, offset < range.upperBound { try file.sync() }
        }
    }

    /// Returns the same segment, enlarged if necessary to hold a frame of `frameBytes`, for an entry that is larger
    /// than a normal segment. Must be called before the segment's first frame is written.
    func extended(toHold frameBytes: Int, incarnation: Incarnation) throws(RaftError) -> Segment {
        let needed = Format.firstFrame + frameBytes
        guard needed > size else { return self }
        try Self.fillWithZeros(file, size..<needed)
        try file.sync()
        return Segment(number: number, file: file, size: needed, incarnation: incarnation)
    }

    /// Nil if the segment has no frame, or that header is damaged.
    func firstHeader() throws(RaftError) -> FrameHeader? {
        try file.bytes(Format.firstFrame..<(Format.firstFrame + FrameHeader.size)).withUnsafeBytes {
            FrameHeader(decoding: $0, seed: seed)
        }
    }

    /// Opens an existing segment and checks its header.
    static func open(
        number: UInt64, incarnation: Incarnation, in directory: String, mode: OpenMode,
        fileSystem: any StorageFileSystem
    ) throws(RaftError) -> Segment {
        let path = directory + "/" + name(of: number)
        let file = try fileSystem.open(path, mode)
        let size = try file.size()
        let bytes = try file.bytes(0..<headerSize)
        func refuse(_ reason: String) -> RaftError {
            file.close()
            return .corrupt(path, at: 0, "\(reason), so no entry in it can be trusted")
        }
        guard bytes.count == headerSize else { throw refuse("the file has \(size) bytes, fewer than a header") }
        let fields = bytes.withUnsafeBytes {
            (
                magic: $0.word64(0), stored: $0.word32(8), actual: Format.checksum($0.slice(12..<headerSize)),
                version: $0.word32(12), number: $0.word64(16), incarnation: $0.word64(24), size: $0.word64(32)
            )
        }
        guard fields.magic == magic else { throw refuse("the file does not begin with the bytes of a segment") }
        guard fields.stored == fields.actual else {
            throw refuse("the header's checksum \(fields.stored.hex) does not match \(fields.actual.hex)")
        }
        guard fields.version == Format.version else {
            throw refuse("the header has format \(fields.version), but this program only knows \(Format.version)")
        }
        guard fields.number == number else { throw refuse("the file has the header of segment \(fields.number)") }
        guard fields.incarnation == incarnation.rawValue else {
            throw refuse(
                "the segment belongs to incarnation \(Incarnation(rawValue: fields.incarnation)), but the directory to \(incarnation)"
            )
        }
        guard size >= Format.minimumSegmentBytes, UInt64(size) >= fields.size else {
            throw refuse("the file has only \(size) bytes of the \(fields.size) that it was created with")
        }
        return Segment(number: number, file: file, size: size, incarnation: incarnation)
    }
}

/// A segment that is being created: a file without its final name. The first ``filled`` bytes are written.
///
/// After an error the file is removed, and its space is free again a moment later.
struct SegmentDraft {
    /// The most bytes in one write. Linux may cache a whole write as one unit (a folio), and then visits all blocks of
    /// that unit whenever a small frame is written into it and synced.
    static let largestWrite = 64 << 10
    /// The most bytes for one sync.
    static let largestPiece = 16 * largestWrite
    /// Fewer bytes than this are not worth a separate sync, unless they are the last.
    static let smallestPiece = 256 << 10

    let number: UInt64
    let size: Int
    /// The number of bytes written so far.
    private(set) var filled: Int
    private let file: any StorageFile
    private let incarnation: Incarnation
    private let directory: String
    private let fileSystem: any StorageFileSystem
    private var temporary: String { directory + "/" + Segment.temporaryName }
    private var path: String { directory + "/" + Segment.name(of: number) }

    /// Creates the file and writes the header and the first zeros. That completes a small segment.
    init(
        number: UInt64, size: Int, incarnation: Incarnation, in directory: String, fileSystem: any StorageFileSystem
    ) throws(RaftError) {
        let path = directory + "/" + Segment.name(of: number)
        guard try fileSystem.kind(of: path) == nil else {
            throw RaftError(
                .invariantViolated, "\(path) already exists, and must not be replaced by an empty segment")
        }
        self.number = number
        self.size = size
        self.incarnation = incarnation
        self.directory = directory
        self.fileSystem = fileSystem
        file = try fileSystem.open(directory + "/" + Segment.temporaryName, .createEmpty)
        filled = min(size, Self.largestPiece)
        let header = Segment.header(number: number, size: size, incarnation: incarnation)
        let start = header + [UInt8](repeating: 0, count: min(size, Self.largestWrite) - header.count)
        try orDiscard { file throws(RaftError) in
            try file.write(start, at: 0)
            try Segment.fillWithZeros(file, start.count..<filled)
        }
    }

    /// Fills the file with zeros up to `goal` and syncs them. ``takeName()`` syncs the last ones. Does nothing when
    /// less than the smallest piece is missing.
    mutating func fill(through goal: Int) throws(RaftError) {
        let goal = min(goal, size)
        guard goal == size || goal - filled >= Self.smallestPiece else { return }
        let range = filled..<goal
        guard !range.isEmpty else { return }
        let isLast = goal == size
        try orDiscard { file throws(RaftError) in
            try Segment.fillWithZeros(file, range)
            if !isLast { try file.sync() }
        }
        filled = goal
    }

    var isFilled: Bool { filled == size }

    /// Makes the whole file durable, and gives it its name.
    func takeName() throws(RaftError) {
        try orDiscard { file throws(RaftError) in
            try file.sync()
            try fileSystem.rename(temporary, to: path)
        }
        file.close()
    }

    /// Makes the name durable and opens the segment. After an error the file still exists, and must not be created
    /// again.
    func open() throws(RaftError) -> Segment {
        do throws(RaftError) {
            try fileSystem.syncDirectory(directory)
            return Segment(
                number: number, file: try fileSystem.open(path, .readWrite), size: size, incarnation: incarnation)
        } catch {
            throw error.asFailure
        }
    }

    /// Closes and removes the file.
    func discard() {
        // Errors do not matter: the next attempt empties the file.
        file.close()
        try? fileSystem.remove(temporary)
    }

    private func orDiscard(_ body: (any StorageFile) throws(RaftError) -> Void) throws(RaftError) {
        do { try body(file) } catch {
            discard()
            throw error
        }
    }
}
