internal import Raft

/// Rereads one segment of a log that is in use, about 1 MiB at a time.
struct SegmentScan {
    private static let stepBytes = 1 << 20

    private let number: UInt64
    private let written: LogPosition
    private let directory: DataDirectory
    private var hasBegun = false
    /// Where the frames end; nil if the next segment does not say.
    private var end: Int?
    private(set) var offset = Format.firstFrame
    private(set) var isDone = false
    private(set) var damage: LogDamage?

    /// - Parameter written: everything before it is durable.
    init(of number: UInt64, in directory: DataDirectory, written: LogPosition) {
        (self.number, self.directory, self.written) = (number, directory, written)
    }

    /// - Throws: if the file cannot be opened, for a reason other than damage.
    mutating func step() throws(RaftError) {
        var isOpen = false
        do throws(RaftError) {
            // No handle is kept between steps: it would hold the space of a purged segment.
            let segment = try open(number)
            if !hasBegun { begin(segment) }
            isOpen = true
            var window = SegmentWindow(segment)
            if offset < end ?? .max { try readFrames(&window) } else { try readZeros(&window) }
        } catch {
            isDone = true
            guard error.code == .corrupt || isOpen else { throw error }
            damage = LogDamage(segment: number, error: error)
        }
    }

    /// By its name, as the next start would: the log's own handle outlives the file's removal.
    private func open(_ number: UInt64) throws(RaftError) -> Segment {
        let path = directory.logPath + "/" + Segment.name(of: number)
        guard try directory.fileSystem.kind(of: path) != nil else { throw RaftError(.corrupt, "\(path) is missing") }
        return try Segment.open(
            number: number, incarnation: directory.identity.incarnation, in: directory.logPath, mode: .read,
            fileSystem: directory.fileSystem)
    }

    private mutating func begin(_ segment: Segment) {
        hasBegun = true
        if number < written.segment {
            end = try? open(number + 1).firstHeader()?.previousEnd
        } else {
            end = number == written.segment ? written.offset : Format.firstFrame
        }
        // Not the zeros: a write would have to wait until its page is read again.
        segment.file.dropCache(upTo: end ?? segment.size)
    }

    private mutating func readFrames(_ window: inout SegmentWindow) throws(RaftError) {
        let limit = min(end ?? .max, offset + Self.stepBytes)
        while offset < limit {
            if end == nil, try window.isZero(from: offset) {
                isDone = true
                return
            }
            let (header, damage) = try window.frame(at: offset)
            guard let header, damage == nil else {
                throw .corrupt(window.segment.file.path, at: offset, damage ?? "no frame header")
            }
            offset += header.frameSize
        }
    }

    private mutating func readZeros(_ window: inout SegmentWindow) throws(RaftError) {
        // A start ignores what follows the frames of an earlier segment.
        isDone = number < written.segment || offset >= window.segment.size
        guard !isDone else { return }
        let range = offset..<min(offset + Self.stepBytes, window.segment.size)
        offset = range.upperBound
        guard let found = try window.withBytes(range, { Sectors.isZero($0) ? nil : $0.lastIndex { $0 != 0 } }) else {
            return
        }
        // The last one counts, because new frames explain only those before the log's end.
        let stray = range.lowerBound + found
        damage = LogDamage(
            segment: number,
            error: .corrupt(window.segment.file.path, at: stray, "unexpected bytes after the last frame"),
            strayOffset: stray)
    }
}
