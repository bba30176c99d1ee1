internal import Raft

/// Iterates over entry records (see ``EntryFormat``) without copying them. Does not verify their checksums: callers
/// that pass entries on parse them into an ``EntryBatch``, and a start relies on the checksum of the frame.
struct RecordWalk {
    struct Record {
        var id: LogID
        /// The raw value of an ``EntryKind``.
        var kind: UInt8
        /// The byte range of the whole record.
        var range: Range<Int>
        var payload: Range<Int> { (range.lowerBound + EntryFormat.headerSize)..<range.upperBound }
    }

    private let bytes: UnsafeRawBufferPointer
    private(set) var offset = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    var isAtEnd: Bool { offset == bytes.count }

    /// Verifies the checksum of a record.
    func isIntact(_ record: Record) -> Bool {
        bytes.word32(record.range.lowerBound) == Format.checksum(bytes.slice(record.range.dropFirst(4)))
    }

    /// Returns the next record, or nil when no complete one is left.
    mutating func next() -> Record? {
        let left = bytes.count - offset
        guard left >= EntryFormat.headerSize else { return nil }
        let length = Int(bytes.word32(offset + 4))
        guard length <= left - EntryFormat.headerSize else { return nil }
        let start = offset
        offset += EntryFormat.headerSize + length
        return Record(
            id: LogID(term: Term(bytes.word64(start + 16)), index: LogIndex(bytes.word64(start + 8))),
            kind: bytes[start + 28], range: start..<offset)
    }
}
