internal import Raft

/// Reads a segment through a buffer of limited size: 1 MiB, or one frame if that is larger.
struct SegmentWindow {
    private static let windowBytes = 1 << 20

    let segment: Segment
    private var buffer: [UInt8] = []
    private var start = 0
    /// The segment is known to be all zero from this offset on.
    private var zeroFrom = Int.max

    init(_ segment: Segment) { self.segment = segment }

    /// Calls `body` with the bytes of `range`, which must lie in the segment.
    mutating func withBytes<Result>(
        _ range: Range<Int>, _ body: (UnsafeRawBufferPointer) -> Result
    ) throws(RaftError) -> Result {
        if range.lowerBound < start || range.upperBound > start + buffer.count {
            start = range.lowerBound
            let end = min(segment.size, max(range.upperBound, start + Self.windowBytes))
            buffer = try segment.file.bytes(start..<end)
            guard buffer.count == end - start else {
                throw .corrupt(segment.file.path, at: start + buffer.count, "the file ends before offset \(end)")
            }
        }
        return buffer.withUnsafeBytes { body($0.slice((range.lowerBound - start)..<(range.upperBound - start))) }
    }

    /// Whether the segment holds only zeros from `offset` on.
    mutating func isZero(from offset: Int) throws(RaftError) -> Bool {
        if offset >= zeroFrom { return true }
        var position = offset
        while position < segment.size {
            let end = min(segment.size, position + (position == offset ? 8 : Self.windowBytes))
            guard try withBytes(position..<end, Sectors.isZero) else { return false }
            position = end
        }
        zeroFrom = offset
        return true
    }

    /// Reads the frame at `offset`. Returns its header, or nil unless that is valid and the frame fits into the
    /// segment; and a description of any damage, or nil if the frame is intact.
    mutating func frame(at offset: Int) throws(RaftError) -> (header: FrameHeader?, damage: String?) {
        guard offset + FrameHeader.frameSize(payload: 0) <= segment.size else {
            return (nil, "bytes at the end of the segment that are not a frame")
        }
        let seed = segment.seed
        let header = try withBytes(offset..<(offset + FrameHeader.size)) { FrameHeader(decoding: $0, seed: seed) }
        guard let header, header.segment == segment.number, header.frameSize <= segment.size - offset else {
            return (nil, "no valid frame header")
        }
        let damage = try withBytes(offset..<(offset + header.frameSize)) { frame -> String? in
            let payload = FrameHeader.size..<(FrameHeader.size + header.payloadLength)
            let trailer = FrameHeader.size + FrameHeader.paddedLength(header.payloadLength)
            let chain = FrameHeader.chain(seed: seed, before: header.chainBefore, payload: frame.slice(payload))
            guard chain == header.chain else {
                return "checksum \(header.chain.hex) of \(header.payloadLength) bytes does not match \(chain.hex)"
            }
            let isClosed =
                frame.word32(trailer) == FrameHeader.trailerMagic && frame.word32(trailer + 4) == chain
                && Sectors.isZero(frame.slice(payload.upperBound..<trailer))
            return isClosed ? nil : "the frame of \(header.frameSize) bytes has no valid end"
        }
        return (header, damage)
    }

    /// Returns normally if the bytes at `offset` are certainly the remains of a write that a crash cut short, and that
    /// was therefore never acknowledged.
    ///
    /// - Throws: `.corrupt` if they may be anything else.
    mutating func classify(
        _ header: FrameHeader?, at offset: Int, damage: String, nextIndex: LogIndex
    ) throws(RaftError) {
        func corrupt(_ reason: String) -> RaftError {
            .corrupt(
                segment.file.path, at: offset,
                "\(damage); \(reason); entries from index \(nextIndex) are unreadable here")
        }
        let searchFrom: Int
        var isTorn: Bool
        if let header {
            searchFrom = offset + header.frameSize
            isTorn = try withBytes(offset..<searchFrom) { [seed = segment.seed] in
                Sectors.provesTorn($0, header: header, seed: seed, frameAt: offset)
            }
        } else {
            searchFrom = offset + 8
            isTorn = try withBytes(offset..<min(offset + 2 * Format.sectorSize, segment.size)) {
                Sectors.headerIsTorn($0, frameAt: offset)
            }
            // Even the shortest frame would extend into these zeros, and no frame ends with zeros.
            if !isTorn, offset + FrameHeader.frameSize(payload: 0) <= segment.size {
                isTorn = try isZero(from: offset + FrameHeader.size)
            }
        }
        if let next = try validHeader(from: searchFrom) { throw corrupt("a valid frame follows at offset \(next)") }
        if header != nil, try !isZero(from: searchFrom) {
            throw corrupt("the bytes from offset \(searchFrom) on are not a frame")
        }
        guard isTorn else {
            throw corrupt(
                "none of its sectors is missing, so it may have been complete and acknowledged before it was damaged")
        }
    }

    /// Returns the offset of the next valid frame header. `first` must be a multiple of 8.
    mutating func validHeader(from first: Int) throws(RaftError) -> Int? {
        let seed = segment.seed
        var offset = first
        while offset + FrameHeader.size <= segment.size {
            let end = min(segment.size, offset + Self.windowBytes)
            let found = try withBytes(offset..<end) { bytes -> Int? in
                if Sectors.isZero(bytes) { return nil }
                var position = 0
                while position + FrameHeader.size <= bytes.count {
                    if bytes.word32(position) == FrameHeader.magic,
                        FrameHeader(decoding: bytes.slice(position..<bytes.count), seed: seed) != nil
                    {
                        return position
                    }
                    position += 8
                }
                return nil
            }
            if let found { return offset + found }
            if end == segment.size { return nil }
            // The windows overlap by the size of a header, so that none is missed at a boundary.
            offset = end - FrameHeader.size
            offset -= (offset - first) % 8
        }
        return nil
    }
}
