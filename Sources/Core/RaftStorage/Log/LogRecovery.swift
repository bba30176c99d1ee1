internal import Raft

/// Reads the log at a start: replays its frames, and distinguishes a torn end from damage. Changes nothing.
struct LogRecovery {
    /// The remains of a write that a crash cut short. It was never acknowledged.
    struct TornTail {
        var segment: Segment
        var offset: Int
    }

    let directory: String
    let fileSystem: any StorageFileSystem
    let incarnation: Incarnation
    /// How the segments are opened.
    private let mode: OpenMode

    /// The intact frame to begin with, as if everything before it were purged; nil for the whole log.
    var start: LogPosition?
    /// Whether to continue past a damaged frame whose records can be told apart. Only for a ``SharedLog``.
    var separatesRecords = false
    /// The payloads of the damaged records in such frames.
    private(set) var damagedRecords: [LogIndex: [UInt8]] = [:]
    /// The newest damage that was passed.
    var passed: LogDamage?
    /// After an error, where the damage is.
    private(set) var reached = LogPosition(segment: 0, offset: 0)
    /// The number of the oldest segment file, also if it is before `start`.
    private(set) var oldestNumber: UInt64 = 1

    /// Every segment, in order.
    private(set) var segments: [Segment] = []
    private(set) var shape = LogShape()
    var index = ExtentIndex()
    private(set) var configurations: [(id: LogID, payload: [UInt8])] = []
    /// The sequence number and the chain checksum of the last frame; 0 when there is none.
    private(set) var sequence: UInt64 = 0
    private(set) var chain: UInt32 = 0
    /// The position in `segments` of the one that holds the last frame, and the offset where that frame ends.
    private(set) var tail = 0
    private(set) var tailEnd = Format.firstFrame
    /// The offset where the last frame begins; nil when there is none.
    private(set) var tailStart: Int?
    private(set) var torn: TornTail?

    /// The offset where the last frame of the previous segment ends.
    private var previousEnd = Format.firstFrame

    init(directory: String, fileSystem: any StorageFileSystem, incarnation: Incarnation, mode: OpenMode = .readWrite) {
        self.directory = directory
        self.mode = mode
        self.fileSystem = fileSystem
        self.incarnation = incarnation
    }

    /// - Throws: `.corrupt` for anything but a valid log with at most a torn end, `.storage` when it cannot be read.
    mutating func run() throws(RaftError) {
        var unopened: (position: LogPosition, error: RaftError)?
        do throws(RaftError) { try openSegments() } catch {
            guard error.code == .corrupt, !segments.isEmpty else { throw error }
            unopened = (reached, error)
        }
        // The entries before a missing segment may fill a gap in another member's log.
        do throws(RaftError) { try replaySegments() } catch { throw unopened?.error ?? error }
        if let unopened {
            reached = unopened.position
            throw unopened.error
        }
    }

    private mutating func replaySegments() throws(RaftError) {
        try begin()
        var firstHeaders: [FrameHeader?] = []
        for segment in segments { firstHeaders.append(try segment.firstHeader()) }
        let lastUsed = firstHeaders.lastIndex { $0 != nil } ?? 0
        for position in segments.indices {
            // The next segment states where this one ends. An earlier start discarded anything after that offset.
            let recordedEnd = position + 1 < segments.count ? firstHeaders[position + 1]?.previousEnd : nil
            if let torn {
                try expectUnused(segments[position], behind: torn)
            } else {
                try replay(position, recordedEnd: recordedEnd, framesFollow: lastUsed > position)
            }
        }
    }

