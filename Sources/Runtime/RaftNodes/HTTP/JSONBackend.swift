internal import RaftRouting
internal import RaftTransport

/// How a ``JSONServer`` reaches the replicas, and where it runs the program's code.
package protocol JSONBackend: Sendable {
    /// Nil on a host, and for a program without events.
    var eventFeed: EventFeed? { get }

    func makeLoop(forLargeBodies: Bool) -> any Loop
    /// - Parameter group: nil on a single node.
    func traps(of group: String?) -> ReplicaTraps?
    /// Returns a router whose calls have the caller's identity.
    func makeRouter(for caller: Principal) -> CallRouter
    /// Runs `body` with what makes such routers for a stream. Returns false instead after ``close()``.
    func withConnectionsForWaits(
        of caller: Principal, _ body: (_ connect: @escaping @Sendable () -> CallRouter) async -> Void
    ) async -> Bool
    func close() async
}
