internal import NIOCore

/// Serves one text page over HTTP/1.1 above TLS, and an error for any other request. Each connection gets one response.
final class PageHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let page: RPCServer.Page
    /// The connection's reserved place, held as long as this handler exists.
    private let place: ConnectionRegistry.Place
    private var timer: Scheduled<Void>?
    private var head: [UInt8] = []
    private var hasAnswered = false

    /// The time limit for the request and its response together.
    static let patience = TimeAmount.seconds(10)
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    init(_ page: RPCServer.Page, _ place: ConnectionRegistry.Place) {
        self.page = page
        self.place = place
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
        timer = context.eventLoop.scheduleTask(in: Self.patience) { bound.value.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasAnswered else { return }
        head += unwrapInboundIn(data).readableBytesView.prefix(PageRequest.maximumBytes - head.count)
        switch PageRequest.read(head) {
        case .more: return
        case .malformed: respond("400 Bad Request", "this is not an HTTP/1 request\n", context)
        case .complete(let request): answer(request, context)
        }
        hasAnswered = true
        head = []
    }

    private func answer(_ request: PageRequest, _ context: ChannelHandlerContext) {
        switch (request.method, request.path == page.path) {
        case ("GET", true), ("HEAD", true):
            respond("200 OK", page.text(), isBodyless: request.method == "HEAD", context)
        case (_, true): respond("405 Method Not Allowed", "GET \(page.path)\n", context)
        case (_, false): respond("404 Not Found", "the only page here is \(page.path)\n", context)
        }
    }

    private func respond(_ status: String, _ text: String, isBodyless: Bool = false, _ context: ChannelHandlerContext) {
        let head = """
            HTTP/1.1 \(status)\r
            Content-Type: \(Self.contentType)\r
            Content-Length: \(text.utf8.count)\r
            Connection: close\r
            \r

            """
        let answer = context.channel.allocator.buffer(string: isBodyless ? head : head + text)
        context.writeAndFlush(wrapOutboundOut(answer), promise: nil)
        // Close only the output side. Closing both while the client still sends would reset the connection, and the
        // client could lose the response. The client closes the rest, or the timer does after `patience`.
        context.close(mode: .output, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The client's certificate is no longer valid, or the client has closed its output side.
        if event is Expulsion { context.close(promise: nil) }
        context.fireUserInboundEventTriggered(event)
    }
}
