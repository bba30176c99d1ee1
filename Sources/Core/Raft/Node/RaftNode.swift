public import Logging

/// One member of a Raft cluster, together with its replicated state machine.
///
/// `write` replicates a command and returns its output, and `query` reads the state machine. Both work at any member.
/// ``stop()`` hands leadership over, then closes everything. Dropping the last reference stops the node immediately,
/// without a handover.
///
/// Safe to use from any thread or task.
public final class RaftNode<Machine: StateMachine>: Sendable {
    /// Nil unless the machine runs inside another one, as an application does. This node then shares all its parts with
    /// the node of that other machine, and the engine translates the calls whose types differ.
    package let engine: (any NodeEngine<Machine>)?
    package let settings: Configuration
    let supervisor: Supervisor
    let handle: NodeHandle
    let mailbox: MessageQueue<Message>
    let applier: any ApplierProtocol
    package let gate: ServingGate
    package let traps: ReplicaTraps?
    package var commitWaiters: CommitWaiters { applier.commitWaiters }
    private let bootstrap: ClusterConfiguration?
    package let loop: any Loop
    let deadlines: Deadlines
    let batchDelay: BatchDelay
    let logger: Logger
    /// Stored because each write would otherwise look up the generic type's metadata.
    let pendingCallType = PendingOutput<Machine.Output>.self
    let batchCallType = BatchCall<Machine.Output>.self
    let runOutputsType = RunOutputs<Machine.Output>.self
    let openBatch = Locked(OpenBatch())
    private let ownBatchLimits: BatchLimits
    private let forwardedBatchLimits: BatchLimits
    /// Nil if the outputs cannot be encoded.
    let outputCodec = OutputCodec<Machine.Output>.found
    let writes: Locked<WriteSchedule>
    let reads: ReadRouter
    let openCalls: OpenCalls
    let hasTracer: Bool
    let writeCounter: CallCounter?
    let readCounter: CallCounter?
    /// Made for the first wait.
    package let stateWaiters = Locked<StateWaiters<Machine>?>(nil)
    /// Nil unless a service runs the node.
    package let serviceShutdown: Locked<ServiceShutdown?>
    /// Nil unless a process measures its memory.
    package let keyRoom: Locked<(any KeyRoom)?>

    /// Creates a node. It does nothing until ``start()`` is called.
    ///
    /// - Parameters:
    ///   - configuration: Timing and limits; see ``Configuration/validate()``.
    ///   - machine: The replicated state. Only the node may use it from here on.
    ///   - store: Stores the log.
    ///   - transport: Connects to the other members. Each node needs a transport of its own.
    ///   - loops: The threads that the node runs on. Several nodes of one process may share them.
    ///   - bootstrap: The initial configuration of a new cluster; pass the same one on every initial member. When the
    ///     node starts again, pass the same configuration or nil. Pass nil on a node that joins an existing cluster.
    ///   - snapshots: Stores snapshots. It must be as durable as the log. With nil, or with a state machine that
    ///     makes no snapshots, the log grows without limit.
    ///   - peers: Remembers which incarnation of each other member this node has met. It must be as durable as the log.
    ///   - seed: Seeds the node's random numbers. It must differ between nodes.
    ///   - refusesForwarded: Called on the leader for each write that another member forwards, with that member and the
    ///     original caller. Returns the reason to refuse the write, or nil to accept it. An empty reason is not logged.
    ///     Called on any thread. The
    ///     default accepts every write, which suits a cluster where only the program itself calls its nodes.
    ///   - logger: Receives the node's log messages.
    /// - Throws: ``RaftError/Code/invalidConfiguration``.
    public convenience init(
        configuration: Configuration, machine: sending Machine, store: any LogStore, transport: any Transport,
        loops: NodeLoops, bootstrap: ClusterConfiguration? = nil, snapshots: (any SnapshotStore)?,
        peers: any PeerMemory, seed: UInt64 = .random(in: .min ... .max),
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String? = { _, _ in nil },
        logger: Logger = Logger(label: "raft")
    ) throws(RaftError) {
        let given = GivenParts(
            store: store, transport: transport, loops: loops, bootstrap: bootstrap, snapshots: snapshots, peers: peers,
            seed: seed, refusesForwarded: refusesForwarded, logger: logger)
        if let choice = Machine.engineChoice {
            self.init(over: try choice.type.make(configuration, machine, given))
        } else {
            var configuration = configuration
            configuration.environment.useSystemClockForKeys()
            try self.init(configuration, machine, given)
        }
    }

