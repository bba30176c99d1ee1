package import NIOCore
internal import NIOHTTP1

/// Answers the requests of one HTTP/1.1 connection, one at a time. It is called on the event loop, and must not block.
package protocol HTTPService: Sendable {
    associatedtype Answer: HTTPAnswer

    /// The content type of a response that is made of lines.
    var streamType: String { get }
    var maximumBodyBytes: Int { get }
    /// Whether clients should go to another server. Their connections are then closed as soon as no answer is due.
    var hasEnded: Bool { get }

    /// Begins to answer a request. `answers` must get one page, or lines and an end, from any thread.
    func begin(_ head: HTTPHead, body: [UInt8], answers: AnswerQueue<Answer>) -> HTTPExchange
    /// The same for a request whose body comes in chunks. Returns nil to wait for all of them.
    func beginBeforeBody(_ head: HTTPHead, answers: AnswerQueue<Answer>) -> HTTPExchange?
    func page(for refusal: HTTPRefusal) -> HTTPPage
}

extension AcceptedConnection {
    /// Adds the handlers of HTTP/1.1 to this connection's channel.
    package func serve(_ service: some HTTPService, on channel: any Channel) throws {
        let pipeline = channel.pipeline.syncOperations
        let input = UnparsedInput()
        try pipeline.addHandlers(WriteJoiner(), input)
        try pipeline.configureHTTPServerPipeline(withPipeliningAssistance: true, withErrorHandling: false)
        try pipeline.addHandler(HTTP1Connection(self, service, input: input, on: channel.eventLoop))
    }
}
