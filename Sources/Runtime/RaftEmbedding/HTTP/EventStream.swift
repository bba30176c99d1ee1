/// Tells the task that sends server-sent events what has become of them.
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