    init(_ configuration: Configuration, _ machine: sending Machine, _ given: GivenParts) throws(RaftError) {
        let loops = given.loops
        let bootstrap = given.bootstrap
        let logger = given.logger
        var configuration = configuration
        if Machine.self is WitnessMachine.Type { configuration.environment.isWitness = true }
        configuration.environment.replayCheck?.noteProgram(Machine.self, version: configuration.applicationVersion)
        configuration.environment.appliedMembers = AppliedMembers(of: Machine.self)
        try configuration.environment.appliedMembers?.validate(applicationVersion: configuration.applicationVersion)
        try configuration.validate()
        if given.store is any DurableLogStore, given.snapshots is MemorySnapshotStore {
            throw RaftError(
                .invalidConfiguration,
                "a log on disk needs its snapshots on disk, or a restart loses the entries that they have replaced; pass a SnapshotDirectory, or nil"
            )
        }
        configuration = configuration.bounded
        if let window = bootstrap?.leaseWindow, let reason = configuration.unfitness(ofLeaseWindow: window) {
            throw RaftError(.invalidConfiguration, reason)
        }
        try loops.join()
        engine = nil
        settings = configuration
        openCalls = OpenCalls()
        serviceShutdown = Locked(nil)
        keyRoom = Locked(nil)
        ownBatchLimits = BatchLimits(configuration)
        forwardedBatchLimits = BatchLimits(configuration, isForwarded: true)
        hasTracer = configuration.tracer != nil
        writeCounter = configuration.environment.callCounters?.writes
        readCounter = configuration.environment.callCounters?.reads
        loop = loops.loop
        deadlines = Deadlines(loop: loops.loop)
        batchDelay = BatchDelay(loop: loops.loop)
        self.bootstrap = bootstrap
        mailbox = MessageQueue<Message>(loop: loops.loop, maximumCount: configuration.maximumWaitingCalls)
        let reader = LogReader(store: given.store, loop: loops.reads)
        let applier = Applier<Machine>(
            machine: machine, loop: Machine.execution == .inline ? loops.loop : loops.apply, node: mailbox,
            reader: reader, maximumBytes: configuration.maximumApplyBytes,
            builder: given.snapshots.map {
                SnapshotBuilder(
                    store: $0, builds: loops.builds, reads: loops.reads, hasOwnFiles: Machine.sessions == .kept)
            },
            settings: configuration, logger: logger)
        self.applier = applier
        gate = applier.gate
        traps = applier.traps
        gate.begin(bootstrap == nil ? configuration.environment.past : .founding)
        var nodeLogger = logger
        nodeLogger[metadataKey: "node"] = "\(configuration.id)"
        self.logger = nodeLogger
        let stores = NodeStores(log: given.store, snapshots: given.snapshots)
        let parts = NodeParts(
            settings: configuration, loops: loops, stores: stores, transport: given.transport, mailbox: mailbox,
            applier: applier, reader: reader, peers: given.peers, seed: given.seed, deadlines: deadlines,
            refusesForwarded: given.refusesForwarded, logger: nodeLogger)
        supervisor = Supervisor(settings: configuration, loops: loops, stores: stores, parts: parts, logger: nodeLogger)
        handle = supervisor.handle
        writes = Locked(WriteSchedule(queue: WriteQueue(configuration, seed: ~given.seed)))
        reads = ReadRouter(configuration, handle: handle, applier: applier, loop: loops.loop)
        failWritesAtEnd()
        onEnd { [reads] in reads.end() }
    }

    /// Creates the program's node for a machine that runs inside another one.
    package init(over engine: some NodeEngine<Machine>) {
        let inner = engine.raft
        self.engine = engine
        settings = inner.settings
        supervisor = inner.supervisor
        handle = inner.handle
        mailbox = inner.mailbox
        applier = inner.applier
        gate = inner.gate
        traps = inner.traps
        bootstrap = inner.bootstrap
        loop = inner.loop
        deadlines = inner.deadlines
        batchDelay = inner.batchDelay
        logger = inner.logger
        ownBatchLimits = inner.ownBatchLimits
        forwardedBatchLimits = inner.forwardedBatchLimits
        writes = inner.writes
        reads = inner.reads
        openCalls = inner.openCalls
        hasTracer = inner.hasTracer
        writeCounter = inner.writeCounter
        readCounter = inner.readCounter
        serviceShutdown = inner.serviceShutdown
        keyRoom = inner.keyRoom
    }

