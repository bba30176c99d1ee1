package import Raft
package import RaftApplication

/// A simulated node with a program's state machine or application.
struct SimulatedMember<Machine: StateMachine> {
    typealias Completion = @Sendable (Result<Machine.Output, RaftError>) -> Void

    let node: any RunningNode
    let state: ReplicatedState<Machine>
    let propose: (Machine.Command, _ caller: String?, @escaping Completion) -> Void
    /// The messages between actors that are under way; nil unless it leads.
    var messageCount: () -> Int? = { nil }

    /// The wall clock when a simulation begins: 2030-01-01 UTC.
    static var epoch: LeaderTime { LeaderTime(sinceEpoch: .seconds(1_893_456_000)) }

    init(_ parts: NodeParts, machine: sending Machine) throws(RaftError) {
        let node = try parts.makeNode(machine, parts.configuration)
        self.node = node
        state = node.state
        propose = { node.propose($0, options: ProposalOptions(), completion: $2) }
    }

    init(_ application: ApplicationEngine<Machine>) where Machine: ReplicatedApplication {
        node = application.raft
        state = application.state
        propose = { application.propose($0, for: $1, options: ProposalOptions(), completion: $2) }
        messageCount = { application.agendaStatus?.messageCount }
    }
}

extension NodeParts {
    package func makeNode<Machine: StateMachine>(
        _ machine: sending Machine, _ configuration: Configuration
    ) throws(RaftError) -> RaftNode<Machine> {
        try RaftNode(
            configuration: configuration, machine: machine, store: store, transport: transport, loops: loops,
            bootstrap: members, snapshots: snapshots, peers: peers, seed: seed, logger: logger)
    }

    package func makeNode<Machine: ReplicatedApplication>(
        application: sending Machine, watch: (any CommandClock) -> any CommandClock = { $0 },
        wallClock: @escaping @Sendable () -> LeaderTime
    ) throws(RaftError) -> ApplicationEngine<Machine> {
        // The closure is called once, and nothing else refers to the application.
        nonisolated(unsafe) let machine = HostedApplication(application)
        return try ApplicationEngine(configuration, on: loops.loop, leaderTime: wallClock, logger: logger, watch: watch)
        {
            configuration throws(RaftError) in
            // Swift 6.2 forgets the modifier of a captured value.
            nonisolated(unsafe) let machine = machine
            return try makeNode(machine, configuration)
        }
    }
}