    /// When older segments were purged, the first frame of the oldest remaining one states the last entry before it.
    private mutating func begin() throws(RaftError) {
        let first = segments[0]
        guard isPurged else { return }
        reached = start ?? LogPosition(segment: first.number, offset: Format.firstFrame)
        let bytes = try first.file.bytes(reached.offset..<(reached.offset + FrameHeader.size))
        guard let header = bytes.withUnsafeBytes({ FrameHeader(decoding: $0, seed: first.seed) }) else {
            throw .corrupt(
                first.file.path, at: Format.firstFrame,
                "the log begins with segment \(first.number), which has no valid first frame; segments before it are missing"
            )
        }
        shape = LogShape(purged: header.keep)
        sequence = header.sequence &- 1
        chain = header.chainBefore
        previousEnd = header.previousEnd
    }

    private var isPurged: Bool { segments[0].number > 1 || start != nil }

    /// The numbers of the segment files, in order.
    func listSegments() throws(RaftError) -> [UInt64] {
        guard try fileSystem.kind(of: directory) != nil else { return [] }
        return try fileSystem.list(directory).compactMap(Segment.number(in:)).sorted()
    }

    private mutating func openSegments() throws(RaftError) {
        let all = try listSegments()
        oldestNumber = all.first ?? 1
        let numbers = all.filter { $0 >= start?.segment ?? 0 }
        guard let lowest = numbers.first else {
            throw .corrupt(directory, at: 0, "the log has no segment, but every log has at least one")
        }
        for (position, number) in numbers.enumerated() {
            let expected = lowest + UInt64(position)
            reached = LogPosition(segment: expected, offset: 0)
            guard number == expected else {
                throw .corrupt(directory, at: 0, "segment \(expected) is missing, but segment \(number) exists")
            }
            segments.append(
                try Segment.open(
                    number: number, incarnation: incarnation, in: directory, mode: mode, fileSystem: fileSystem))
        }
    }

    /// Replays one segment up to its stated end, or to the offset from which it holds only zeros.
    private mutating func replay(_ position: Int, recordedEnd: Int?, framesFollow: Bool) throws(RaftError) {
        let segment = segments[position]
        let path = segment.file.path
        var window = SegmentWindow(segment)
        var offset = (position == 0 ? start?.offset : nil) ?? Format.firstFrame
        var isFirst = true
        while offset != recordedEnd {
            reached = LogPosition(segment: segment.number, offset: offset)
            if try window.isZero(from: offset) {
                guard recordedEnd == nil else {
                    throw .corrupt(path, at: offset, "zeros where frames should continue up to offset \(recordedEnd!)")
                }
                break
            }
            let (header, damage) = try window.frame(at: offset)
            guard let header, damage == nil else {
                let damage = damage ?? "no frame header"
                do throws(RaftError) {
                    if framesFollow || recordedEnd != nil || (position == 0 && isFirst && segment.number > 1) {
                        throw .corrupt(
                            path, at: offset,
                            "\(damage); valid frames follow; entries from index \(shape.last.index.next) are unreadable here"
                        )
                    }
                    try window.classify(header, at: offset, damage: damage, nextIndex: shape.last.index.next)
                } catch {
                    guard error.code == .corrupt, separatesRecords,
                        let end = try separate(header, from: &window, at: offset)
                    else { throw error }
                    passed = LogDamage(segment: segment.number, error: .corrupt(path, at: offset, damage))
                    (tailStart, tail, tailEnd) = (offset, position, end)
                    (offset, isFirst) = (end, false)
                    continue
                }
                torn = TornTail(segment: segment, offset: offset)
                break
            }
            try check(header, path, at: offset, previousEnd: isFirst ? previousEnd : offset)
            try apply(header, from: &window, at: offset)
            tailStart = offset
            offset += header.frameSize
            isFirst = false
            (tail, tailEnd) = (position, offset)
        }
        previousEnd = offset
    }