    deinit {
        // With an engine, the node underneath stops when it loses its own last reference.
        if engine == nil { mailbox.post(.admin(.stop(nil))) }
    }

    /// Runs tasks on the node's own loop. Use it for tasks that call this node very often: no other thread has to wake
    /// up to deliver an answer. These tasks must never block or compute for long.
    public var taskExecutor: LoopTaskExecutor { LoopTaskExecutor(loop) }

    /// Opens the log, listens for peers, and joins the cluster. Returns when the node is running; a leader may not have
    /// been elected yet.
    ///
    /// - Throws: The reason why the node could not start. ``NodeStatus/stopReason`` keeps it.
    public func start() async throws(RaftError) {
        try await waiting { done in self.start(completion: done) }
    }

    /// Like ``start()``, with a completion handler. `completion` is called once, on one of the node's loops.
    package func start(completion: @escaping @Sendable (Result<Void, RaftError>) -> Void) {
        supervisor.start(initialConfiguration: bootstrap, completion)
    }

    func offer(_ message: consuming Message, _ call: PendingCall) {
        let offer = mailbox.offer(message)
        if offer != .accepted { call.fail(error(for: offer)) }
    }

    func batchLimits(for options: ProposalOptions) -> BatchLimits {
        options.isForwarded ? forwardedBatchLimits : ownBatchLimits
    }

    /// Not inlined, because it copies the settings.
    @inline(never)
    func error(for refusal: MessageQueue<Message>.Offer) -> RaftError { refusal.error(settings) }

    /// The current status of the node. It remains available after the node has stopped, with the reason.
    public var status: NodeStatus {
        var status = handle.status
        status.sessions = applier.sessionCounts
        return status
    }

    /// Why the node serves no clients at the moment; nil once it has caught up. See
    /// ``Configuration/refusesReadsUntilCaughtUp``.
    package var unavailableReason: String? { settings.environment.isWitness ? nil : gate.reason }

    /// Ends the node as if its process had been killed: nothing is closed, and callers get no answer. Call it only
    /// after the node's loops have ended.
    package func abandon() {
        _ = mailbox.close()
        applier.abandon()
    }

    /// Reads the status without copying it. Its session counts are not up to date. `body` must not call this node.
    @inline(__always)
    package func withStatus<Result>(_ body: (NodeStatus) -> Result) -> Result { handle.withStatus(body) }

    /// Reads the status without copying it, if it has changed since `version`. Returns false and does not call `body`
    /// if it has not. Simulations call this after every event. `body` must not call this node.
    package func withStatus(after version: inout UInt64, _ body: (NodeStatus) -> Void) -> Bool {
        handle.withStatus(after: &version, body)
    }

    /// Creates a new cluster with this configuration, in which this node must be a voter. It is safe to make the same
    /// call on every initial member.
    ///
    /// - Throws: ``RaftError/Code/alreadyInitialized``, ``RaftError/Code/invalidConfiguration``,
    ///   ``RaftError/Code/stopped``. After ``RaftError/Code/deadlineExceeded`` or ``RaftError/Code/cancelled``, the call
    ///   may still take effect.
    public func initialize(_ configuration: ClusterConfiguration, timeout: Duration? = nil) async throws(RaftError) {
        try await administer(timeout, { PendingCompletion($0) }, { .admin(.initialize(configuration, $0)) })
    }

    /// Builds a snapshot of everything this node has applied, and returns once it is durable. Returns immediately if
    /// that snapshot exists already. Works in every role. Reads and writes continue meanwhile.
    ///
    /// - Throws: ``RaftError/Code/snapshotFailed``, ``RaftError/Code/stopped``. After ``RaftError/Code/deadlineExceeded``
    ///   or ``RaftError/Code/cancelled``, the node goes on with the snapshot.
    @discardableResult
    public func triggerSnapshot(timeout: Duration? = nil) async throws(RaftError) -> SnapshotManifest {
        try await administer(timeout, { PendingSnapshot($0) }, { .admin(.triggerSnapshot($0)) })
    }

