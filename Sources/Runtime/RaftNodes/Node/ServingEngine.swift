package import RaftProcess

/// What a process needs of a node's engine, beyond its calls.
package protocol ServingEngine<Served>: NodeEngine {
    /// Metrics, by their names without `raft_`.
    var gauges: [String: Double] { get }
    /// What waits for an operator.
    var problem: String? { get }
    /// Nil unless it has actors.
    var batchReceiver: (any BatchReceiver)? { get }
    /// Nil unless it has actors.
    var actorNode: (any ActorNode)? { get }
    /// Nil unless it runs an application with events.
    var eventFeed: EventFeed? { get }
    /// As of the last ``measureState()``; nil unless it runs an application.
    var stateSize: StateSize? { get }

    /// Measures what only the metrics need.
    func measureState()

    /// The name that a `ReleaseOutline` has for a message to an actor; nil for other bytes.
    func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String?

    /// - Parameter sessions: one for each command.
    func findDemands(
        of commands: [Served.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void)

    /// - Parameter scope: what the audit log says before an action.
    func adminServices(_ shared: SharedServices, scope: String) -> MachineServices

    /// The effects that a leader with this state would run.
    static func unfinishedEffects(of machine: Replicated) -> [(effect: Any, id: EffectID)]
}

extension ServingEngine {
    var codingMode: CodingMode { raft.gate.codingMode }
    var codingModeForSenders: CodingMode { raft.gate.codingModeForSenders }
}

extension StateMachine {
    /// Both engines conform, and a program cannot choose a third.
    package static var servingEngine: any ServingEngine<Self>.Type { engineType as! any ServingEngine<Self>.Type }
}

extension PlainEngine: ServingEngine {
    package var gauges: [String: Double] { raft.sessionCounts.keyGauges }
    package var problem: String? { nil }
    package var batchReceiver: (any BatchReceiver)? { nil }
    package var actorNode: (any ActorNode)? { nil }
    package var eventFeed: EventFeed? { nil }
    package var stateSize: StateSize? { nil }

    package func measureState() {}
    package func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String? { nil }

    package func findDemands(
        of commands: [Machine.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void
    ) { completion(.success(commands.map { _ in .change })) }

    package func adminServices(_ shared: SharedServices, scope: String) -> MachineServices {
        var services = MachineServices()
        services.gauges = { self.gauges }
        return services
    }

    package static func unfinishedEffects(of machine: Machine) -> [(effect: Any, id: EffectID)] { [] }
}
