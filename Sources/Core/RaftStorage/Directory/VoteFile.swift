internal import Raft

/// The current term and the vote on disk, in two copies in different 4 KiB blocks (little-endian):
///
///     offset 0 and 4096  u64  "RAFTVOTE"
///                     8  u32  CRC-32C of bytes 12 ..< 48
///                    12  u32  format version, 1
///                    16  u64  generation: the number of this change
///                    24  u64  the directory's incarnation
///                    32  u64  current term
///                    40  u64  voted for; 0 for no vote
///
/// A change is written and synced to the first copy, then to the second, so at least one copy is intact at any moment.
///
/// Without its newest segments a log would look whole, so their number is here too. A damaged number counts as none:
///
///            offset 512  u64  a segment that holds durable frames
///                   520  u32  CRC-32C of that number
///
/// With pages of 16 or 64 KiB, both copies share a page, so writing one may rewrite the other with the same bytes. That
/// is safe if a power cut leaves each sector either old or new, which the log assumes too.
struct VoteFile {
    private static let magic: UInt64 = 0x4554_4F56_5446_4152  // "RAFTVOTE"
    private static let copySize = 48
    private static let offsets = [0, 4096]
    private static let fileSize = 8192
    private static let segmentOffset = 512

    private struct Copy: Equatable {
        var generation: UInt64
        var state: HardState
    }

    private var file: any StorageFile
    private let incarnation: Incarnation
    private var current: Copy
    /// A log without any segment is refused anyway.
    private var notedSegment: UInt64 = 1

    /// The durable term and vote.
    var state: HardState { current.state }

    private init(file: any StorageFile, incarnation: Incarnation, current: Copy) {
        self.file = file
        self.incarnation = incarnation
        self.current = current
    }

    /// Creates the file in a new directory. The caller syncs the directory.
    static func create(
        _ path: String, state: HardState = HardState(), incarnation: Incarnation, fileSystem: any StorageFileSystem
    ) throws(RaftError) {
        let file = try fileSystem.open(path, .createEmpty)
        defer { file.close() }
        var bytes = [UInt8](repeating: 0, count: fileSize)
        let copy = encode(Copy(generation: 1, state: state), incarnation)
        for offset in offsets { bytes.replaceSubrange(offset..<(offset + copySize), with: copy) }
        try file.write(bytes, at: 0)
        try file.sync()
    }

    /// Reads the newest intact copy and makes sure that both copies hold it, durably.
    ///
    /// - Throws: `.corrupt` when neither copy is intact, or the copies contradict each other.
    static func open(
        _ path: String, incarnation: Incarnation, fileSystem: any StorageFileSystem
    ) throws(RaftError) -> VoteFile {
        let file = try existing(path, .readWrite, fileSystem)
        do throws(RaftError) {
            return try recover(file, incarnation)
        } catch {
            file.close()
            throw error
        }
    }

    /// Returns the state in the newest intact copy, and whether both copies hold it. Changes nothing.
    ///
    /// - Throws: as ``open(_:incarnation:fileSystem:)``.
    static func inspect(
        _ path: String, incarnation: Incarnation, fileSystem: any StorageFileSystem
    ) throws(RaftError) -> (state: HardState, isWhole: Bool) {
        let file = try existing(path, .read, fileSystem)
        defer { file.close() }
        let (copies, newest) = try copies(in: file, incarnation)
        return (newest.state, copies.allSatisfy { $0 == newest })
    }

    private static func existing(
        _ path: String, _ mode: OpenMode, _ fileSystem: any StorageFileSystem
    ) throws(RaftError) -> any StorageFile {
        guard try fileSystem.kind(of: path) == .file else {
            throw lost(path, "the file with term and vote is missing")
        }
        return try fileSystem.open(path, mode)
    }

    private static func copies(
        in file: any StorageFile, _ incarnation: Incarnation
    ) throws(RaftError) -> (all: [Copy?], newest: Copy) {
        var copies: [Copy?] = []
        for offset in offsets {
            copies.append(decode(try file.bytes(offset..<(offset + copySize)), incarnation))
        }
        guard let newest = copies.compactMap({ $0 }).max(by: { $0.generation < $1.generation }) else {
            throw lost(file.path, "both copies of term and vote are damaged")
        }
        for copy in copies.compactMap({ $0 }) where copy.generation == newest.generation && copy != newest {
            throw lost(
                file.path, "the copies of term and vote contradict each other: \(newest.state) and \(copy.state)")
        }
        return (copies, newest)
    }

    private static func recover(_ file: any StorageFile, _ incarnation: Incarnation) throws(RaftError) -> VoteFile {
        let (copies, newest) = try copies(in: file, incarnation)
        // The newest copy may have been written by a process that died before it synced, or whose sync failed. The
        // kernel may then treat its pages as clean, so that another sync alone writes nothing. Write the copy over
        // itself first, and leave the other copy alone until this one is durable.
        for (offset, copy) in zip(offsets, copies) where copy == newest {
            try file.write(encode(newest, incarnation), at: offset)
        }
        try file.sync()
        let vote = VoteFile(file: file, incarnation: incarnation, current: newest)
        for (offset, copy) in zip(offsets, copies) where copy != newest {
            try vote.put(newest, at: offset)
        }
        return vote
    }

