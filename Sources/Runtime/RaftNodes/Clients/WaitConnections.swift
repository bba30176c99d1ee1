internal import RaftProtocol
internal import RaftRouting

/// The connections on which a ``ClusterClient`` waits. A connection has a limited number of calls in flight, so idle waits
/// would keep commands, and further waits, from being sent.
package final class WaitConnections: Sendable {
    /// Below the default of ``TransportLimits/maximumCallsInFlight``.
    static let capacity = 1000

    private let connect: @Sendable () -> CallRouter
    /// Nil after ``close()``.
    private let lanes = Locked<[(client: CallRouter, count: Int)]?>([])

    package init(connect: @escaping @Sendable () -> CallRouter) { self.connect = connect }

    package func ask(_ request: AskRequest, in group: String?, timeout: Duration) async throws(RaftClientError)
        -> AskResponse
    {
        guard let client = take() else { throw RaftClientError(.cancelled, "the client is closed") }
        let result: Result<AskResponse, RaftClientError>
        do { result = .success(try await client.router(of: group).ask(request, timeout: timeout)) } catch {
            result = .failure(error)
        }
        for spare in giveBack(client) { await spare.close() }
        return try result.get()
    }

    package func close() async {
        for lane in lanes.withLock({ $0.take() }) ?? [] { await lane.client.close() }
    }

    func close(group: String) async {
        for lane in lanes.withLock({ $0 }) ?? [] { await lane.client.close(group: group) }
    }

    /// Returns nil after ``close()``.
    package func take() -> CallRouter? {
        lanes.withLock { kept in
            guard var lanes = kept.take() else { return nil }
            defer { kept = lanes }
            let at = lanes.firstIndex { $0.count < Self.capacity } ?? lanes.count
            if at == lanes.count { lanes.append((connect(), 0)) }
            lanes[at].count += 1
            return lanes[at].client
        }
    }

    /// Returns the clients that are no longer needed. Two idle ones stay, because most waits come back at once.
    package func giveBack(_ client: CallRouter) -> [CallRouter] {
        lanes.withLock { kept in
            guard var lanes = kept.take() else { return [] }
            defer { kept = lanes }
            if let at = lanes.firstIndex(where: { $0.client === client }) { lanes[at].count -= 1 }
            return lanes.indices.filter { lanes[$0].count == 0 }.dropFirst(2).reversed().map {
                lanes.remove(at: $0).client
            }
        }
    }
}
