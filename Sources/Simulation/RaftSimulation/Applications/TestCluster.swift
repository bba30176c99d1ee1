public import Raft
public import RaftApplication

/// A cluster of your state machine or application, for tests. It runs the real nodes in the calling thread, with simulated
/// disks, network and time. The same seed gives the same run.
///
/// ```swift
/// let cluster = try TestCluster { Jobs() }
/// try cluster.write(.add("wash", delay: .seconds(60)))
/// try cluster.crash(cluster.leader())
/// try cluster.advance(by: .seconds(61))
/// #expect(try cluster.query { $0.readyCount } == 1)
/// ```
///
/// Time passes only within its methods. They throw if a node stops, such as for an error of `apply`, or if Raft's own
/// invariants are broken. Nodes make a snapshot every ten entries, so a restart also tests restoring.
///
/// They also throw, with `RaftError.Code.stateMachine`, once two nodes have different states or outputs after an entry.
/// The error names the command and the field. They throw `RaftError.Code.snapshotFailed` for a `Codable` state that cannot be
/// saved and read back. `Configuration.comparesCodableStates` turns both off.
public final class TestCluster<Machine: StateMachine> {
    let simulation: SimulatedCluster
    let guest: TestGuest<Machine>
    var faults: FaultPlan
    var random: RandomSource
    var isolated: Set<NodeID> = []
    /// The nodes that ``addNode(asLearner:)`` has not used yet.
    var spares: ArraySlice<NodeID>
    let determinism = DeterminismChecker()
    /// The first difference for which a member was closed.
    var closure: RaftError?
    var closureCheckedAt = Instant.zero

    /// The rules for the calls that name a caller. Nil allows every call.
    ///
    /// `ClientRules(of: Votes.self)` gives those of a `NodeProgram`.
    public var clients: ClientRules<Machine>?

    /// Whether even a large state is compared after every entry. By default it is compared less often, to save time.
    public var comparesEveryEntry: Bool {
        get { determinism.comparesEveryEntry }
        set { determinism.comparesEveryEntry = newValue }
    }

    /// Creates a cluster. The time of an application begins on 2030-01-01, and its effects are collected in ``effects``.
    ///
    /// - Parameters:
    ///   - seed: determines every random choice, so the same seed repeats a run.
    ///   - nodeCount: 1 to 7. The nodes have the ids from 1 on.
    ///   - configure: changes the settings of all nodes.
    ///   - machine: returns the state before the first command, for each start of a node.
    public convenience init(
        seed: UInt64 = 1, nodeCount: Int = 3, configure: (inout Configuration) -> Void = { _ in },
        machine: @escaping () -> sending Machine
    ) throws {
        try self.init(
            seed, nodeCount,
            {
                if let application = Machine.applicationEngineType { $0.applicationVersion = application.firstVersion }
                configure(&$0)
            }, TestGuest { try SimulatedMember($0, machine: machine(), in: TestSurroundings($1)) })
    }

    init(
        _ seed: UInt64, _ nodeCount: Int, _ configure: (inout Configuration) -> Void, _ guest: TestGuest<Machine>
    ) throws {
        guard (1...7).contains(nodeCount) else {
            throw RaftError(.invalidConfiguration, "nodeCount is \(nodeCount); it must be 1 to 7")
        }
        var profile = ClusterProfile(nodeCount: nodeCount, configuration: Configuration(id: 1, cluster: "test"))
        profile.configuration.heartbeatInterval = .milliseconds(150)
        profile.configuration.electionTimeout = .milliseconds(600)...(.milliseconds(1200))
        profile.configuration.snapshotPolicy = SnapshotPolicy(entryCount: 10, logBytes: nil)
        profile.configuration.maximumKeptEntries = 5
        configure(&profile.configuration)
        try profile.configuration.validate()
        if profile.configuration.comparesCodableStates { profile.configuration.environment.applyObserver = determinism }
        profile.makesSnapshots = Machine.makesSnapshots
        profile.segmentBytes = 64 << 10
        profile.spareCount = Self.maximumAddedCount
        profile.faults = [.crashes, .powerFailures, .partitions, .clogs, .transfers, .pauses]
        profile.faultPause = 3_000_000_000
        self.guest = guest
        simulation = try SimulatedCluster(seed: seed, profile: profile, guest: guest)
        guest.scheduler = simulation.scheduler
        // That checker blames Raft for outputs that differ. Here the program causes them, and releases may even mean to.
        simulation.tally.sessions = nil
        faults = FaultPlan(profile: profile, seed: seed)
        random = RandomSource(seed: seed)
        spares = profile.ids.dropFirst(nodeCount)
        for node in simulation.nodes.prefix(nodeCount) { node.start() }
    }

