internal import RaftTransport

/// Requests without gRPC, such as those of curl.
extension HTTP2Connection {
    func send(_ answer: GatewayAnswer, on stream: HTTP2Stream) {
        guard case .answeringPage(let handler) = stream.use else { return }
        releaseRequest(of: stream)
        switch answer.part(hasBegun: stream.hasResponseHead) {
        case .page(let page):
            stream.use = .finished
            handler?.ended()
            var head: [ResponseFields.Field] = [
                .init(":status", "\(page.status)"), .init("content-type", page.type),
                .init("content-length", "\(page.body.count)"),
            ]
            if let allow = page.allow { head.append(.init("allow", allow)) }
            codec.write(.list(head), on: stream.id, isLast: false)
            codec.write(page.body, isMessage: false, on: stream.id, isLast: true)
        case .line(let line):
            if !stream.hasResponseHead {
                stream.hasResponseHead = true
                let head: [ResponseFields.Field] = [.init(":status", "200"), .init("content-type", GatewayPage.json)]
                codec.write(.list(head), on: stream.id, isLast: false)
            }
            codec.write(line, isMessage: false, on: stream.id, isNoted: true)
        case .end(let line):
            stream.use = .finished
            handler?.ended()
            codec.write(line ?? [], isMessage: false, on: stream.id, isLast: true)
        }
    }
}
