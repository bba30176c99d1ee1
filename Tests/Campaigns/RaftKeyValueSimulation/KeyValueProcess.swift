internal import Raft
internal import RaftCampaigns
internal import RaftClient
internal import RaftKeyValue
internal import RaftServer
internal import RaftStorage
internal import RaftTransport

/// The key-value part of a node: the directory of its state machine, and the process that currently runs, if any.
final class KeyValueProcess: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the simulation's scheduler.
    let id: NodeID
    private let groundTruth: GroundTruth
    private let profile: KeyValueProfile
    private let directory: String
    private let lie: Lie?
    private var random: RandomSource
    /// The number of times that the machine has booted. It increases with every power failure.
    private var boot = 1
    /// The current process, or nil if the node is down.
    private(set) var running: Running?

    /// The objects that exist while the node's process runs.
    final class Running: @unchecked Sendable {
        // @unchecked: used only by the thread that runs the simulation's scheduler.
        let lifetime: ProcessLifetime
        let loop: any Loop
        let front: KeyValueFrontend
        let service: DirectService
        fileprivate let node: RaftNode<KeyValueMachine>
        fileprivate let machine: Machine

        fileprivate init(
            lifetime: ProcessLifetime, loop: any Loop, front: KeyValueFrontend, service: DirectService,
            node: RaftNode<KeyValueMachine>,
            machine: Machine
        ) {
            self.lifetime = lifetime
            self.loop = loop
            self.front = front
            self.service = service
            self.node = node
            self.machine = machine
        }
        var compacted: UInt64 { machine.value.compacted }
    }

    /// Gives checks access to the node's state machine. Used only where the node uses it, too.
    fileprivate final class Machine: @unchecked Sendable {
        // @unchecked: used only by the thread that runs the simulation's scheduler.
        let value: KeyValueMachine
        /// The last entry whose changes were checked.
        var heard: UInt64 = 0
        init(_ value: KeyValueMachine) { self.value = value }
    }

    init(id: NodeID, groundTruth: GroundTruth, profile: KeyValueProfile, directory: String, lie: Lie?, seed: UInt64) {
        self.id = id
        self.groundTruth = groundTruth
        self.profile = profile
        self.directory = directory
        self.lie = lie
        random = RandomSource(seed: seed)
    }

    func makeNode(_ parts: NodeParts) throws -> any RunningNode {
        let hadState = boot > 1 || running != nil
        let machine = Machine(
            try KeyValueMachine(
                directory: directory, initialMapBytes: 1 << 10, maximumMapBytes: 1 << 30, mountID: "\(boot)",
                indexRunCount: profile.indexRunCount))
        let isWitness = parts.configuration.environment.isWitness
        machine.value.isWitness = isWitness
        if machine.value.lastApplied != nil {
            groundTruth.tally.met(.stateKept)
            // I28: the state is intact after the end of the previous process.
            if !isWitness { try groundTruth.check(machine.value, on: id) }
        } else if hadState, machine.value.discardReason != nil {
            groundTruth.tally.met(.stateRebuilt)
        }
        machine.heard = machine.value.lastApplied?.index.rawValue ?? 0
        let relay = StateEventRelay()
        machine.value.observer = { [groundTruth, id, weak machine] event in
            if isWitness {
                if case .replaced = event { groundTruth.tally.met(.witnessRestored) }
            } else if let machine {
                Self.check(event, at: machine, groundTruth, id)
            }
            relay.notify(event)
        }
        let loop = parts.loops.loop
        let spans = SpanRecorder(
            seed: parts.seed, now: { loop.now }, onEnd: { [groundTruth] span in Self.count(span, groundTruth.tally) })
        var configuration = parts.configuration
        configuration.tracer = spans
        // See `ReferenceSessions`. Other profiles test narrow limits.
        let usual = Configuration(id: id)
        configuration.sessionTimeout = usual.sessionTimeout
        configuration.maximumSessions = usual.maximumSessions
        configuration.maximumSessionReplies = usual.maximumSessionReplies
        configuration.applicationVersion = KeyValueCommand.newestVersion
        configuration.environment.lowestVersions.application = KeyValueCommand.lowestVersion
        // `nonisolated(unsafe)` is safe here, because only one thread uses the state machine.
        nonisolated(unsafe) let given = machine.value
        let node = try RaftNode(
            configuration: configuration, machine: given, store: parts.store, transport: parts.transport,
            loops: parts.loops, bootstrap: parts.members, snapshots: parts.snapshots, peers: parts.peers,
            seed: parts.seed, logger: parts.logger)
        var limits = KeyValueFrontend.Limits(
            ProcessSettings(.server, Configuration(id: id)))
        limits.maximumClockDrift = lie == .ignoresDrift ? 0 : parts.configuration.maximumClockDrift
        limits.history = HistoryLimits(maximumRevisions: profile.historyRevisions)
        limits.watchWindowBytes = profile.windowBytes
        limits.watchPageBytes = profile.pageBytes
        let front = KeyValueFrontend(node: node, machine.value.published, limits, spans: spans, seed: ~parts.seed) {
            [lie] in
            switch lie {
            case .hastensLeases: loop.now * 3 / 2
            case .stopsLeases: .zero
            default: loop.now
            }
        }
        relay.set(front)
        let caller = try Principal(cluster: "simulated", role: .client, name: "client")
        let table = isWitness ? Witness.refusing(front.table, of: node) : front.table
        let running = Running(
            lifetime: parts.lifetime, loop: loop, front: front, service: DirectService(table, principal: caller),
            node: node, machine: machine)
        self.running = running
        every(profile.lookInterval, on: running) {
            $0.front.check()
            $0.front.checkHistory()
        }
        every(profile.leaseInterval, on: running) { $0.front.checkLeases() }
        if !isWitness { every(.milliseconds(500), on: running) { [weak self] in self?.lookAtState($0) } }
        return node
    }

    private static func count(_ span: RecordedSpan, _ tally: KeyValueTally) {
        switch TracedStep.Name(rawValue: span.name) {
        case .forward: tally.met(.traceForwarded)
        case .replicate: tally.met(.traceReplicated)
        case .commit: tally.met(.traceCommitted)
        case .apply: tally.met(.traceApplied)
        default: break
        }
    }

    /// Repeats `body` at an interval, like the timers of the server.
    private func every(_ interval: Duration, on running: Running, _ body: @escaping @Sendable (Running) -> Void) {
        running.loop.after(
            interval,
            Block { [weak self, weak running] in
                guard let self, let running, self.running === running else { return }
                body(running)
                every(interval, on: running, body)
            })
    }

    private static func check(_ event: StateEvent, at machine: Machine, _ groundTruth: GroundTruth, _ id: NodeID) {
        switch event {
        case .applied(let changes, let previous, let through):
            // If the log ended before the state, the state machine has started again from an empty state.
            if through <= machine.heard { machine.heard = 0 }
            groundTruth.check(changes, previous: previous, after: machine.heard, through: through, on: id)
            machine.heard = through
        case .appliedWithoutPrevious(_, let through): machine.heard = through
        case .replaced(let through):
            groundTruth.tally.met(.stateReplaced)
            machine.heard = through
            do { try groundTruth.check(machine.value, on: id) } catch {
                groundTruth.fail("I28", "the state that node \(id) has restored cannot be read: \(error)")
            }
        }
    }

    /// Cleans the state, and checks all of it from time to time, on the loop where commands are applied.
    private func lookAtState(_ running: Running) {
        running.node.readState(.local, timeout: nil) { [groundTruth, id] machine in
            do {
                try machine.maintain()
                _ = try machine.clean()
            } catch {
                groundTruth.fail("I28", "the state of node \(id) cannot be cleaned: \(error)")
            }
        } failure: { _ in
        }
        guard random.next() % 4 == 0 else { return }
        running.node.read(.local) { [groundTruth, id] machine in
            try groundTruth.check(machine, on: id)
        } completion: { [groundTruth, id] result in
            if case .success(.failure(let error)) = result {
                groundTruth.fail("I28", "the state of node \(id) cannot be read: \(error)")
            }
        }
    }

    /// Checks the whole state at the end of the run, when nothing is applied any more.
    func checkState() {
        guard let running, !running.machine.value.isWitness else { return }
        do { try groundTruth.check(running.machine.value, on: id) } catch {
            groundTruth.fail("I28", "the state of node \(id) cannot be read: \(error)")
        }
    }

    var applied: UInt64 { running?.machine.value.lastApplied?.index.rawValue ?? 0 }

    func ended(losingPower: Bool) {
        running?.machine.value.abandon()
        running = nil
        if losingPower { boot += 1 }
    }

    func lostDisk() {
        ended(losingPower: true)
        erase()
    }

    /// Deletes the state from the disk.
    func erase() {
        do { try KeyValueMachine.erase(directory: directory) } catch {
            groundTruth.fail("I28", "the state of node \(id) cannot be deleted: \(error)")
        }
    }
}
