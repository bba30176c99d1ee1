internal import Raft

/// Writes the end of the log: collects operations into a frame, writes it, and moves on to the next segment.
///
/// Invariant: everything before the frame being built is durable.
struct LogFrameWriter {
    private let incarnation: Incarnation
    private let preparer: SegmentPreparer
    var extentBytes = Extent.targetBytes
    private var segment: Segment
    /// The offset of the next frame in `segment`.
    private var offset: Int
    /// The offset that was last reported to the preparer.
    private var toldOffset = 0
    /// The offset where the last frame ended, in that frame's segment.
    private var previousEnd: Int
    /// The sequence number and the chain checksum of the last frame.
    private var sequence: UInt64
    private var chain: UInt32

    /// The shape of the log, including the frame being built.
    private var shape: LogShape
    private var frame = FrameBuffer()
    /// The *keep through* of the frame being built; nil while there is no frame.
    private var keep: LogID?
    private var isReset = false
    private var pieces: [Piece] = []
    /// The next segment, taken from the preparer but still too small for its first frame.
    private var taken: Segment?
    /// Whether the disk had no room for the next segment. Nothing else has failed, so the interrupted call may be
    /// repeated.
    private(set) var isBlocked = false
    /// Whether the remains of an interrupted write follow `offset`, because there was no room for the next segment.
    private(set) var isTorn = false

    init(
        segment: Segment, offset: Int, sequence: UInt64, chain: UInt32, shape: LogShape, incarnation: Incarnation,
        preparer: SegmentPreparer
    ) {
        self.segment = segment
        self.offset = offset
        self.sequence = sequence
        self.chain = chain
        self.shape = shape
        self.incarnation = incarnation
        self.preparer = preparer
        previousEnd = offset
    }

    mutating func truncate(through last: LogID, publishing index: Locked<ExtentIndex>) throws(RaftError) {
        if isTorn { try abandonSegment() }
        guard shape.holds(last) else {
            throw RaftError(
                .invariantViolated,
                "the log cannot be truncated after entry \(last): it ends with \(shape.last) and does not hold that entry"
            )
        }
        guard last != shape.last else { return }
        // Write the waiting entries first; a separate frame then discards them.
        if frame.payloadLength > 0 { try flush(into: index) }
        shape.truncate(through: last)
        keep = last
    }

    /// Discards the whole log, in a frame of its own. The log continues after `last`.
    mutating func reset(to last: LogID, publishing index: Locked<ExtentIndex>) throws(RaftError) {
        if isTorn { try abandonSegment() }
        try flush(into: index)
        shape = LogShape(purged: last)
        keep = last
        isReset = true
        try flush(into: index)
    }

    /// The number of the segment that holds the last frame. A start needs at least this one.
    var lastFrameSegment: UInt64 { offset > Format.firstFrame ? segment.number : segment.number - 1 }

    /// - Parameter rest: the entries to append. Nil on return; if the disk ran out of space, the entries that are left.
    mutating func append(_ rest: inout EntryBatch?, publishing index: Locked<ExtentIndex>) throws(RaftError) {
        if isTorn { try abandonSegment() }
        if let first = rest?.first, first.index != shape.last.index.next || first.term < shape.last.term {
            throw RaftError(
                .invariantViolated, "entries from \(first) do not follow the log, which ends with \(shape.last)")
        }
        while let part = rest {
            let room = min(FrameHeader.payloadCapacity(in: segment.size - offset), Format.maximumFramePayload)
            let fitting = part.prefix(maximumBytes: room - frame.payloadLength)
            if fitting.byteCount <= room - frame.payloadLength {
                add(fitting)
                rest = part.suffix(from: fitting.lastIndex.next)
            } else if frame.payloadLength > 0 {
                try flush(into: index)
            } else if FrameHeader.frameSize(payload: fitting.byteCount) <= segment.size - offset {
                // A single entry that exceeds the payload limit gets a frame of its own.
                add(fitting)
                rest = part.suffix(from: fitting.lastIndex.next)
                try flush(into: index)
            } else {
                try advance(toHold: FrameHeader.frameSize(payload: fitting.byteCount))
            }
        }
    }

