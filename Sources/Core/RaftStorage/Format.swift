internal import CChecksum
internal import Raft

/// The format of the files in a data directory. All numbers are little-endian, all checksums are CRC-32C.
///
/// docs/reference/formats.md lists the files, and has the bytes of segments and frames, because outside tools may read
/// them. This comment gives the reasons.
///
/// ## A segment
///
/// Everything after the header is zero, durably, before the first frame is written. Bytes that are not zero are never
/// overwritten with other ones. A segment gets its name once it is complete, so a named segment with a bad header is
/// damaged.
///
/// ## A frame
///
/// A frame is one write to disk. It keeps the log through a given entry, discards everything above it, and appends
/// entries. A truncation and the entries that replace the old tail are thus one frame, which survives a crash
/// completely or not at all. (With two frames in one write, a crash could keep the second without the first, which
/// looks like damage in the middle of the log.)
///
/// A segment's seed is the CRC of incarnation and segment number. A frame is therefore valid only in the segment it was
/// written for, and no client can guess bytes that would pass for a frame. The *keep through* of a segment's first
/// frame names the entry before the segment's first, and its *chain before* makes it valid without the previous
/// segment, so old segments can be removed. They are removed one by one, oldest first, and never the one that holds the
/// last frame. A later frame may have a *keep through* below the first remaining entry: a snapshot covers the entries
/// up to there.
///
/// Each frame is synced before the next is written, so only the last one can be incomplete after a crash. The first and
/// the last 8 bytes of a frame are never zero. A sector of the frame, or an end of it, that never reached the disk can
/// therefore be recognized: it is all zero.
enum Format {
    /// The advice for a directory whose data cannot be trusted any more. Restoring a backup would bring back old votes.
    static let cure =
        "Replace this member by one with a new id and an empty directory, unless it is set to rejoin by itself. Do not bootstrap it again under its own id: the others refuse a member that has lost its data."

    static let version: UInt32 = 1
    static let sectorSize = 512
    /// The offset of a segment's first frame.
    static let firstFrame = 512
    /// The smallest allowed segment size.
    static let minimumSegmentBytes = 4096
    /// The size of segment `number`. Segments start small and grow: the next one must be filled with zeros before it is
    /// needed, and a new log has had no time to fill 64 MiB (measured: the second put of a new cluster waited for 300
    /// ms).
    static func segmentBytes(of number: UInt64, atMost maximum: Int) -> Int {
        // `DataDirectory` creates the first one, with the smallest size. The others have 1 MiB, 4 MiB, 16 MiB, …
        number < 16 ? min(maximum, 1 << (16 + 2 * Int(number))) : maximum
    }
    /// The most payload in one frame, in bytes. Only a frame with a single large entry exceeds it.
    static let maximumFramePayload = 8 << 20

    /// The initial value for the checksums of a segment's frames.
    static func seed(incarnation: UInt64, segment: UInt64) -> UInt32 {
        withUnsafeBytes(of: (incarnation.littleEndian, segment.littleEndian)) { checksum($0) }
    }

    static func checksum(_ bytes: UnsafeRawBufferPointer, continuing crc: UInt32 = 0) -> UInt32 {
        raft_crc32c(crc, bytes.baseAddress, bytes.count)
    }
}

extension UnsafeRawBufferPointer {
    func word32(_ offset: Int) -> UInt32 {
        UInt32(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }
    func word64(_ offset: Int) -> UInt64 {
        UInt64(littleEndian: loadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }
    func slice(_ range: Range<Int>) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: self[range]) }
}

extension UnsafeMutableRawBufferPointer {
    func put(_ value: some FixedWidthInteger, at offset: Int) {
        storeBytes(of: value.littleEndian, toByteOffset: offset, as: type(of: value).self)
    }
}

extension UInt32 {
    /// Eight hexadecimal digits, as error messages show a checksum.
    var hex: String { hexadecimal(UInt64(self), digits: 8) }
}
