internal import NIOCore
internal import RaftTransport

/// One request on an HTTP/2 connection. Only the connection's event loop uses its state.
final class HTTP2Stream: @unchecked Sendable {
    // @unchecked: see above.
    enum Use {
        /// A call whose request has not arrived completely.
        case call(Method, EtcdCaller, CallSlot, CallTable.Handler)
        /// A call whose handler has not answered, and when its request had arrived.
        case answering(Method, since: NIODeadline)
        case messages(Method, MessageStream, any MessageStreamHandler)
        /// A request for a page, with its body so far.
        case page(CallHeaders, ByteBuffer)
        /// A page whose response is not complete, and who must be told about its progress if it has many parts.
        case answeringPage((any MessageStreamHandler)?)
        /// The response is complete, or the client has cancelled the request.
        case finished
    }

    let id: HTTP2Codec.StreamID
    // No exclusivity checks at run time: no access calls code that could reach the stream.
    @exclusivity(unchecked) var use = Use.finished
    @exclusivity(unchecked) var reader: MessageReader
    /// Whether the header fields of the response were sent.
    var hasResponseHead = false
    /// Whether the client has sent the end of its request.
    var isInputComplete = false
    /// The bytes that the memory account has for the stream's large request.
    var reservedBytes = 0
    var isWaitingForMemory = false
    var requiresLeader = false
    /// Whether the response must have no body.
    var isHeadRequest = false
    /// Takes the rest of the body of a page that is being answered already.
    var feed: GatewayFeed?

    init(_ id: HTTP2Codec.StreamID, maximumBytes: Int) {
        self.id = id
        reader = MessageReader(maximumBytes: maximumBytes)
    }

    /// Whether a request or a further message is expected.
    var isReceiving: Bool {
        switch use {
        case .call, .messages, .page: !isInputComplete
        case .answering, .answeringPage, .finished: false
        }
    }

    /// The number of bytes that wait for the rest of their message.
    var heldBytes: Int {
        if case .page(_, let body) = use { body.readableBytes } else { reader.byteCount }
    }
}
