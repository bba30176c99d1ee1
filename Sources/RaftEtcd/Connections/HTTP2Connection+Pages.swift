internal import NIOCore
internal import RaftTransport

/// Requests without gRPC, such as those of curl.
extension HTTP2Connection {
    func beginPage(_ headers: CallHeaders, _ stream: HTTP2Stream, isLast: Bool) {
        stream.isHeadRequest = headers.method == "HEAD"
        var request = GatewayRequest(headers, body: [])
        // The length of the body is known, or the client may wait for an answer before it sends more.
        guard !isLast, codec.input(of: stream.id)?.1 == nil, services.hasStreams(request) else {
            stream.use = .page(headers, ByteBuffer())
            return
        }
        request.feed = GatewayFeed()
        stream.feed = request.feed
        answerPage(request, on: stream)
    }

    func answerPage(_ request: GatewayRequest, on stream: HTTP2Stream) {
        stream.use = .answeringPage(nil)
        let handler = Gateway(services: services, eventLoop: eventLoop).begin(request, on: connection) {
            [answers] answer in
            answers.post(.page(stream, answer))
        }
        stream.use = .answeringPage(handler)
    }

    func send(_ answer: GatewayAnswer, on stream: HTTP2Stream) {
        guard case .answeringPage(let handler) = stream.use else { return }
        releaseRequest(of: stream)
        switch answer.part(hasBegun: stream.hasResponseHead) {
        case .page(let page):
            (stream.use, stream.feed) = (.finished, nil)
            handler?.ended()
            var head: [ResponseFields.Field] = [
                .init(":status", "\(page.status)"), .init("content-type", page.type),
                .init("content-length", "\(page.body.count)"),
            ]
            if let allow = page.allow { head.append(.init("allow", allow)) }
            codec.write(.list(head), on: stream.id, isLast: stream.isHeadRequest)
            if !stream.isHeadRequest { codec.write(page.body, isMessage: false, on: stream.id, isLast: true) }
        case .line(let line):
            if !stream.hasResponseHead {
                stream.hasResponseHead = true
                let head: [ResponseFields.Field] = [.init(":status", "200"), .init("content-type", GatewayPage.json)]
                codec.write(.list(head), on: stream.id, isLast: false)
            }
            codec.write(line, isMessage: false, on: stream.id, isNoted: true)
        case .end(let line):
            (stream.use, stream.feed) = (.finished, nil)
            handler?.ended()
            codec.write(line ?? [], isMessage: false, on: stream.id, isLast: true)
        }
    }
}
