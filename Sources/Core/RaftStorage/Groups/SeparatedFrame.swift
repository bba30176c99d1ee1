internal import Raft

/// The records of a damaged frame of a ``SharedLog``. Such a log is only appended to, so a frame's header says nothing
/// that its records and the frame before it do not.
struct SeparatedFrame {
    /// One for each record.
    private(set) var records: [Piece] = []
    /// The payloads of those whose checksum fails.
    private(set) var damaged: [LogIndex: [UInt8]] = [:]
    let size: Int
    let chain: UInt32

    /// Nil unless it is certain where each record begins and ends.
    ///
    /// - Parameters:
    ///   - bytes: from the beginning of the frame to its end, or further.
    ///   - header: nil if it is damaged. Everything else must then be intact.
    init?(
        _ bytes: UnsafeRawBufferPointer, _ header: FrameHeader?, after last: LogIndex, chainBefore: UInt32, seed: UInt32
    ) {
        guard bytes.count >= FrameHeader.frameSize(payload: 0) else { return nil }
        let payload = bytes.slice(
            FrameHeader.size..<(header.map { FrameHeader.size + $0.payloadLength } ?? bytes.count))
        var (walk, index) = (RecordWalk(payload), last.next)
        while let record = walk.next() {
            let isIntact = walk.isIntact(record)
            if !isIntact, header == nil { break }
            // The next record confirms the length of a damaged one.
            if isIntact || damaged[index.previous] != nil, record.id.index != index { return nil }
            if !isIntact { damaged[index] = Array(payload.slice(record.payload)) }
            records.append(Piece(first: index, last: index, bytes: record.range))
            index = index.next
        }
        let length = records.last?.bytes.upperBound ?? 0
        size = FrameHeader.frameSize(payload: length)
        guard size <= bytes.count, header == nil || walk.isAtEnd else { return nil }
        chain = header?.chain ?? bytes.word32(size - 4)
        if let last = damaged[index.previous], Self.hidesRecord(index, in: last) { return nil }
        guard
            !damaged.isEmpty
                || chain == FrameHeader.chain(seed: seed, before: chainBefore, payload: payload.slice(0..<length))
        else { return nil }
    }

    /// Whether a damaged length may have made the next record a part of this payload.
    private static func hidesRecord(_ index: LogIndex, in payload: [UInt8]) -> Bool {
        payload.withUnsafeBytes { bytes in
            bytes.indices.dropLast(15).contains {
                bytes.word64($0) == index.rawValue && bytes.word64($0 + 8) == SharedLog.term.rawValue
            }
        }
    }
}
