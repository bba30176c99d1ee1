/// A node as its clients and its process see it: a `RaftNode` for a state machine, or an `ApplicationNode`.
package protocol ServingNode<Served>: AnyObject, Sendable {
    /// The program's type, whose commands clients send.
    associatedtype Served: StateMachine
    /// The state machine that the log drives.
    associatedtype Replicated: StateMachine

    /// - Parameter makeNode: called once, with the completed configuration.
    static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<Replicated>
    ) throws(RaftError) -> Self

    /// What the releases of the program must agree on.
    ///
    /// - Parameter initial: the state before the first command; nil if each group has its own.
    static func outline(initial: Replicated?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline

    var raft: RaftNode<Replicated> { get }
    var state: ReplicatedState<Served> { get }
    /// Metrics, by their names without `raft_`.
    var gauges: [String: Double] { get }
    /// What waits for an operator.
    var problem: String? { get }
    /// Nil unless it holds actors.
    var batchReceiver: (any BatchReceiver)? { get }
    /// Nil unless it holds actors.
    var actorNode: (any ActorNode)? { get }
    /// As of the last ``measureState()``; nil unless it runs an application.
    var stateSize: StateSize? { get }

    func measureState()

    /// - Parameter sessions: one for each command.
    func findDemands(
        of commands: [Served.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void)

    /// - Parameter encode: for outputs that are not stored.
    func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Served.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void)

    /// Why the work that waits leaves no room for a command; nil if it does.
    func admissionRefusal(of command: Served.Command) -> RaftError?

    /// - Parameter scope: what the audit log says before an action.
    func adminServices(_ shared: SharedServices, scope: String) -> MachineServices
}

extension RaftNode: ServingNode {
    package static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<Machine>
    ) throws(RaftError) -> RaftNode { try makeNode(configuration) }

    package static func outline(initial: Machine?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline
    {
        ReleaseOutline(machine: Machine.self, initial: initial, version: version, build: build, start: start)
    }

    package var raft: RaftNode<Machine> { self }
    package var gauges: [String: Double] { [:] }
    package var problem: String? { nil }
    package var batchReceiver: (any BatchReceiver)? { nil }
    package var actorNode: (any ActorNode)? { nil }
    package var stateSize: StateSize? { nil }

    package func measureState() {}

    package func findDemands(
        of commands: [Machine.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void
    ) { completion(.success(commands.map { _ in .change })) }

    package func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) { propose(commands, options: options, encode: { .success(encode($0)) }, completion: completion) }

    package func adminServices(_ shared: SharedServices, scope: String) -> MachineServices { MachineServices() }
    package func admissionRefusal(of command: Machine.Command) -> RaftError? { nil }
}

extension ApplicationNode: ServingNode {
    package static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) -> ApplicationNode {
        try ApplicationNode(
            configuration, on: loop, wallClock: { LeaderTime(sinceEpoch: system.wallClock()) },
            logger: logger, makeNode: makeNode)
    }

    package static func outline(
        initial: HostedApplication<Machine>?, version: UInt32, build: String, start: ReleaseOutline.Start
    ) -> ReleaseOutline {
        ReleaseOutline(
            application: Machine.self, initial: initial?.application, version: version, build: build, start: start)
    }

    package var problem: String? { agendaStatus?.problems.first }

    package func adminServices(_ shared: SharedServices, scope: String) -> MachineServices {
        let agenda = AgendaService(
            node: self, audit: shared.audit, loop: shared.thread(named: "raft-agenda"), scope: scope)
        var services = MachineServices()
        services.admin = agenda.table
        services.application = { agenda.status }
        services.gauges = { self.gauges }
        return services
    }
}