    /// Like ``triggerSnapshot(timeout:)``, with a completion handler.
    package func triggerSnapshot(completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void) {
        let call = PendingSnapshot(completion)
        offer(.admin(.triggerSnapshot(call)), call)
    }

    /// Sends a snapshot of everything the leader has applied to `peer`, or to every other member. Returns once each of
    /// them has the snapshot or reports that it is already past it. Call it on the leader.
    ///
    /// - Throws: ``RaftError/Code/notLeader``, also if leadership is lost meanwhile; ``RaftError/Code/snapshotFailed``,
    ///   ``RaftError/Code/stopped``, ``RaftError/Code/cancelled``, ``RaftError/Code/deadlineExceeded``.
    @discardableResult
    package func pushSnapshot(
        to peer: NodeID? = nil, timeout: Duration? = nil
    ) async throws(RaftError) -> SnapshotManifest {
        try await administer(timeout, { PendingSnapshot($0) }, { .admin(.pushSnapshot(to: peer, $0)) })
    }

    /// Like ``pushSnapshot(to:timeout:)``, with a completion handler.
    package func pushSnapshot(
        to peer: NodeID? = nil, completion: @escaping @Sendable (Result<SnapshotManifest, RaftError>) -> Void
    ) {
        let call = PendingSnapshot(completion)
        offer(.admin(.pushSnapshot(to: peer, call)), call)
    }

    private func administer<Value: Sendable, Call: PendingCall>(
        _ timeout: Duration?, _ make: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Call,
        _ message: (Call) -> Message
    ) async throws(RaftError) -> Value {
        let slot = PendingCallSlot(outcomeIfCancelled: .unknown)
        return try await waiting(slot) { (done: @escaping @Sendable (Result<Value, RaftError>) -> Void) in
            let call = make(done)
            offer(message(call), call)
            deadlines.add(call, within: timeout, "the call was not finished", outcome: .unknown)
            slot.set(call)
        }
    }

    /// Stops the node. Open calls of `write` and `query` may first finish, and a leader hands leadership over, each within
    /// an election timeout. Then every waiting caller gets an answer, and the state machine and the log are closed. Returns
    /// when all of this is done. Calling it again is harmless.
    public func stop() async {
        try? await waiting { (done: @escaping @Sendable (Result<Void, RaftError>) -> Void) in
            self.stop(completion: done)
        }
    }

    /// Like ``stop()``, with a completion handler.
    package func stop(completion: @escaping @Sendable (Result<Void, RaftError>) -> Void) {
        let call = PendingCompletion(completion)
        openCalls.close(within: handle.timing(settings).electionTimeout.upperBound, on: loop) { [self] in
            afterLastSnapshot { [mailbox, supervisor] in
                if !mailbox.post(.admin(.stop(call))) { supervisor.lifecycle.endWaiters.add(call) }
            }
        }
    }

    /// The current leader, the members' leadership preferences, and leadership transfer.
    public var leadership: Leadership { Leadership(node: self) }

    /// Leadership of the cluster (dissertation §3.10). Only the leader can transfer it.
    public struct Leadership: Sendable {
        let node: RaftNode

        /// The leader, as far as this node knows.
        public var current: LeaderHint? { node.status.leader }

        /// Counts writes that a client has sent from near a member; see ``Configuration/followsWritesAfter``.
        package func noteWrites(_ count: UInt32, near member: NodeID) {
            _ = node.mailbox.offer(.local(.wrote(count, near: member)))
        }

        /// The leadership preference of a member, in the configuration that this node uses.
        public func preference(of id: NodeID) -> LeadershipPreference {
            node.status.configuration?.preference(of: id) ?? .ordinary
        }

