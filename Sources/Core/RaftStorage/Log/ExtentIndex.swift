internal import Raft

/// A run of consecutive entries in one segment: about 64 KiB, or one larger entry.
struct Extent: Sendable {
    /// What the extent's bytes contain.
    enum Content: Sendable {
        /// Whole frames.
        case frames
        /// Whole records from one large frame.
        case records
    }

    /// Once an extent has this many bytes, no more frames are added to it.
    static let targetBytes = 64 << 10

    let segment: Segment
    let content: Content
    var bytes: Range<Int>
    let first: LogIndex
    var last: LogIndex
    /// Whether `bytes` also holds truncated entries: those above `last`.
    var isClipped = false
}

/// A coarse index of where entries are. Finding an entry takes a binary search here and a scan of one extent's bytes.
struct ExtentIndex: Sendable {
    private var extents: [Extent] = []
    /// Replaces ``Extent/targetBytes`` for a log whose entries are read one by one.
    let extentBytes: Int

    init(extentBytes: Int = Extent.targetBytes) { self.extentBytes = extentBytes }

    var first: LogIndex? { extents.first?.first }
    var last: LogIndex? { extents.last?.last }
    /// The size of all extents in bytes, including frame headers and padding.
    var byteCount: Int { byteCount(before: .max) }

    /// The same for the segments before `number`.
    func byteCount(before number: UInt64) -> Int {
        extents.prefix { $0.segment.number < number }.reduce(0) { $0 + $1.bytes.count }
    }

    mutating func truncate(through index: LogIndex) {
        while let extent = extents.last, extent.first > index { extents.removeLast() }
        if let extent = extents.last, extent.last > index {
            extents[extents.count - 1].last = index
            extents[extents.count - 1].isClipped = true
        }
    }

    mutating func removeAll() { extents = [] }

    /// Returns the number of the first segment with an entry above `index`; nil when there is none.
    func segment(holdingAfter index: LogIndex) -> UInt64? {
        var low = 0
        var high = extents.count
        while low < high {
            let middle = (low + high) / 2
            if extents[middle].last <= index { low = middle + 1 } else { high = middle }
        }
        return low < extents.count ? extents[low].segment.number : nil
    }

    /// Returns the last entry in segments before `number`; nil when they have none.
    func last(before number: UInt64) -> LogIndex? { extents.prefix { $0.segment.number < number }.last?.last }

    /// Removes all extents in segments before `number`.
    mutating func drop(before number: UInt64) {
        extents.removeFirst(extents.firstIndex { $0.segment.number >= number } ?? extents.count)
    }

    /// Adds the entries of one frame.
    ///
    /// - Parameters:
    ///   - frame: the byte range of the frame in the segment.
    ///   - pieces: the frame's entries in runs, with byte ranges relative to the payload.
    ///   - isDamaged: whether readers must do without the frame's header.
    mutating func append(frame: Range<Int>, in segment: Segment, pieces: [Piece], isDamaged: Bool = false) {
        guard let only = pieces.first else { return }
        guard pieces.count == 1, !isDamaged else {
            let payload = frame.lowerBound + FrameHeader.size
            for piece in pieces {
                extents.append(
                    Extent(
                        segment: segment, content: .records,
                        bytes: (payload + piece.bytes.lowerBound)..<(payload + piece.bytes.upperBound),
                        first: piece.first, last: piece.last))
            }
            return
        }
        if let open = extents.last, case .frames = open.content, !open.isClipped, open.segment === segment,
            open.bytes.upperBound == frame.lowerBound, open.bytes.count < extentBytes
        {
            extents[extents.count - 1].bytes = open.bytes.lowerBound..<frame.upperBound
            extents[extents.count - 1].last = only.last
        } else {
            extents.append(
                Extent(segment: segment, content: .frames, bytes: frame, first: only.first, last: only.last))
        }
    }

    /// Returns the extents that hold the entries from `first` through `last`: at least one, and no more than needed for
    /// `maximumBytes` of entries. Empty when an entry of the range is missing.
    func extents(from first: LogIndex, through last: LogIndex, maximumBytes: Int) -> ArraySlice<Extent> {
        guard let lowest = self.first, let highest = self.last, first >= lowest, last <= highest, first <= last else {
            return []
        }
        var low = 0
        var high = extents.count - 1
        while low < high {
            let middle = (low + high) / 2
            if extents[middle].last < first { low = middle + 1 } else { high = middle }
        }
        var end = low + 1
        var bytes = 0
        while end < extents.count, extents[end].first <= last, bytes < maximumBytes {
            // The first extent may begin long before `first`, and a clipped one holds fewer entries than bytes, so
            // neither counts. For the others, frame headers and padding are subtracted.
            if !extents[end].isClipped { bytes += Self.entryBytes(atLeastIn: extents[end]) }
            end += 1
        }
        return extents[low..<end]
    }

    /// A lower bound for the bytes of entries in an extent. Each entry is at least as large as its record's header,
    /// which limits the share of frame headers and padding.
    private static func entryBytes(atLeastIn extent: Extent) -> Int {
        switch extent.content {
        case .records: extent.bytes.count
        case .frames:
            extent.bytes.count * EntryFormat.headerSize / FrameHeader.frameSize(payload: EntryFormat.headerSize)
        }
    }
}

/// A run of entries in a frame's payload, about as large as an extent.
struct Piece {
    var first: LogIndex
    var last: LogIndex
    var bytes: Range<Int>
}

extension [Piece] {
    /// Adds the entries at `bytes`, to the last run if it has room.
    mutating func add(_ first: LogIndex, through last: LogIndex, at bytes: Range<Int>, extentBytes: Int) {
        if let open = self.last, open.bytes.count + bytes.count <= extentBytes {
            self[count - 1].last = last
            self[count - 1].bytes = open.bytes.lowerBound..<bytes.upperBound
        } else {
            append(Piece(first: first, last: last, bytes: bytes))
        }
    }
}