    private mutating func add(_ batch: EntryBatch) {
        if keep == nil { keep = shape.last }
        var rest: EntryBatch? = batch
        while let part = rest {
            let run = part.prefix(maximumBytes: extentBytes)
            let start = frame.payloadLength
            frame.append(run.bytes)
            pieces.add(
                run.firstIndex, through: run.lastIndex, at: start..<frame.payloadLength, extentBytes: extentBytes)
            rest = run.count == part.count ? nil : part.suffix(from: run.lastIndex.next)
        }
        shape.append(batch.first, through: batch.last, in: batch)
    }

    /// Writes the frame being built, if any. When this returns, the frame is durable and visible to readers.
    mutating func flush(into index: Locked<ExtentIndex>) throws(RaftError) {
        guard let keep else { return }
        if FrameHeader.frameSize(payload: frame.payloadLength) > segment.size - offset {
            // Only a frame without entries can lack room here: `append` makes room before it adds entries.
            try advance(toHold: FrameHeader.frameSize(payload: frame.payloadLength))
        }
        let written = try write(keep)
        index.withLock {
            if isReset { $0.removeAll() } else { $0.truncate(through: keep.index) }
            $0.append(frame: written, in: segment, pieces: pieces)
        }
        frame.removeAll()
        pieces.removeAll(keepingCapacity: true)
        self.keep = nil
        isReset = false
    }

    private mutating func write(_ keep: LogID) throws(RaftError) -> Range<Int> {
        var header = FrameHeader(
            segment: segment.number, sequence: sequence + 1, keep: keep, previousEnd: previousEnd, chainBefore: chain,
            isReset: isReset)
        frame.seal(&header, seed: segment.seed, at: offset)
        let (file, start) = (segment.file, offset)
        try frame.withBytes { bytes throws(RaftError) in try file.write(bytes, at: start) }
        // A failed sync is never retried: the kernel may have dropped the pages that it could not write, and would report
        // success the second time.
        try file.sync()
        sequence = header.sequence
        chain = header.chain
        offset += header.frameSize
        previousEnd = offset
        if offset - toldOffset >= SegmentDraft.smallestPiece / 2 {
            toldOffset = offset
            preparer.follow(offset, of: segment.size)
        }
        return start..<offset
    }

    /// Moves to the next segment and makes sure that a first frame of `frameBytes` fits there.
    private mutating func advance(toHold frameBytes: Int) throws(RaftError) {
        isBlocked = true
        let next = if let taken { taken } else { try preparer.take(segment.number + 1) }
        taken = next
        segment = try next.extended(toHold: frameBytes, incarnation: incarnation)
        taken = nil
        isBlocked = false
        offset = Format.firstFrame
        prepareNext()
    }

    /// The error that keeps the next segment from being prepared, when the disk is full.
    var shortage: RaftError? { preparer.shortage }

    /// Prepares the next segment again if the disk was full at the last attempt.
    mutating func lookForRoom() {
        if preparer.shortage != nil { prepareNext() }
    }

    /// Ends the segment after its last frame, and leaves any bytes after it as they are. The next segment begins with a
    /// frame without entries that records this end. That frame lies in one sector, so a crash leaves all of it or
    /// nothing.
    mutating func abandonSegment() throws(RaftError) {
        previousEnd = offset
        try advance(toHold: FrameHeader.frameSize(payload: 0))
        _ = try write(shape.last)
        frame.removeAll()
        isTorn = false
    }

    /// Leaves a segment that ends with an interrupted write. On a full disk, the next write of entries does that.
    mutating func leaveTornSegment() throws(RaftError) {
        isTorn = true
        do { try abandonSegment() } catch {
            guard error.code == .outOfSpace, isBlocked else { throw error }
        }
    }

    /// Where the next frame will be written.
    var position: LogPosition { LogPosition(segment: segment.number, offset: offset) }
    /// The number of the newest segment, used or not.
    var newestFile: UInt64 { preparer.newestReady ?? segment.number }

    /// Continues after segment `number`, so that it can be removed. Stops early if the disk is full. No frame may wait.
    mutating func leave(segment number: UInt64) throws(RaftError) {
        do throws(RaftError) {
            while lastFrameSegment <= number { try abandonSegment() }
        } catch {
            guard error.code == .outOfSpace, isBlocked else { throw error }
            isBlocked = false
        }
    }

    mutating func prepareNext() {
        toldOffset = offset
        preparer.prepare(segment.number + 1, behind: offset, of: segment.size)
    }

    func close() {
        preparer.close()
        taken?.file.close()
        segment.file.close()
    }
}
