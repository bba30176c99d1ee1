internal import NIOCore
internal import NIOHTTP1

/// Counts the input that the HTTP parser has consumed without a result. The parser itself would wait for an endless header.
final class UnparsedInput: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private(set) var byteCount = 0
    /// Empty lines before a request are no part of it (RFC 9112 §2.2).
    private(set) var hasText = false
    /// Nil once the input has failed.
    private var context: ChannelHandlerContext?

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }
    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard self.context != nil else { return }
        let bytes = unwrapInboundIn(data).readableBytesView
        byteCount += bytes.count
        if bytes.contains(where: { $0 != UInt8(ascii: "\r") && $0 != UInt8(ascii: "\n") }) { hasText = true }
        context.fireChannelRead(data)
    }

    func noteParsed() {
        byteCount = 0
        hasText = false
    }

    /// Drops all further input. NIO allows a response without a request only after an error of the parser.
    func fail(_ error: HTTPParserError) { context.take()?.fireErrorCaught(error) }
}
