import NIOCore

/// Splits a TCP stream into frames, each of which follows its length and its kind. Closes a connection that goes silent.
final class Frames: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    enum Kind: UInt8 {
        case message, keepalive
        /// The answers to a hello that is not accepted, with the reason.
        case refusal, removal
    }

    /// Above the largest message of a node.
    private static let maximumBytes = 8 << 20

    private let receive: (Kind, [UInt8]) throws -> Void
    private var pending = ByteBuffer()

    private init(_ receive: @escaping (Kind, [UInt8]) throws -> Void) { self.receive = receive }

    /// - Parameter receive: gets all frames but keepalives. An error closes the connection.
    static func read(from channel: any Channel, _ receive: @escaping (Kind, [UInt8]) throws -> Void) throws {
        let timer = IdleStateHandler(readTimeout: .seconds(6), writeTimeout: .seconds(1))
        try channel.pipeline.syncOperations.addHandlers(timer, Frames(receive))
    }

    /// Sends what was written before the connection was open.
    func channelActive(context: ChannelHandlerContext) { context.flush() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        pending.writeImmutableBuffer(unwrapInboundIn(data))
        while var frame = pending.readLengthPrefixedSlice(as: UInt32.self) {
            guard let kind = frame.readInteger().flatMap(Kind.init) else { return context.close(promise: nil) }
            if kind == .keepalive { continue }
            do { try receive(kind, Array(buffer: frame)) } catch { return context.close(promise: nil) }
        }
        pending.discardReadBytes()
        if pending.readableBytes > Self.maximumBytes { context.close(promise: nil) }
    }

    /// Both sides send something every second, so a connection on which nothing arrives is dead. The node opens a new
    /// link only after this one has closed.
    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event as? IdleStateHandler.IdleStateEvent {
        case .write: context.channel.send(.keepalive, [])
        case .read: context.close(promise: nil)
        default: context.fireUserInboundEventTriggered(event)
        }
    }
}

extension Channel {
    func send(_ kind: Frames.Kind, _ bytes: [UInt8]) {
        var frame = ByteBuffer(integer: UInt32(1 + bytes.count))
        frame.writeInteger(kind.rawValue)
        frame.writeBytes(bytes)
        writeAndFlush(frame, promise: nil)
    }
}
