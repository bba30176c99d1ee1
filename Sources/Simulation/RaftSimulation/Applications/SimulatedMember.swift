package import Raft
internal import RaftApplication

/// A simulated node with a program's state machine.
struct SimulatedMember<Machine: StateMachine> {
    typealias Written = (output: Machine.Output, id: LogID?)
    typealias Write = (
        Machine.Command, _ key: String?, _ caller: String?, _ timeout: Duration, _ wantsID: Bool,
        _ completion: @escaping @Sendable (Result<Written, RaftError>) -> Void
    ) -> Void
    typealias Read = (
        ReadConsistency, _ timeout: Duration, _ body: @escaping @Sendable (borrowing Machine) -> Void,
        _ failure: @escaping @Sendable (RaftError) -> Void
    ) -> Void

    let node: any RunningNode
    /// The node that the program would get. Nil on a member of an earlier release, which has other types.
    let programNode: RaftNode<Machine>?
    /// The loop of the node.
    let loop: any Loop
    let state: ReplicatedState<Machine>
    /// Makes one attempt with `propose`, unless ``canWrite``.
    let write: Write
    let query: Read
    /// Call it after a crash.
    let failOpenCalls: () -> Void
    /// The messages between actors that are under way; nil unless it leads.
    let messageCount: () -> Int?

    /// The wall clock when a simulation begins: 2030-01-01 UTC.
    static var epoch: LeaderTime { LeaderTime(sinceEpoch: .seconds(1_893_456_000)) }

    /// Whether a node's `write` takes the outputs of this machine.
    static var canWrite: Bool { OutputCodec<Machine.Output>.found != nil }
}

extension SimulatedMember {
    init(_ parts: NodeParts, machine: sending Machine, in world: TestSurroundings) throws(RaftError) {
        self.init(try Machine.engineType.make(parts, machine, wallClock: world.now), parts, in: world)
    }

    private init(_ engine: some NodeEngine<Machine>, _ parts: NodeParts, in world: TestSurroundings) {
        let program = engine.makeProgramNode()
        let application = engine as? any SimulatedApplicationEngine
        application?.connect(parts, to: world)
        node = engine.raft
        programNode = program
        loop = parts.loops.loop
        state = engine.state
        write = { [canWrite = Self.canWrite] command, key, caller, timeout, wantsID, completion in
            if canWrite || wantsID || key != nil {
                var header: KeyHeader?
                do throws(RaftError) {
                    if let key { header = try KeyHeader(key, of: caller, for: command) }
                } catch {
                    return completion(.failure(error))
                }
                return engine.write(
                    command, for: caller, key: header, timeout: timeout, wantsID: wantsID, completion: completion)
            }
            engine.propose(command, for: caller, options: ProposalOptions(timeout: timeout)) { result in
                completion(result.map { (output: $0, id: nil) })
            }
        }
        query = { consistency, timeout, body, failure in
            program.query(consistency, timeout: timeout, body) { result in
                if let error = result.failure { failure(error) }
            }
        }
        failOpenCalls = { engine.raft.failAbandonedCalls() }
        messageCount = { application?.messageCount }
    }
}

extension NodeEngine {
    fileprivate static func make(
        _ parts: NodeParts, _ machine: sending Served, wallClock: @escaping @Sendable () -> LeaderTime
    ) throws(RaftError) -> Self {
        // The closure is called once, and nothing else refers to the machine.
        nonisolated(unsafe) let machine = replicating(machine)
        let sinceEpoch: @Sendable () -> Duration = { wallClock().sinceEpoch }
        return try Self(parts.configuration, on: parts.loops.loop, wallClock: sinceEpoch, logger: parts.logger) {
            configuration throws(RaftError) in
            // Swift 6.2 forgets the modifier of a captured value.
            nonisolated(unsafe) let machine = machine
            return try parts.makeNode(machine, configuration)
        }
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
}
