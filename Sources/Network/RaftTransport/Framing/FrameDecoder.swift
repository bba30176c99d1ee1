internal import NIOCore

/// Splits a stream of bytes into frames, regardless of how the bytes were split in transit.
///
/// Holds at most one incomplete frame, whose length is checked before any memory is reserved for it.
struct FrameDecoder {
    private var bytes = ByteBuffer()

    mutating func append(_ more: inout ByteBuffer) {
        if bytes.readableBytes == 0 {
            bytes = more
        } else {
            bytes.discardReadBytes()
            bytes.writeBuffer(&more)
        }
    }

    /// Returns the next frame's message if the frame is a complete request or response, as nearly all are. Returns nil
    /// for every other frame, including invalid ones; ``next()`` handles those.
    ///
    /// - Parameter maximumBytes: the maximum size of a message.
    mutating func nextCall(maximumBytes: Int) -> Incoming? {
        var size = 0
        let call = bytes.withUnsafeReadableBytes { all -> Incoming? in
            guard all.count >= FrameHeader.size else { return nil }
            let low = UInt64(littleEndian: all.loadUnaligned(as: UInt64.self))
            let high = UInt64(littleEndian: all.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
            let length = Int(UInt32(truncatingIfNeeded: low))
            let stream = UInt32(truncatingIfNeeded: high >> 32)
            guard length <= FrameHeader.maximumPayload, all.count - FrameHeader.size >= length, stream != 0,
                UInt32(truncatingIfNeeded: high) == 0
            else { return nil }
            size = FrameHeader.size + length
            /// Returns the message if it is complete. Its length is stored before it, at `offset`.
            func message(behind offset: Int) -> [UInt8]? {
                let start = offset + 4
                guard size >= start else { return nil }
                let count = Int(UInt32(littleEndian: all.loadUnaligned(fromByteOffset: offset, as: UInt32.self)))
                guard count == size - start, count <= maximumBytes else { return nil }
                return Array(
                    UnsafeBufferPointer(
                        start: (all.baseAddress! + start).assumingMemoryBound(to: UInt8.self), count: count))
            }
            // Compare type, flags and two zero bytes in one step: these frame types have no flags.
            switch UInt32(truncatingIfNeeded: low >> 32) {
            case UInt32(FrameType.request.rawValue):
                guard let request = message(behind: FrameHeader.size + 8) else { return nil }
                let head = UInt64(
                    littleEndian: all.loadUnaligned(fromByteOffset: FrameHeader.size, as: UInt64.self))
                guard UInt16(truncatingIfNeeded: head >> 16) == 0 else { return nil }
                return .request(
                    stream: stream, method: UInt16(truncatingIfNeeded: head), isStreaming: false,
                    timeoutMilliseconds: UInt32(truncatingIfNeeded: head >> 32), request)
            case UInt32(FrameType.response.rawValue):
                return message(behind: FrameHeader.size).map { .response(stream: stream, $0) }
            default: return nil
            }
        }
        if call != nil { bytes.moveReaderIndex(forwardBy: size) }
        return call
    }

    /// Returns the next complete frame, or nil when more bytes are needed.
    mutating func next() throws(MalformedFrame) -> Frame? {
        let start = bytes.readerIndex
        guard let low = bytes.getInteger(at: start, endianness: .little, as: UInt64.self),
            let high = bytes.getInteger(at: start + 8, endianness: .little, as: UInt64.self)
        else { return nil }
        let length = Int(UInt32(truncatingIfNeeded: low))
        guard length <= FrameHeader.maximumPayload else {
            throw MalformedFrame("frame of \(length) bytes; at most \(FrameHeader.maximumPayload) are allowed")
        }
        guard let type = FrameType(rawValue: UInt8(truncatingIfNeeded: low >> 32)) else {
            throw MalformedFrame("unknown frame type \(UInt8(truncatingIfNeeded: low >> 32))")
        }
        let flags = FrameFlags(rawValue: UInt8(truncatingIfNeeded: low >> 40))
        guard flags.isSubset(of: .all), low >> 48 == 0 else {
            throw MalformedFrame("unknown flags \(low >> 40) in a frame of type \(type)")
        }
        let group = UInt32(truncatingIfNeeded: high)
        guard group == 0 else { throw MalformedFrame("group \(group); there is only group 0") }
        guard let payload = bytes.getSlice(at: start + FrameHeader.size, length: length) else { return nil }
        bytes.moveReaderIndex(forwardBy: FrameHeader.size + length)
        let header = FrameHeader(
            length: length, type: type, flags: flags, group: group, stream: UInt32(truncatingIfNeeded: high >> 32))
        return Frame(header: header, payload: payload)
    }
}
