package import NIOCore

/// Joins what is written between two flushes. TLS makes a record of each buffer, and HTTP writes several small ones for
/// every response.
package final class WriteJoiner: ChannelOutboundHandler {
    package typealias OutboundIn = IOData
    package typealias OutboundOut = ByteBuffer

    /// More than this does not wait for a flush. The channel then says when it is full, and HTTP/2 keeps the rest.
    private static let maximumBytes = 128 << 10

    private var joined: ByteBuffer?
    private var promises: [EventLoopPromise<Void>] = []

    package init() {}

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if let promise { promises.append(promise) }
        guard case .byteBuffer(var bytes) = unwrapOutboundIn(data) else { return }
        if joined == nil { joined = context.channel.allocator.buffer(capacity: max(1024, bytes.readableBytes)) }
        joined?.writeBuffer(&bytes)
        if let joined, joined.readableBytes >= Self.maximumBytes { send(context) }
    }

    package func flush(context: ChannelHandlerContext) {
        send(context)
        // Only now: the writer may be between two parts of a frame during a write, and whoever waits may write too.
        let promises = self.promises
        self.promises = []
        for promise in promises { promise.succeed(()) }
    }

    private func send(_ context: ChannelHandlerContext) {
        guard let joined else { return context.flush() }
        self.joined = nil
        context.writeAndFlush(wrapOutboundOut(joined), promise: nil)
    }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        if joined != nil { send(context) }
        context.close(mode: mode, promise: promise)
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        for promise in promises { promise.fail(ChannelError.ioOnClosedChannel) }
        promises = []
    }
}
