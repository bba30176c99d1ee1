package import NIOCore
package import RaftTransport

/// Splits the body of a gRPC request into its messages. Each one begins with a byte for compression and its length.
package struct MessageReader {
    private static let headSize = 5
    private var bytes = ByteBuffer()
    private let maximumBytes: Int

    /// Set if the client has said that it compresses messages.
    var gzip: Gzip?

    package init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    /// The number of bytes that wait for the rest of their message.
    var byteCount: Int { bytes.readableBytes }

    /// The size of the incomplete message with its head; nil if the head has not arrived.
    var announcedBytes: Int? {
        bytes.getInteger(at: bytes.readerIndex + 1, as: UInt32.self).map { Self.headSize + min(Int($0), maximumBytes) }
    }

    /// The size of the next message once it is expanded; nil unless it is compressed and complete. Gzip ends with it.
    var expandedBytes: Int? {
        guard gzip != nil, bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) == 1, let size = announcedBytes,
            size >= Self.headSize + 4
        else { return nil }
        return bytes.getInteger(at: bytes.readerIndex + size - 4, endianness: .little, as: UInt32.self).map { Int($0) }
    }

    /// The size of the storage that the reader keeps.
    var capacity: Int { bytes.capacity }

    package mutating func append(_ more: inout ByteBuffer) {
        guard bytes.readableBytes > 0 else {
            bytes = more
            return
        }
        // A stream whose frames never end with a message would otherwise keep all that it has ever received.
        if bytes.readerIndex > 0 { bytes.discardReadBytes() }
        bytes.writeBuffer(&more)
    }

    /// Returns the next message; nil if it is not complete.
    package mutating func next() throws(RPCStatus) -> [UInt8]? {
        guard let isCompressed = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self),
            let length = bytes.getInteger(at: bytes.readerIndex + 1, as: UInt32.self)
        else { return nil }
        guard isCompressed == 0 || gzip != nil else {
            throw RPCStatus(.internal, "a compressed message without a grpc-encoding")
        }
        guard Int(length) <= maximumBytes else {
            throw RPCStatus(
                .resourceExhausted, "received a message of \(length) bytes; the limit is \(maximumBytes)")
        }
        guard bytes.readableBytes >= Self.headSize + Int(length) else { return nil }
        let count = isCompressed == 0 ? nil : expandedBytes ?? 0
        bytes.moveReaderIndex(forwardBy: Self.headSize)
        var message = bytes.readBytes(length: Int(length)) ?? []
        if let count, length > 0 { message = try expand(message, to: count) }
        // Do not keep the storage of a large message for as long as the stream exists.
        if bytes.readableBytes == 0 { bytes = ByteBuffer() }
        return message
    }

    private func expand(_ message: [UInt8], to count: Int) throws(RPCStatus) -> [UInt8] {
        guard count <= maximumBytes else {
            throw RPCStatus(.resourceExhausted, "a compressed message has \(count) bytes; the limit is \(maximumBytes)")
        }
        guard let expanded = message.withUnsafeBytes({ gzip?.expanded($0, to: count) }) else {
            throw RPCStatus(.internal, "a compressed message is not valid gzip")
        }
        return expanded
    }

    /// Returns a message with its head, ready to be sent.
    package static func framed(_ message: [UInt8], _ allocator: ByteBufferAllocator) -> ByteBuffer {
        var buffer = allocator.buffer(capacity: headSize + message.count)
        buffer.writeInteger(0, as: UInt8.self)
        buffer.writeInteger(UInt32(message.count))
        buffer.writeBytes(message)
        return buffer
    }
}