    /// Checks that a frame with valid checksums is the one that belongs here.
    private func check(_ header: FrameHeader, _ path: String, at offset: Int, previousEnd: Int) throws(RaftError) {
        let expected = sequence + 1
        guard header.sequence == expected else {
            throw .corrupt(path, at: offset, "frame \(header.sequence), expected \(expected): frames are missing")
        }
        guard header.chainBefore == chain else {
            throw .corrupt(
                path, at: offset,
                "the frame follows chain \(header.chainBefore.hex), but the frame before it ends in \(chain.hex)")
        }
        guard header.previousEnd == previousEnd else {
            throw .corrupt(
                path, at: offset,
                "the frame says that the one before it ends at \(header.previousEnd), but that one ends at \(previousEnd)"
            )
        }
        // A frame may keep only entries below the first remaining one: they were purged later, covered by a snapshot.
        let isBeforeAll = isPurged && header.keep.index < shape.purged.index
        guard shape.holds(header.keep) || header.isReset || isBeforeAll else {
            throw .corrupt(
                path, at: offset,
                "the frame follows entry \(header.keep), which the log, ending with \(shape.last), does not hold")
        }
    }

    private mutating func apply(
        _ header: FrameHeader, from window: inout SegmentWindow, at offset: Int
    ) throws(RaftError) {
        if header.isReset {
            shape = LogShape(purged: header.keep)
            index.removeAll()
            configurations = []
        } else {
            shape.truncate(through: header.keep)
            index.truncate(through: header.keep.index)
            while let newest = configurations.last, newest.id.index > header.keep.index { configurations.removeLast() }
        }
        let payload = (offset + FrameHeader.size)..<(offset + FrameHeader.size + header.payloadLength)
        var pieces: [Piece] = []
        let isWhole = try window.withBytes(payload) { bytes in
            var walk = RecordWalk(bytes)
            while let record = walk.next() {
                guard record.id.index == shape.last.index.next, record.id.term >= shape.last.term else { return false }
                if record.kind == EntryKind.configuration.rawValue {
                    configurations.append((record.id, Array(bytes.slice(record.payload))))
                }
                shape.append(record.id, through: record.id)
                pieces.add(record.id.index, through: record.id.index, at: record.range, extentBytes: index.extentBytes)
            }
            return walk.isAtEnd
        }
        let segment = window.segment
        guard isWhole else {
            throw .corrupt(
                segment.file.path, at: offset, "the frame does not hold the entries after \(shape.last)")
        }
        index.append(frame: offset..<(offset + header.frameSize), in: segment, pieces: pieces)
        sequence = header.sequence
        chain = header.chain
    }

    /// Takes the records of a damaged frame one by one. Returns the frame's end; nil if they cannot be told apart.
    private mutating func separate(
        _ header: FrameHeader?, from window: inout SegmentWindow, at offset: Int
    ) throws(RaftError) -> Int? {
        if let header, (header.sequence, header.chainBefore, header.keep) != (sequence + 1, chain, shape.last) {
            return nil
        }
        let segment = window.segment
        let end = min(
            segment.size, offset + (header?.frameSize ?? FrameHeader.frameSize(payload: Format.maximumFramePayload)))
        let frame = try window.withBytes(offset..<end) {
            SeparatedFrame($0, header, after: shape.last.index, chainBefore: chain, seed: segment.seed)
        }
        guard let frame else { return nil }
        for piece in frame.records {
            let id = LogID(term: SharedLog.term, index: piece.first)
            shape.append(id, through: id)
        }
        index.append(frame: offset..<(offset + frame.size), in: segment, pieces: frame.records, isDamaged: true)
        damagedRecords.merge(frame.damaged) { $1 }
        (sequence, chain) = (sequence + 1, frame.chain)
        return offset + frame.size
    }

    private func expectUnused(_ segment: Segment, behind torn: TornTail) throws(RaftError) {
        var window = SegmentWindow(segment)
        // An earlier start that was itself cut short may have left part of the frame that ends the previous segment.
        // The same bytes are written there again.
        let mayHoldHeader = segment.number == torn.segment.number + 1
        guard try window.isZero(from: Format.firstFrame + (mayHoldHeader ? FrameHeader.size : 0)) else {
            throw .corrupt(
                segment.file.path, at: Format.firstFrame,
                "unexpected bytes after a write that a crash cut short in the previous segment")
        }
    }
}