        /// Transfers leadership to `target`, or to the most up-to-date other voter if `target` is nil. Returns once
        /// this node has stepped down: the target has started an election, and a later term has begun.
        ///
        /// The transfer takes at most the minimum election timeout (``Configuration/electionTimeout``). Meanwhile
        /// `propose` is refused, and other calls wait. If the time runs out, this node continues to lead and throws. The target
        /// may still start an election later if the request reaches it late. Before it begins, the transfer waits at most
        /// as long for a target whose state machine is behind; writes and reads continue during that wait.
        ///
        /// - Throws:
        ///   - ``RaftError/Code/alreadyLeader``, ``RaftError/Code/unknownNode``, ``RaftError/Code/notAVoter``,
        ///     ``RaftError/Code/mayNotLead``, ``RaftError/Code/targetSilent``, ``RaftError/Code/targetLags``,
        ///     ``RaftError/Code/noSuccessor``, ``RaftError/Code/transferInProgress``,
        ///     ``RaftError/Code/changeInProgress``, ``RaftError/Code/transferTimedOut``: this node continues to lead.
        ///   - ``RaftError/Code/notLeader``, ``RaftError/Code/overloaded``, ``RaftError/Code/stopped``: nothing
        ///     happened.
        ///   - ``RaftError/Code/transferFailed``: this node lost leadership for another reason during the transfer.
        public func transfer(to target: NodeID? = nil) async throws(RaftError) {
            try await waiting { done in transfer(to: target, completion: done) }
        }

        /// Like ``transfer(to:)``, with a completion handler. `completion` is called once, on any thread.
        package func transfer(
            to target: NodeID? = nil, completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
        ) {
            let call = PendingCompletion(completion)
            node.offer(.admin(.transfer(to: target, call)), call)
        }

        /// Sets whether a member is preferred as leader, may lead, or should never lead. Returns once the setting is
        /// committed. Leadership may move later; see ``LeadershipPreference``.
        ///
        /// - Throws: ``RaftError/Code/invalidConfiguration`` if no remaining voter could lead. Otherwise the same
        ///   errors as ``RaftNode/Membership/changeAddress(of:to:ifUnchangedSince:timeout:)``.
        public func prefer(
            _ id: NodeID, _ preference: LeadershipPreference = .preferred, timeout: Duration? = nil
        ) async throws(RaftError) {
            try await node.membership.perform(.prefer(id, preference), timeout: timeout)
        }
    }

    /// Starts the node and returns once it has stopped. If the calling task is cancelled, the node shuts down as with
    /// ``stop()``. Use this to run the node beside other services.
    ///
    /// - Throws: The reason why the node could not start, or why it stopped on its own.
    public func run() async throws(RaftError) {
        try await start()
        await withTaskCancellationHandler {
            await untilClosed(nil)
        } onCancel: {
            beginGracefulShutdown()
        }
        if let reason = status.stopReason { throw reason }
    }

    /// Begins to stop the node like ``stop()``, without waiting for it.
    package func beginGracefulShutdown() { stop { _ in } }

    /// Waits until everything is closed. With a slot, also returns when the task is cancelled.
    fileprivate func untilClosed(_ slot: PendingCallSlot?) async {
        try? await waiting(slot) { (done: @escaping @Sendable (Result<Void, RaftError>) -> Void) in
            let call = PendingCompletion(done)
            supervisor.lifecycle.endWaiters.add(call)
            slot?.set(call)
        }
    }
}

/// Starts a node, runs `body`, and stops the node again, even if `body` throws.
///
/// ```swift
/// let total = try await withRaftNode(try RaftNode(configuration: …)) { node in
///     try await node.write(.init(5))
/// }
/// ```
///
/// If the node stops on its own, for example because its disk fails, the task of `body` is cancelled.
///
/// The node must not have been started.
/// - Returns: The result of `body`.
/// - Throws: The reason why the node could not start or why it stopped on its own, or the error that `body` throws.
public func withRaftNode<Machine: StateMachine, Value: Sendable>(
    _ node: RaftNode<Machine>, _ body: @escaping @Sendable (RaftNode<Machine>) async throws -> Value
) async throws -> Value {
    try await node.start()
    do {
        let value = try await withThrowingTaskGroup(of: Value?.self) { group in
            group.addTask { try await body(node) }
            group.addTask {
                await node.untilClosed(PendingCallSlot())
                // No reason means a cancellation or a requested stop. `body` notices either by itself.
                if let reason = node.status.stopReason { throw reason }
                return nil
            }
            defer { group.cancelAll() }
            while let value = try await group.next() {
                if let value { return value }
            }
            throw RaftError(.stopped, "node \(node.settings.id) has stopped")
        }
        await node.stop()
        return value
    } catch {
        await node.stop()
        throw node.status.stopReason ?? error
    }
}
