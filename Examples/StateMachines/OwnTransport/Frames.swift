import NIOCore

/// Splits a TCP stream into messages, each of which follows its length.
final class Frames: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// Above the largest message of a node with the default settings.
    private static let maximumBytes = 64 << 20

    private let receive: ([UInt8]) throws -> Void
    private var pending = ByteBuffer()

    /// - Parameter receive: an error closes the connection.
    init(_ receive: @escaping ([UInt8]) throws -> Void) { self.receive = receive }

    /// Sends what was written before the connection was open.
    func channelActive(context: ChannelHandlerContext) { context.flush() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        pending.writeImmutableBuffer(unwrapInboundIn(data))
        while let frame = pending.readLengthPrefixedSlice(as: UInt32.self) {
            do { try receive(Array(buffer: frame)) } catch { return context.close(promise: nil) }
        }
        pending.discardReadBytes()
        if pending.readableBytes > Self.maximumBytes { context.close(promise: nil) }
    }
}

extension Channel {
    func send(frame bytes: [UInt8]) {
        var frame = ByteBuffer(integer: UInt32(bytes.count))
        frame.writeBytes(bytes)
        writeAndFlush(frame, promise: nil)
    }
}
