public import Raft
public import RaftApplication

/// A cluster of your state machine or application, for tests. It runs the real nodes in the calling thread, with simulated
/// disks, network and time. The same seed gives the same run.
///
/// ```swift
/// let cluster = try TestCluster { Jobs() }
/// try cluster.propose(.add("wash", delay: .seconds(60)))
/// try cluster.crash(cluster.leader())
/// try cluster.advance(by: .seconds(61))
/// #expect(try cluster.read { $0.readyCount } == 1)
/// ```
///
/// Time passes only within its methods. They throw if a node stops, such as for an error of `apply`, or if Raft's own
/// invariants are broken. Nodes make a snapshot every ten entries, so a restart also tests restoring.
///
/// They also throw, with `RaftError.Code.stateMachine`, once two nodes have different states or outputs after an entry.
/// The error names the command and the field. They throw `RaftError.Code.snapshotFailed` for a `Codable` state that cannot be
/// saved and read back. `Configuration.comparesCodableStates` turns both off.
public final class TestCluster<Machine: StateMachine> {
    private let simulation: SimulatedCluster
    let guest: TestGuest<Machine>
    private var faults: FaultPlan
    private var random: RandomSource
    private var isolated: Set<NodeID> = []
    private let determinism = DeterminismChecker()

    /// Whether even a large state is compared after every entry. By default it is compared less often, to save time.
    public var comparesEveryEntry: Bool {
        get { determinism.comparesEveryEntry }
        set { determinism.comparesEveryEntry = newValue }
    }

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
            seed, nodeCount, configure, TestGuest { parts, _ in try SimulatedMember(parts, machine: machine()) })
    }

    /// Creates a cluster of an application. Its time begins on 2030-01-01, and its effects are collected in ``effects``.
    public convenience init(
        seed: UInt64 = 1, nodeCount: Int = 3, configure: (inout Configuration) -> Void = { _ in },
        machine: @escaping () -> sending Machine
    ) throws where Machine: ReplicatedApplication {
        let guest = TestGuest<Machine> { parts, guest in
            try SimulatedMember(parts, application: machine(), in: TestSurroundings(guest))
        }
        try self.init(
            seed, nodeCount,
            {
                $0.applicationVersion = Machine.firstVersion
                configure(&$0)
            }, guest)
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
        (profile.makesSnapshots, profile.segmentBytes) = (Machine.makesSnapshots, 64 << 10)
        profile.faults = [.crashes, .powerFailures, .partitions, .clogs, .transfers, .pauses]
        profile.faultPause = 3_000_000_000
        self.guest = guest
        simulation = try SimulatedCluster(seed: seed, profile: profile, guest: guest)
        guest.scheduler = simulation.scheduler
        faults = FaultPlan(profile: profile, seed: seed)
        random = RandomSource(seed: seed)
        simulation.begin()
    }

    var settings: Configuration { simulation.profile.configuration }

    deinit { simulation.end() }

    // MARK: Commands and reads

    /// Returns the leader that the others follow, after an election if necessary.
    ///
    /// - Throws: `RaftError.Code.notLeader` if there is none within a minute.
    public func leader() throws -> NodeID {
        var found: NodeID?
        try run(within: .seconds(60)) {
            found =
                simulation.nodes.filter { $0.role == .leader && !isolated.contains($0.id) }
                .max { $0.termAsLeader ?? 0 < $1.termAsLeader ?? 0 }?.id
            return found != nil
        }
        guard let found else { throw RaftError(.notLeader, "no leader was elected; restart nodes, or call heal()") }
        return found
    }

    /// Applies a command through the leader, and returns its output.
    ///
    /// `caller` is what an application sees as `ApplicationContext.caller`, such as `raft://test/client/ann`.
    ///
    /// - Throws: the errors of `RaftNode.propose(_:options:)`, after a minute for those that pass.
    @discardableResult
    public func propose(_ command: Machine.Command, as caller: String? = nil) throws -> Machine.Output {
        try call(nil) { member, done in member.propose(command, caller, done) }
    }

    /// Reads the leader's state linearizably, or with `node` that node's own state as it is.
    public func read<Value: Sendable>(
        on node: NodeID? = nil, _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) throws -> Value {
        let value: Value = try call(node) { member, done in
            let wait = StateWait(
                node == nil ? .linearizable : .local, timeout: nil, waitsForLeader: false, seesPast: true
            ) {
                done(.failure($0))
            }
            member.state.add(wait) { machine, _ in
                if wait.settle() { done(.success(body(machine))) }
                return true
            }
        }
        // A test often ends with a read, and its last command is compared only when the followers apply it.
        if node == nil {
            try run(within: .milliseconds(10)) {
                guest.members.keys.allSatisfy { isolated.contains($0) || determinism.hasSeenLastCommand(on: $0) }
            }
        }
        return value
    }

    /// Reads every node that runs and is not isolated, at a moment when all have applied the same entries. Different values
    /// mean that `apply` or a snapshot depends on something besides the commands.
    public func readEverywhere<Value: Sendable>(
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) throws -> [Value] {
        let (ids, deadline) = (
            guest.members.keys.filter { !isolated.contains($0) }.sorted(), simulation.scheduler.now + .seconds(60)
        )
        var applied: [LogIndex?] { ids.map { guest.members[$0]?.node.withStatus(\.lastApplied) } }
        while simulation.scheduler.now < deadline {
            _ = try read { _ in true }
            let before = applied
            let values = try ids.map { try read(on: $0, body) }
            try advance(by: .milliseconds(1))
            if Set(before + applied).count == 1 { return values }
            try advance(by: .milliseconds(50))
        }
        throw RaftError(.deadlineExceeded, "the nodes have not applied the same entries within a minute")
    }

    func call<Value: Sendable>(
        _ node: NodeID?,
        _ begin: (SimulatedMember<Machine>, @escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void
    ) throws -> Value {
        let deadline = simulation.scheduler.now + .seconds(60)
        while true {
            let id = try node ?? leader()
            guard let member = guest.members[id] else { throw RaftError(.stopped, "node \(id) does not run") }
            let result = Locked<Result<Value, RaftError>?>(nil)
            begin(member) { new in result.withLock { $0 = new } }
            try run(within: .seconds(60)) { result.withLock { $0 != nil } }
            switch result.withLock({ $0 }) {
            case nil: throw RaftError(.deadlineExceeded, "there was no result within a minute", outcome: .unknown)
            case .success(let value): return value
            case .failure(let error):
                let passes = [.notLeader, .overloaded, .unsupportedByMembers, .transferInProgress].contains(error.code)
                guard passes, simulation.scheduler.now < deadline else { throw error }
                try advance(by: .milliseconds(50))
            }
        }
    }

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

    private func run(within duration: Duration, until isDone: () -> Bool) throws {
        var isOver = false
        simulation.scheduler.schedule(after: min(max(duration, .zero), .seconds(1 << 30)).nanoseconds) { isOver = true }
        while !isOver, determinism.failure == nil, !isDone() { try simulation.step() }
        if let failure = determinism.failure ?? guest.upgrade?.failure { throw failure }
    }

    // MARK: Faults

    /// Cuts the power of a node: it loses its memory, and what it has not synced.
    ///
    /// - Throws: if the node does not run, so that a test never passes without its fault.
    public func crash(_ node: NodeID) throws {
        try check(node)
        guard guest.members[node] != nil else { throw RaftError(.stopped, "node \(node) has crashed already") }
        simulation.happen(.crash(node, losingPower: true, afterChanges: nil))
    }

    private func check(_ node: NodeID) throws {
        let ids = simulation.nodes.map(\.id)
        guard !ids.contains(node) else { return }
        throw RaftError(.invalidConfiguration, "node \(node) is not in this cluster; its nodes are 1 to \(ids.count)")
    }

    /// Starts a node from its disk, after a crash if it is running.
    public func restart(_ node: NodeID) throws {
        try check(node)
        if guest.members[node] != nil { try crash(node) }
        simulation.happen(.start(node))
    }

    /// Cuts a node off from all others, until ``heal()``.
    public func isolate(_ node: NodeID) throws {
        try check(node)
        isolated.insert(node)
        let ids = simulation.nodes.map(\.id)
        let pairs = ids.flatMap { from in ids.map { NodePair(from: from, to: $0) } }
        simulation.happen(.cut(pairs.filter { $0.from != $0.to && !isolated.isDisjoint(with: [$0.from, $0.to]) }))
    }

    /// Repairs the network, and starts every node that does not run.
    public func heal() {
        isolated = []
        simulation.repair()
        for node in simulation.nodes { node.start() }
    }

    /// Runs with random crashes, power cuts, partitions, pauses and changes of leaders. Then heals the cluster.
    ///
    /// `command` is called about ten times a second. Its command goes to a leader, and may be lost; nil sends none.
    /// - Returns: the commands that were acknowledged, with their outputs.
    @discardableResult
    public func runWithFaults(
        for duration: Duration, command: (_ random: inout RandomSource) -> Machine.Command? = { _ in nil }
    ) throws -> [(command: Machine.Command, output: Machine.Output)] {
        let acknowledged = Locked<[(command: Machine.Command, output: Machine.Output)]>([])
        let end = simulation.scheduler.now + duration.bounded
        var nextFault = simulation.scheduler.nanoseconds + faults.pause()
        while simulation.scheduler.now < end {
            if simulation.scheduler.nanoseconds >= nextFault {
                for fault in faults.next(simulation.nodes) { simulation.happen(fault) }
                nextFault = simulation.scheduler.nanoseconds + faults.pause()
            }
            let leaders = simulation.nodes.filter { $0.role == .leader && !$0.isPaused }
            if let leader = leaders.randomElement(using: &random), let command = command(&random) {
                guest.members[leader.id]?.propose(command, nil) { result in
                    if case .success(let output) = result { acknowledged.withLock { $0.append((command, output)) } }
                }
            }
            try advance(by: .milliseconds(1 + random.next() % 200))
        }
        heal()
        try advance(by: .seconds(5))
        return acknowledged.withLock { $0 }
    }

    /// Creates a cluster that runs the release `old`, and holds its version until ``raiseVersion()``.
    ///
    /// The test uses the types of `new`. For nodes with `old`, commands, outputs, effects and snapshots are converted
    /// through their encodings. The methods throw if the releases have different states after an idle second, or if a node
    /// refuses its data.
    public convenience init<Old: StateMachine>(
        seed: UInt64 = 1, nodeCount: Int = 3, configure: (inout Configuration) -> Void = { _ in },
        from old: TestRelease<Old>, to new: TestRelease<Machine>
    ) throws {
        guard old.version <= new.version, Old.makesSnapshots, Machine.makesSnapshots else {
            throw RaftError(
                .invalidConfiguration,
                "both releases must make snapshots, and version \(new.version) must not be below \(old.version)")
        }
        let upgrade = TestUpgrade()
        let guest = TestGuest<Machine> { try upgrade.makeMember($0, $1, old: old, new: new) }
        guest.upgrade = upgrade
        try self.init(
            seed, nodeCount,
            {
                $0.raisesClusterVersion = false
                configure(&$0)
            }, guest)
        let outline = new.outline("new")
        let earlier = old.outline("old").encoded
        let objections = outline.flaws(after: earlier, hasData: true) + (outline.objections(to: earlier) ?? [])
        do {
            _ = try objections.judge(
                "the later release would not start", remedy: "Use optional properties without a value, and a migration",
                settings)
        } catch { upgrade.refusal = error }
    }

    /// Restarts a node with the later release. About three seconds pass.
    public func upgrade(_ node: NodeID) throws {
        if let refusal = guest.upgrade?.refusal { throw refusal }
        try replace(node) { $0.insert(node) }
    }

    /// Restarts a node with the earlier release. It refuses to start once the version has risen above its own.
    public func downgrade(_ node: NodeID) throws { try replace(node) { $0.remove(node) } }

    /// Raises the version of the program to what all nodes run, as `raft program version` does. All of them must run.
    public func raiseVersion() throws {
        _ = try leader()
        // The leader must have heard the version of each node.
        try advance(by: .seconds(1))
        let version = guest.upgrade?.versions.values.min() ?? settings.applicationVersion
        try call(nil) { member, done in
            member.node.change(
                .programVersion(version), ifUnchangedSince: nil, timeout: .seconds(30), completion: done)
        }
    }

    private func replace(_ node: NodeID, _ change: (inout Set<NodeID>) -> Void) throws {
        guard let upgrade = guest.upgrade else {
            throw RaftError(.invalidConfiguration, "this cluster has one release; create it with `from:` and `to:`")
        }
        // The node marks its state once a second.
        try advance(by: .milliseconds(1200))
        change(&upgrade.upgraded)
        try restart(node)
        try advance(by: .seconds(2))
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
