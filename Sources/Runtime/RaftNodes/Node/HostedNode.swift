/// What a host needs of a replica, beyond serving its clients.
package protocol HostedNode: ServingNode {
    /// Metrics, by their names without `raft_`.
    var gauges: [String: Double] { get }
    /// What waits for an operator.
    var problem: String? { get }
    /// Nil unless it holds actors.
    var batchReceiver: (any BatchReceiver)? { get }
    /// Nil unless it holds actors.
    var actorNode: (any ActorNode)? { get }
    /// As of the last `measureState()`; nil unless it runs an application.
    var stateSize: StateSize? { get }

    /// - Parameter sessions: one for each command.
    func findDemands(
        of commands: [Served.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void)
}

extension RaftNode: HostedNode {
    package var gauges: [String: Double] { [:] }
    package var problem: String? { nil }
    package var batchReceiver: (any BatchReceiver)? { nil }
    package var actorNode: (any ActorNode)? { nil }
    package var stateSize: StateSize? { nil }

    package func findDemands(
        of commands: [Machine.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void
    ) { completion(.success(commands.map { _ in .change })) }
}
