package import RaftTransport

/// The client side of a stream of messages. Tests provide their own implementation.
package protocol ClientStream: AnyObject, Sendable {
    func send(_ message: [UInt8])
    /// Ends the stream.
    func cancel()
}

/// Receives the messages and the end of a stream. Called on any thread, but never concurrently.
package protocol ClientStreamListener: AnyObject, Sendable {
    func received(_ message: [UInt8])
    /// The stream has ended, and no message follows. `status` is nil if it ended without an error.
    func ended(_ status: RPCStatus?)
}

extension RPCConnection {
    package func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        let relay = StreamRelay(listener)
        let stream = open(method, relay)
        return OpenStream(stream)
    }
}

/// Passes messages to the listener, and returns their flow-control credit immediately: the listener limits the amount
/// of data itself.
private final class StreamRelay: RPCStreamHandler {
    private let listener: any ClientStreamListener
    init(_ listener: any ClientStreamListener) { self.listener = listener }

    func streamReceived(_ message: [UInt8], on stream: RPCStream) {
        listener.received(message)
        stream.consumed(message.count)
    }
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) { listener.ended(status) }
}

private final class OpenStream: ClientStream {
    private let stream: RPCStream
    init(_ stream: RPCStream) { self.stream = stream }
    func send(_ message: [UInt8]) { stream.send(message) }
    func cancel() { stream.end(RPCStatus(.cancelled, "the client ended the stream")) }
}
