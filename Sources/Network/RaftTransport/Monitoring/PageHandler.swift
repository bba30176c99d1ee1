internal import NIOCore
internal import NIOHTTP1

/// Serves one text page over HTTP/1.1 above TLS, and an error for any other request. Each connection gets one response.
final class PageHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundOut = HTTPServerResponsePart

    private let page: RPCServer.Page
    /// The connection's reserved place, held as long as this handler exists.
    private let place: ConnectionRegistry.Place
    private var timer: Scheduled<Void>?
    private var hasAnswered = false

    /// The time limit for the request and its response together.
    static let patience = TimeAmount.seconds(10)
    static let contentType = "text/plain; version=0.0.4; charset=utf-8"

    init(_ page: RPCServer.Page, _ place: ConnectionRegistry.Place) {
        self.page = page
        self.place = place
    }

    /// This handler, behind those that it needs.
    var pipeline: [any ChannelHandler] {
        [HTTPResponseEncoder(), ByteToMessageHandler(HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes)), self]
    }

    func handlerAdded(context: ChannelHandlerContext) {
        let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
        timer = context.eventLoop.scheduleTask(in: Self.patience) { bound.value.close(promise: nil) }
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasAnswered, case .head(let request) = unwrapInboundIn(data) else { return }
        switch (request.method, request.uri.prefix { $0 != "?" } == page.path) {
        case (.GET, true), (.HEAD, true): respond(.ok, page.text(), isBodyless: request.method == .HEAD, context)
        case (_, true): respond(.methodNotAllowed, "GET \(page.path)\n", context)
        case (_, false): respond(.notFound, "the only page here is \(page.path)\n", context)
        }
    }

    private func respond(
        _ status: HTTPResponseStatus, _ text: String, isBodyless: Bool = false, _ context: ChannelHandlerContext
    ) {
        hasAnswered = true
        let headers: HTTPHeaders = [
            "Content-Type": Self.contentType, "Content-Length": "\(text.utf8.count)", "Connection": "close",
            "Date": UTC.httpText(),
        ]
        context.write(wrapOutboundOut(.head(.init(version: .http1_1, status: status, headers: headers))), promise: nil)
        if !isBodyless {
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: text)))), promise: nil)
        }
        context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        // Close only the output side. Closing both while the client still sends would reset the connection, and the
        // client could lose the response. The client closes the rest, or the timer does after `patience`.
        context.close(mode: .output, promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard error is HTTPParserError else { return context.close(promise: nil) }
        if !hasAnswered { respond(.badRequest, "this is not an HTTP/1 request\n", context) }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        // The client's certificate is no longer valid, or the client has closed its output side.
        if event is Expulsion { context.close(promise: nil) }
        context.fireUserInboundEventTriggered(event)
    }
}
