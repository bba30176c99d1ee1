import RaftTransport

/// Waits for the end of a stream.
final class StreamEnd: RPCStreamHandler {
    let statuses: AsyncStream<RPCStatus?>
    private let feed: AsyncStream<RPCStatus?>.Continuation
    init() { (statuses, feed) = AsyncStream.makeStream(of: RPCStatus?.self) }
    func streamReceived(_ message: [UInt8], on stream: RPCStream) { stream.consumed(message.count) }
    func streamFinished(_ stream: RPCStream) {}
    func streamEnded(_ status: RPCStatus?, on stream: RPCStream) {
        feed.yield(status)
        feed.finish()
    }

    /// The status with which the stream ended, or nil for success.
    var status: RPCStatus? {
        get async {
            for await status in statuses { return status }
            return nil
        }
    }
}
