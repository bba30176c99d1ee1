internal import NIOCore
internal import RaftTransport

/// Splits the body of a gRPC request into its messages. Each one begins with a byte for compression and its length.
struct MessageReader {
    private static let headSize = 5
    private var bytes = ByteBuffer()
    private let maximumBytes: Int

    init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    /// The number of bytes that wait for the rest of their message.
    var byteCount: Int { bytes.readableBytes }

    /// The size of the incomplete message with its head; nil if the head has not arrived.
    var announcedBytes: Int? {
        bytes.getInteger(at: bytes.readerIndex + 1, as: UInt32.self).map { Self.headSize + min(Int($0), maximumBytes) }
    }

    /// The size of the storage that the reader keeps.
    var capacity: Int { bytes.capacity }

    mutating func append(_ more: inout ByteBuffer) {
        guard bytes.readableBytes > 0 else {
            bytes = more
            return
        }
        // A stream whose frames never end with a message would otherwise keep all that it has ever received.
        if bytes.readerIndex > 0 { bytes.discardReadBytes() }
        bytes.writeBuffer(&more)
    }

    /// Returns the next message; nil if it is not complete.
    mutating func next() throws(RPCStatus) -> [UInt8]? {
        guard let isCompressed = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self),
            let length = bytes.getInteger(at: bytes.readerIndex + 1, as: UInt32.self)
        else { return nil }
        // Compression was refused with the headers, so the client contradicts itself.
        guard isCompressed == 0 else { throw RPCStatus(.internal, "a compressed message without a grpc-encoding") }
        guard Int(length) <= maximumBytes else {
            throw RPCStatus(
                .resourceExhausted, "received a message of \(length) bytes; the limit is \(maximumBytes)")
        }
        guard bytes.readableBytes >= Self.headSize + Int(length) else { return nil }
        bytes.moveReaderIndex(forwardBy: Self.headSize)
        let message = bytes.readBytes(length: Int(length)) ?? []
        // Do not keep the storage of a large message for as long as the stream exists.
        if bytes.readableBytes == 0 { bytes = ByteBuffer() }
        return message
    }

    /// Returns a message with its head, ready to be sent.
    static func framed(_ message: [UInt8], _ allocator: ByteBufferAllocator) -> ByteBuffer {
        var buffer = allocator.buffer(capacity: headSize + message.count)
        buffer.writeInteger(0, as: UInt8.self)
        buffer.writeInteger(UInt32(message.count))
        buffer.writeBytes(message)
        return buffer
    }
}
