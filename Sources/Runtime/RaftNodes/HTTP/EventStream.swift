internal import RaftTransport

/// Tells the task that sends server-sent events what has become of them.
///
/// Each stream runs its own query and encodes its own answer, so many streams of a large answer delay other calls. A
/// stream is not traced. Its response has the header `X-Accel-Buffering: no`, so that nginx passes each event on at
/// once. As a proxy with its own client certificate, nginx also needs `proxy_ssl_protocols TLSv1.3`.
final class EventStream: HTTPStreamObserver {
    static let mediaType = "text/event-stream"
    /// After this time without an event a comment is sent, because load balancers close silent connections.
    static let longestSilence = Duration.seconds(15)

    private let departures = AsyncStream.makeStream(of: Void.self)
    private let end = AsyncStream.makeStream(of: Void.self)

    func messageLeft() { departures.continuation.yield() }
    func ended() { end.continuation.finish() }

    /// Waits until the socket has taken one more event, or the task is cancelled.
    func untilSent() async { for await _ in departures.stream { return } }

    /// Waits until the response or its connection has ended, or the task is cancelled.
    func untilEnded() async { for await _ in end.stream {} }
}
