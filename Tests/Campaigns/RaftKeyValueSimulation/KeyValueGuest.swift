internal import Raft
internal import RaftCampaigns
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel

/// The key-value service in a simulation: the state machines of its nodes, its clients, and its checks.
final class KeyValueGuest: CampaignGuest, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    private let tally: KeyValueTally
    private let lie: Lie?
    private let group = ClientGroup()
    /// The state of the run, from `enter(_:)` to `end()`.
    private var runState: RunState?

    private struct RunState {
        let world: SimulationWorld
        let groundTruth: GroundTruth
        let profile: KeyValueProfile
        let directory: ScratchDirectory
        let hosts: [KeyValueProcess]
        let network: ClientNetwork
        var random: RandomSource
        var watchers: [WatchingClient] = []
        var loops: [SimulatedLoop] = []
        var tasks: [Task<Void, Never>] = []
        var auditIsDone = false
        /// The last command at the time when the clients had stopped and only watches were still catching up.
        var lastAtRest: UInt64?
    }

    init(tally: KeyValueTally, lie: Lie?) {
        self.tally = tally
        self.lie = lie
    }

    func enter(_ world: SimulationWorld) throws {
        var random = RandomSource(seed: world.seed)
        let profile = KeyValueProfile(seed: random.next(), isCalm: world.profile.faults.isEmpty)
        let groundTruth = GroundTruth(world, tally: tally, lie: lie)
        let directory = try ScratchDirectory()
        let hosts = world.nodeIDs.map {
            KeyValueProcess(
                id: $0, groundTruth: groundTruth, profile: profile, directory: "\(directory.path)/\($0)", lie: lie,
                seed: random.next())
        }
        let network = ClientNetwork(
            world, groundTruth: groundTruth, profile: profile, hosts: hosts, group: group, lie: lie, seed: random.next()
        )
        world.say(profile.line)
        runState = RunState(
            world: world, groundTruth: groundTruth, profile: profile, directory: directory, hosts: hosts,
            network: network,
            random: random)
    }

    // MARK: Nodes

    private func host(_ node: NodeID) -> KeyValueProcess? { runState?.hosts[Int(node.rawValue) - 1] }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        guard let host = host(parts.lifetime.node) else { throw RaftError(.stopped, "the simulation has ended") }
        return try host.makeNode(parts)
    }

    func ended(_ node: NodeID, losingPower: Bool) {
        guard let host = host(node) else { return }
        if let lifetime = host.running?.lifetime { runState?.network.ended(lifetime) }
        host.ended(losingPower: losingPower)
    }

    func lostDisk(of node: NodeID) { host(node)?.lostDisk() }
    func appended(_ entry: Entry) { runState?.groundTruth.appended(entry) }

    // MARK: Clients

    func begin() {
        guard let runState else { return }
        let (groundTruth, profile) = (runState.groundTruth, runState.profile)
        var number = 0
        /// Adds `count` clients. `make` returns the task of a client.
        func add(_ count: Int, _ make: (KeyValueClient, _ seed: UInt64) -> @Sendable () async -> Void) {
            for _ in 0..<count {
                number += 1
                let (client, seed) = addClient(number)
                self.add(make(client, seed))
            }
        }
        add(profile.callerCount) { client, seed in
            let caller = Caller(
                number, client: client, groundTruth: groundTruth, profile: profile, group: group, seed: seed)
            return { await caller.run() }
        }
        add(profile.holderCount) { client, seed in
            let holder = LeaseHolder(
                number, client: client, groundTruth: groundTruth, profile: profile, group: group, seed: seed)
            return { await holder.run() }
        }
        add(profile.watcherCount) { client, seed in
            let watcher = WatchingClient(
                number, client: client, groundTruth: groundTruth, profile: profile, group: group, seed: seed)
            self.runState?.watchers.append(watcher)
            return { await watcher.run() }
        }
        runState.network.begin(clientCount: number)
    }

    /// Creates a client on its own loop, and a random seed for its user.
    private func addClient(_ number: Int, at nodes: [NodeID]? = nil) -> (KeyValueClient, seed: UInt64) {
        let runState = runState!
        var random = RandomSource(seed: self.runState!.random.next())
        // Use a number that no node has.
        let loop = SimulatedLoop(
            scheduler: runState.world.scheduler, lifetime: ProcessLifetime(node: NodeID(UInt64(1000 + number))),
            latency: 1_000...20_000,
            seed: random.next())
        self.runState!.loops.append(loop)
        var options = RaftClientOptions()
        options.timeout = .seconds(2)
        options.spreadsReads = runState.profile.spreadsReads
        options.forwardsWrites = runState.profile.forwardsWrites
        options.usesSessions = random.next() % 3 == 0
        // A client with a tracer sends no batches.
        if random.next() % 2 == 0 { options.tracer = SomeCalls(seed: UInt64(number)) }
        options.watchReportBytes = min(runState.profile.windowBytes / 2, options.watchReportBytes)
        let port = ClientPort(runState.network, client: number - 1)
        let jitter = Jitter(random.next())
        // Each client starts with a different endpoint.
        var endpoints = (nodes ?? runState.world.nodeIDs).map { "simulated:\($0)" }
        endpoints = Array(endpoints[(number % endpoints.count)...] + endpoints[..<(number % endpoints.count)])
        let client = KeyValueClient(
            CallRouter(
                endpoints: endpoints, connector: port, options: options, clock: port, random: { jitter.next() },
                executor: LoopTaskExecutor(loop)))
        return (client, random.next())
    }

    /// Starts a task on the loop of the client that was added last. This is the only place where tasks are started.
    private func add(_ body: @escaping @Sendable () async -> Void) {
        let executor = LoopTaskExecutor(runState!.loops.last!)
        runState!.tasks.append(Task(executorPreference: executor) { await body() })
    }

    func rest() { group.isResting = true }

    // MARK: The end

    func beginAudit(writes: Int, through nodes: [NodeID]) {
        guard let runState else { return }
        runState.network.heal()
        let (client, _) = addClient(900, at: nodes)
        add { [self] in
            var count = 0
            while count < writes {
                let (key, value) = (runState.profile.key(0), Array("audit \(count)".utf8))
                let command = KeyValueCommand.put(key: key, value: value)
                let floor = runState.groundTruth.acknowledged
                guard let result = try? await client.put(key, value) else {
                    guard (try? await client.clock.pause(.milliseconds(10))) != nil else { return }
                    continue
                }
                runState.groundTruth.answered(command, after: floor, told: "\(result)") {
                    $0 == .done(revision: result.revision, previous: result.previousRevision)
                }
                count += 1
                while true {
                    let floor = runState.groundTruth.acknowledged
                    guard let page = try? await client.range() else {
                        guard (try? await client.clock.pause(.milliseconds(10))) != nil else { return }
                        continue
                    }
                    runState.groundTruth.answered(readAfter: floor, isLinearizable: true, what: "\(page)") {
                        runState.groundTruth.store.entries(at: $0) == page.entries
                    }
                    break
                }
            }
            self.runState?.auditIsDone = true
        }
    }

    var auditIsDone: Bool { runState?.auditIsDone ?? true }

    /// Invariant L11: Every watch receives all changes.
    ///
    /// Invariant L12: Unrenewed leases expire.
    func remaining(on nodes: [NodeID]) -> Violation? {
        guard let runState else { return nil }
        runState.groundTruth.advance()
        let last = runState.lastAtRest ?? runState.groundTruth.store.lastCommand
        self.runState?.lastAtRest = last
        let live = runState.groundTruth.store.leases(at: runState.groundTruth.store.last)
        if let lease = live.first {
            return Violation(
                invariant: "L12",
                text: "lease \(lease.id) of \(lease.milliseconds) ms has not expired, although no client keeps it alive"
            )
        }
        for watcher in runState.watchers {
            guard let missing = watcher.missing(through: last) else { continue }
            return Violation(
                invariant: "L11", text: "\(watcher.line), and has not received \(missing)")
        }
        return nil
    }

    func judge(isCutShort: Bool) {
        guard let runState else { return }
        runState.groundTruth.advance()
        for host in runState.hosts { host.checkState() }
        runState.world.say(tally.line)
    }

    func end() {
        guard let runState else { return }
        for task in runState.tasks { task.cancel() }
        runState.network.close()
        // Run all work to its end: waiting tasks must not be dropped.
        var isBusy = true
        while isBusy {
            isBusy = false
            for loop in runState.loops {
                while loop.isBusy {
                    loop.runNext()
                    isBusy = true
                }
            }
        }
        for loop in runState.loops { loop.end() }
        for host in runState.hosts {
            host.ended(losingPower: false)
            host.erase()
        }
        runState.directory.remove()
        self.runState = nil
    }

    var counts: (acknowledged: Int, reads: Int, unknown: Int) {
        (group.acknowledgedCount, group.readCount, group.unknownCount)
    }
}

/// Random numbers from 0 up to 1.
private final class Jitter: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    private var random: RandomSource
    init(_ seed: UInt64) { random = RandomSource(seed: seed) }
    func next() -> Double { Double(random.next() >> 11) / Double(1 << 53) }
}

/// Traces one in eight calls of a client, so that nodes handle both kinds together.
private final class SomeCalls: CallTracer {
    private let spans: SpanRecorder
    private let random: Locked<RandomSource>

    init(seed: UInt64) {
        random = Locked(RandomSource(seed: seed))
        // The checks look at the spans of the nodes only, so the client needs no clock.
        spans = SpanRecorder(seed: ~seed, now: { .zero })
    }
    func begin(_ method: String) -> (any CallSpan)? {
        random.withLock { $0.next() % 8 == 0 } ? spans.begin(method) : nil
    }
}