    var settings: Configuration { simulation.profile.configuration }

    deinit { simulation.end() }

    // MARK: Time

    /// Lets the cluster run for this long. An hour takes a few seconds; ``skipTime(by:)`` is quicker.
    public func advance(by duration: Duration) throws { try run(within: duration) { false } }

    /// Moves the wall clocks at once, and runs for two seconds, in which the timers fire that have become due.
    public func skipTime(by duration: Duration) throws {
        // The sum of two durations can overflow, but a time stops at the end of its range.
        guest.skipped = (LeaderTime(sinceEpoch: guest.skipped) + duration).sinceEpoch
        try advance(by: .seconds(2))
    }

    /// The time on the wall clocks.
    public var now: LeaderTime { guest.now }

    func run(within duration: Duration, until isDone: () -> Bool) throws {
        var isOver = false
        simulation.scheduler.schedule(after: min(max(duration, .zero), .seconds(1 << 30)).nanoseconds) { isOver = true }
        while !isOver, closure == nil, determinism.failure == nil, guest.taskFailure == nil, !isDone() {
            guest.postTasks()
            try simulation.step()
            try checkClosedMembers()
        }
        if let failure = closure ?? determinism.failure ?? guest.upgrade?.failure { throw failure }
        if let failure = guest.taskFailure { throw failure }
    }

    /// Begins a call that ends by itself within `timeout`, and runs until it has its result.
    func result<Value: Sendable>(
        within timeout: Duration, of begin: (@escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void
    ) throws -> Result<Value, RaftError> {
        let result = Locked<Result<Value, RaftError>?>(nil)
        begin { new in result.withLock { $0 = new } }
        try run(within: max(timeout.bounded, .zero) + .seconds(1)) { result.withLock { $0 != nil } }
        guard let result = result.withLock({ $0 }) else {
            throw RaftError(.deadlineExceeded, "there was no result within \(timeout)", outcome: .unknown)
        }
        return result
    }

    // MARK: Tasks

    /// Calls `RaftNode.whileLeader` on every member, now and after each start. `body` also gets the member's node.
    ///
    /// The tasks run in the thread of the test, and a crash cancels them. If `whileLeader` throws, every later method that
    /// lets time pass throws that error. In a cluster of two releases, only nodes with the later one run `body`.
    ///
    /// `body` must wait only for its node and its own child tasks. The simulated time does not wait for `Task.sleep`, I/O or
    /// the main actor, and a run with them does not repeat. To pause, wait for the node with a timeout, as in
    /// `try? await node.until(within: .seconds(1)) { _ in false }`. `body` must not call the cluster.
    public func whileLeader(_ body: @escaping @Sendable (RaftNode<Machine>, Term) async throws -> Void) {
        guest.runOnEveryNode { node in try await node.whileLeader { try await body(node, $0) } }
    }
}

extension TestCluster where Machine: ReplicatedApplication {
    /// The effects that were done, in order. One that a second leader has repeated is here twice, with the same id.
    public var effects: [(effect: Machine.Effect, id: EffectID)] {
        guest.effects.compactMap { effect, id in (effect as? Machine.Effect).map { ($0, id) } }
    }

    /// Sets what an attempt of an effect does. If it throws, the effect is not done, and is tried again.
    public func onEffect(_ body: @escaping (Machine.Effect, EffectID) throws -> Void) {
        guest.onEffect = { effect, id in if let effect = effect as? Machine.Effect { try body(effect, id) } }
    }
}
