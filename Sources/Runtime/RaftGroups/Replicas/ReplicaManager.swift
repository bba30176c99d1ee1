internal import DequeModule
internal import Logging
internal import Raft
internal import RaftStorage

/// The actor that owns the replicas and tombstones of a host. It begins, starts, stops and ends replicas; other parts
/// decide when.
///
/// A name has at most one *change* at a time: its replica begins, ends or is recovered. A change waits for the disk, and
/// requests about the name are postponed until it is finished. Check ``isChanging(_:)`` before asking for one.
actor ReplicaManager<Machine: StateMachine>: HostActor {
    /// Called on the loop at the end of a change, with the reason if it has failed.
    typealias Changed = @Sendable (RaftError?) -> Void

    enum Message: Sendable {
        /// Finds the replicas in the log.
        case load(HostHooks<Machine>, events: @Sendable (ReplicaEvent<Machine>) -> Void)
        case startAll(done: @Sendable () -> Void)
        case stopAll(done: @Sendable () -> Void)
        /// Stops all replicas for good, because the directory is an old copy.
        case fenceAll
        case abandonAll
        case releaseAll

        case begin(Replica<Machine>, done: Changed)
        case restart(String)
        case end(String, ReplicaEnd, done: Changed? = nil)
        case recover(Replica<Machine>, RecoveryPlan.Condition, done: Changed)
        /// Runs a request after the current change of a name.
        case postpone(String, request: @Sendable () -> Void)

        /// Records the move of a group to this host, or its end.
        case setMove(String, Move?)
        /// Records the generation of a replica that has joined, once its node knows that.
        case noteGeneration(Replica<Machine>)
        case makeRoom([(replica: Incarnation, byteCount: Int)])

        // These come from links; see ``HostConnectionsOwner``.
        case met(Hello, ReplicaTransport)
        case heardDeleted(ReplicaTransport)
        case heardSuperseded(ReplicaTransport)
    }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    let factory: ReplicaFactory<Machine>
    let published: PublishedState<Machine>
    let deletedNames: DeletedNames
    var replicas: [String: Replica<Machine>] = [:]
    var tombstones: [String: Tombstone] = [:]
    /// The replicas from the log that wait for their turn to start.
    var unstarted: Deque<Replica<Machine>> = []
    private(set) var hooks = HostHooks<Machine>()
    private(set) var emit: @Sendable (ReplicaEvent<Machine>) -> Void = { _ in }
    /// The names that have a change, and the requests that wait for it.
    private var changes: [String: [@Sendable () -> Void]] = [:]

    init(
        _ context: HostContext, factory: ReplicaFactory<Machine>, published: PublishedState<Machine>,
        deletedNames: DeletedNames
    ) {
        self.context = context
        self.factory = factory
        self.published = published
        self.deletedNames = deletedNames
        unownedExecutor = context.executor.asUnownedSerialExecutor()
    }

    func receive(_ message: Message) {
        switch message {
        case .load(let hooks, let events):
            self.hooks = hooks
            emit = events
            load()
        case .startAll(let done): startAll(done)
        case .stopAll(let done): stopAll(done)
        case .fenceAll: fenceAll()
        case .abandonAll: abandonAll()
        case .releaseAll: releaseAll()
        case .begin(let replica, let done): begin(replica, done)
        case .restart(let name): restartSoon(name)
        case .end(let name, let manner, let done): end(name, manner, done)
        case .recover(let replica, let condition, let done): recover(replica, condition, done)
        case .postpone(let name, let request): changes[name]?.append(request)
        case .setMove(let name, let move):
            memory[move: name] = move
            replicas[name]?.move = move
        case .noteGeneration(let replica):
            guard let generation = replica.node?.clusterGenerationID else { return }
            memory[generationOf: replica.incarnation] = generation
            replica.isGenerationNoted = true
        case .makeRoom(let sizes): makeRoom(sizes)
        case .met(let hello, let transport): met(hello, on: transport)
        case .heardDeleted(let transport): heardDeleted(transport)
        case .heardSuperseded(let transport): heardSuperseded(transport)
        }
    }

    // MARK: For other parts

    nonisolated subscript(name: String) -> Replica<Machine>? { onLoop { $0.replicas[name] } }
    nonisolated var all: [String: Replica<Machine>].Values { onLoop { $0.replicas.values } }
    nonisolated var hasTombstones: Bool { onLoop { !$0.tombstones.isEmpty } }
    nonisolated var hasChanges: Bool { onLoop { !$0.changes.isEmpty } }

    nonisolated func tombstone(of name: String) -> Tombstone? { onLoop { $0.tombstones[name] } }
    nonisolated func isChanging(_ name: String) -> Bool { onLoop { $0.changes[name] != nil } }
    /// Whether this host has neither a replica nor a tombstone of a group.
    nonisolated func isUnknown(_ name: String) -> Bool { self[name] == nil && tombstone(of: name) == nil }

    /// Why a replica could not start, or has stopped.
    nonisolated func stopReason(of name: String) -> RaftError? {
        published.failures.withLock { $0[name] } ?? self[name]?.node?.status.stopReason
    }

    /// Every group that this host has heard of, with duplicates.
    nonisolated var knownNames: [String] {
        let own: [String] = onLoop { Array($0.replicas.keys) + $0.tombstones.keys }
        let claimed = memory.claimedNames.filter { memory[claim: $0].founding != nil }
        return own + memory.savedNames + memory.deletedNames + claimed
    }

    // MARK: Changes

    func beginChange(of name: String) { changes[name] = [] }

    func finishChange(of name: String, failure: RaftError? = nil, _ done: Changed?) {
        let waiting = changes.removeValue(forKey: name) ?? []
        done?(failure)
        // They run in later passes, because after a failure of the disk each would begin the same change again.
        for request in waiting { loop.post(Block(request)) }
    }

    // MARK: Housekeeping

    private func releaseAll() {
        replicas = [:]
        unstarted = []
        changes = [:]
        for name in published.groups.withLock({ Array($0.keys) }) { withdraw(name) }
    }

    /// Asks for snapshots, unless one would be larger than the log that it frees.
    private func makeRoom(_ sizes: [(replica: Incarnation, byteCount: Int)]) {
        let nodes = Dictionary(replicas.values.map { ($0.incarnation, $0.node) }) { first, _ in first }
        for (replica, byteCount) in sizes {
            guard case let node?? = nodes[replica], node.withStatus({ $0.snapshot?.byteCount ?? 0 }) < byteCount else {
                continue
            }
            node.triggerSnapshot { _ in }
        }
    }
}