    private static func lost(_ path: String, _ reason: String) -> RaftError {
        RaftError.damaged("\(path): \(reason). A node that forgot its vote could vote twice in one term")
    }

    /// Writes `state`, and returns once both copies are durable.
    mutating func write(_ state: HardState) throws(RaftError) {
        guard state != current.state else { return }
        let next = Copy(generation: current.generation &+ 1, state: state)
        for offset in Self.offsets { try put(next, at: offset) }
        current = next
    }

    private func put(_ copy: Copy, at offset: Int) throws(RaftError) {
        try file.write(Self.encode(copy, incarnation), at: offset)
        try file.sync()
    }

    /// Records that the log has reached a segment. Call it before anything in that segment is acknowledged.
    mutating func note(segment: UInt64) throws(RaftError) {
        guard segment > notedSegment else { return }
        try file.write(Self.encode(segment: segment), at: Self.segmentOffset)
        try file.sync()
        notedSegment = segment
    }

    /// - Throws: `.corrupt` if the log has once reached a later segment than the last one that it has now.
    static func check(_ path: String, lastSegment: Segment?, fileSystem: any StorageFileSystem) throws(RaftError) {
        guard let lastSegment, try fileSystem.kind(of: path) == .file else { return }
        let file = try fileSystem.open(path, .read)
        defer { file.close() }
        let bytes = try file.bytes(segmentOffset..<segmentOffset + 12)
        guard bytes.count == 12, case let noted = bytes.withUnsafeBytes({ $0.word64(0) }),
            bytes == encode(segment: noted),
            noted > lastSegment.number
        else { return }
        throw .corrupt(
            parentDirectory(of: lastSegment.file.path), at: 0,
            "segment \(lastSegment.number + 1) is missing, but the log has reached segment \(noted)")
    }

    private static func encode(segment: UInt64) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 12)
        bytes.withUnsafeMutableBytes {
            $0.put(segment, at: 0)
            $0.put(Format.checksum(UnsafeRawBufferPointer(rebasing: $0[..<8])), at: 8)
        }
        return bytes
    }

    /// If the file is damaged or missing, writes a whole one beside it, and returns true. Errors leave the file usable.
    func prepareReplacement(_ fileSystem: any StorageFileSystem) throws(RaftError) -> Bool {
        var parts = Self.offsets.map { ($0, Self.encode(current, incarnation)) }
        if notedSegment > 1 { parts.append((Self.segmentOffset, Self.encode(segment: notedSegment))) }
        let found = try fileSystem.reread(file.path, upTo: Self.fileSize) ?? []
        if parts.allSatisfy({ found.dropFirst($0.0).starts(with: $0.1) }) { return false }
        var bytes = [UInt8](repeating: 0, count: Self.fileSize)
        for (offset, part) in parts { bytes.replaceSubrange(offset..<(offset + part.count), with: part) }
        let replacement = try fileSystem.open(file.path + ".tmp", .createEmpty)
        defer { replacement.close() }
        try replacement.write(bytes, at: 0)
        try replacement.sync()
        return true
    }

    /// Switches to the prepared file. After an error nothing may be written: it could go to a file without a name.
    mutating func takeReplacement(_ fileSystem: any StorageFileSystem) throws(RaftError) {
        let path = file.path
        try fileSystem.rename(path + ".tmp", to: path)
        try fileSystem.syncDirectory(parentDirectory(of: path))
        file.close()
        file = try fileSystem.open(path, .readWrite)
    }

    func close() { file.close() }

    private static func encode(_ copy: Copy, _ incarnation: Incarnation) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: copySize)
        bytes.withUnsafeMutableBytes {
            $0.put(magic, at: 0)
            $0.put(Format.version, at: 12)
            $0.put(copy.generation, at: 16)
            $0.put(incarnation.rawValue, at: 24)
            $0.put(copy.state.currentTerm.rawValue, at: 32)
            $0.put(copy.state.votedFor?.rawValue ?? 0, at: 40)
            $0.put(Format.checksum(UnsafeRawBufferPointer(rebasing: $0[12...])), at: 8)
        }
        return bytes
    }

    private static func decode(_ bytes: [UInt8], _ incarnation: Incarnation) -> Copy? {
        guard bytes.count == copySize else { return nil }
        return bytes.withUnsafeBytes {
            guard $0.word64(0) == magic, $0.word32(8) == Format.checksum($0.slice(12..<copySize)),
                $0.word32(12) == Format.version, $0.word64(24) == incarnation.rawValue
            else { return nil }
            let vote = $0.word64(40)
            return Copy(
                generation: $0.word64(16),
                state: HardState(currentTerm: Term($0.word64(32)), votedFor: vote == 0 ? nil : NodeID(vote)))
        }
    }
}
