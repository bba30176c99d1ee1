internal import RaftPlatform

/// Finds sectors that are all zero. A sector is the unit that a disk writes completely or not at all, so a zero sector
/// may never have been written.
enum Sectors {
    /// Whether every byte is zero.
    static func isZero(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let first = bytes.first else { return true }
        // The first byte is zero, and every other byte equals the one before it.
        return first == 0
            && (bytes.count == 1 || memcmp(bytes.baseAddress!, bytes.baseAddress! + 1, bytes.count - 1) == 0)
    }

    /// Whether any sector that lies entirely in `range` of the frame is all zero.
    ///
    /// - Parameter offset: the offset of the frame in its segment.
    static func hasZeroSector(_ frame: UnsafeRawBufferPointer, within range: Range<Int>, frameAt offset: Int) -> Bool {
        let size = Format.sectorSize
        var start = (offset + range.lowerBound + size - 1) / size * size - offset
        while start + size <= range.upperBound {
            // The first 8 bytes rule out nearly every sector.
            if frame.word64(start) == 0, isZero(frame.slice(start..<(start + size))) { return true }
            start += size
        }
        return false
    }

    /// Whether a frame with a valid header was certainly not written completely: its last 8 bytes, or all of its bytes
    /// in one sector, are zero, and the header's flag does not allow that sector to be zero. A sector that has lost
    /// its only set bit proves nothing.
    static func provesTorn(_ frame: UnsafeRawBufferPointer, header: FrameHeader, seed: UInt32, frameAt offset: Int)
        -> Bool
    {
        let size = Format.sectorSize
        let payload = FrameHeader.size..<(FrameHeader.size + FrameHeader.paddedLength(header.payloadLength))
        if isZero(frame.slice((header.frameSize - FrameHeader.trailerSize)..<header.frameSize)) { return true }
        var start = 0
        while start < header.frameSize {
            let end = min((offset + start) / size * size + size - offset, header.frameSize)
            let mayBeZero = header.hasZeroSector && payload.contains(start) && end <= payload.upperBound
            if !mayBeZero, isZero(frame.slice(start..<end)), !lacksOneBit(frame, in: start..<end, header, seed) {
                return true
            }
            start = end
        }
        return false
    }

    /// Whether changing one bit of `range` would give the payload its checksum.
    private static func lacksOneBit(
        _ frame: UnsafeRawBufferPointer, in range: Range<Int>, _ header: FrameHeader, _ seed: UInt32
    ) -> Bool {
        let payload = FrameHeader.size..<(FrameHeader.size + header.payloadLength)
        let range = range.clamped(to: payload)
        guard !range.isEmpty else { return false }
        let wanted =
            header.chain ^ FrameHeader.chain(seed: seed, before: header.chainBefore, payload: frame.slice(payload))
        // A CRC is linear: a bit changes it by a value that depends only on the bit's distance from the end.
        let (polynomial, rest) = (0x82F6_3B78 as UInt32, frame.slice(range.upperBound..<payload.upperBound))
        var change = Format.checksum(rest, continuing: polynomial) ^ Format.checksum(rest)
        for _ in 0..<(8 * range.count) {
            if change == wanted { return true }
            change = change >> 1 ^ (change & 1) * polynomial
        }
        return false
    }

    /// Whether the bytes where a header should be are the remains of a header that a crash cut short: its part in one
    /// of the sectors is zero, and so is the rest of that sector. The first and the last 8 bytes of a complete header
    /// are never zero.
    ///
    /// - Parameter bytes: at least two sectors from the beginning of the frame, or as much as the segment has.
    static func headerIsTorn(_ bytes: UnsafeRawBufferPointer, frameAt offset: Int) -> Bool {
        let size = Format.sectorSize
        let firstEnd = min(offset / size * size + size - offset, bytes.count)
        if isZero(bytes.slice(0..<firstEnd)) { return true }
        guard firstEnd < FrameHeader.size else { return false }
        return isZero(bytes.slice(firstEnd..<min(firstEnd + size, bytes.count)))
    }
}
