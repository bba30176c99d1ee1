internal import RaftStorage

/// A machine that runs the bank as `withActorHost` does, and a service manager that restarts it.
final class ServiceHost: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Node = ApplicationNode<BankGroup>
    typealias Machine = HostedApplication<BankGroup>

    /// What is wrong with a host until it is replaced.
    enum Defect: CaseIterable { case lost, hungDisk, smallDisk }

    struct Process {
        let lifetime: ProcessLifetime
        let host: GroupHost<Machine>
        let nodes: LocalReplicas<Node>
        let backups: HostBackupService<Machine>
        let forClients: ServiceTable
        let forHosts: ServiceTable
    }

    let machine: SimulatedMachine<Machine, ServiceWorld>
    let zone: String
    /// The build and the version of the program at its next start.
    var build = 0
    var version: UInt32 = 0
    var holdsVersion = false
    /// It is not started before this time; for nil, not at all.
    var startsAt: Instant?
    var defect: Defect?
    var trapCount = 0
    private(set) var traps: TrapLedger?

    private unowned let world: ServiceWorld
    private var lastProcess: Process?
    private var marksFile = MappedFile()
    private var marks: ProcessMarks?
    /// The last recorded state of each replica.
    private var replayMarks: [Incarnation: ReplayMark] = [:]
    /// The file as it was at a trap; nil unless the process has just trapped.
    private var marksAtTrap: MappedFile?

    init(_ id: NodeID, zone: String, in world: ServiceWorld) {
        machine = SimulatedMachine(id, in: world)
        self.zone = zone
        self.world = world
    }

    var id: NodeID { machine.id }
    var process: Process? { lastProcess?.lifetime.isAlive == true ? lastProcess : nil }
    var hasTrapped: Bool { marksAtTrap != nil }

    func node(of group: Int) -> Node? { process?.nodes[world.layout.names[group]] }

    // MARK: Starting

    func supervise() {
        guard let startsAt, startsAt <= world.scheduler.now, defect == nil else { return }
        start()
    }

    func start() {
        guard machine.lifetime == nil else { return }
        startsAt = world.scheduler.now
        var settings = world.settings
        settings.zone = zone
        machine.boot(
            settings, hosts: world.addresses, configure: configure,
            machine: { [layout = world.layout] in HostedApplication(BankGroup(index: layout.index(of: $0))) })
        guard let host = machine.host, let lifetime = machine.lifetime else { return }
        do {
            try tryProgram(on: host)
            guard !hasTrapped else { return crash(losingPower: false) }
            lastProcess = try serve(host, lifetime)
        } catch {
            world.fail("H4", "host \(id) did not start: \(error)")
        }
    }

    private var buildName: String { "\(build) \(version)" }

    private func tryProgram(on host: GroupHost<Machine>) throws {
        // The operator removes the file `applied`.
        if world.program.replaysDifferently { replayMarks = [:] }
        world.startingHost = self
        defer { world.startingHost = nil }
        try host.rehearse { replayCheck(of: $0) { _ in } }
    }

    private func replayCheck(of replica: Incarnation, save: @escaping @Sendable (ReplayMark) -> Void) -> ReplayCheck {
        ReplayCheck(earlier: replayMarks[replica], build: buildName, fingerprint: StateFingerprint.of, save: save)
    }

    private func configure(_ configuration: inout Configuration) throws {
        let file = TrapFile(in: "/data", fileSystem: machine.fileSystem)
        let marks = ProcessMarks(marksFile.memory, owner: marksFile, build: buildName, boot: [1])
        self.marks = marks
        traps = TrapLedger(
            try file.read(), build: buildName, applied: marks.applied, scopes: marks.scopes, lastEnd: marks.lastEnd,
            seed: world.random.next()
        ) {
            (try? file.write($0)) != nil
        }
        configuration.environment.traps = traps
        configuration.environment.applyMarks = marks.applying
        configuration.applicationVersion = version
        configuration.raisesClusterVersion = !holdsVersion
    }

    private func serve(_ host: GroupHost<Machine>, _ lifetime: ProcessLifetime) throws -> Process {
        let calls = try SimulatedCalls(from: lifetime, in: world)
        let router = BatchRouter(on: host, groups: world.layout.names, calls, seed: world.random.next())
        let nodes = LocalReplicas<Node>(
            makeClientLoop: { [unowned self] in machine.makeLoop(for: lifetime) },
            makeNode: { [unowned self] plan throws(RaftError) in try makeNode(plan, router, lifetime) })
        let audit = try AuditLog(nil, node: id, logger: machine.logger, timers: host.loop)
        let rules = ClientRules(of: SimulatedBank.self, in: world.layout)
        let clients = GroupClientService(
            host, nodes, rules, calls: calls, waits: calls, audit: audit, timers: host.loop)
        let backups = HostBackupService(host, calls) { nodes[$0]?.batchReceiver }
        var forHosts = ServiceTable()
        forHosts.register(HostMethods.inGroup, clients.serveHost)
        if world.hostsRelayCalls { forHosts.register(HostMethods.relay, clients.serveRelayed) }
        for method in backups.methods { forHosts.register(method, backups.serve) }
        let holds = traps.map { SimulatedHolds($0, of: host, calls) }
        if let holds { forHosts.register(SimulatedHolds.method, holds.serve) }
        host.start(HostHooks(owner: nodes)) { holds?.run() }
        return Process(
            lifetime: lifetime, host: host, nodes: nodes, backups: backups, forClients: clients.table,
            forHosts: forHosts)
    }

    private func makeNode(_ plan: ReplicaPlan<Machine>, _ router: BatchRouter, _ lifetime: ProcessLifetime)
        throws(RaftError) -> Node
    {
        var configuration = plan.configuration
        configuration.environment.replayCheck = replayCheck(of: plan.incarnation) {
            [unowned self, replica = plan.incarnation] in
            if !hasTrapped { replayMarks[replica] = $0 }
        }
        let node = try Node(
            configuration, on: plan.loop,
            wallClock: { [scheduler = world.scheduler] in
                LeaderTime(sinceEpoch: .seconds(1_893_456_000) + scheduler.now)
            },
            logger: plan.logger, makeNode: plan.makeNode)
        node.setTransport(router)
        node.setPerformer(
            EffectPerformer(maximumConcurrent: 4) { [unowned self] effect, id, _, ended in
                world.scheduler.schedule(after: world.time(upTo: 50), lifetime: lifetime) { [self] in
                    ended(perform(effect, id))
                }
            })
        return node
    }

    private func perform(_ effect: BankGroup.Effect, _ id: EffectID) -> RaftError? {
        guard !world.chance(10), let transfer = effect.value(of: BankAccount.self) else {
            return RaftError(.unavailable, "the outside world does not answer")
        }
        if !world.ledger.announce(transfer, as: id) {
            world.fail("M6", "the effect of transfer \(transfer) has two ids")
        }
        return nil
    }

    // MARK: Ending

    /// Stops in an orderly way.
    func stop() {
        marks?.scopes.explainEnd()
        machine.host?.makeLastSnapshots { [machine] in machine.stop() }
    }

    /// Does what the signal handler does. An actor cannot be interrupted, so the event goes on, but nothing of it gets
    /// out. The world then calls ``crash(losingPower:)``.
    func trap() {
        guard !hasTrapped else { return }
        // The report may never end, as after a stack overflow within `malloc`.
        if world.program.trap != nil, world.chance(30) { TrapScope.ofCaller?.markTrap() } else { TrapScope.noteTrap() }
        trapCount += 1
        marksAtTrap = MappedFile(copying: marksFile)
        machine.lifetime?.isAlive = false
    }

    /// The service manager starts it again after a moment, unless it is halted.
    func crash(losingPower: Bool) {
        guard machine.lifetime != nil else { return }
        world.noteFault("host \(id) \(hasTrapped ? "traps" : losingPower ? "loses its power" : "is killed")")
        machine.crash(losingPower: losingPower)
        marksFile = marksAtTrap.take() ?? MappedFile(copying: marksFile)
        if losingPower { marksFile = MappedFile() }
        if startsAt != nil { startsAt = world.scheduler.now + .nanoseconds(world.time(upTo: 400)) }
    }

    /// Ends it until ``start()``.
    func halt() {
        startsAt = nil
        crash(losingPower: world.chance(50))
    }

    /// Halts it, and gives it an empty disk without defects.
    func replaceMachine() {
        halt()
        world.say("host \(id) gets an empty disk")
        machine.loseDisk()
        machine.fileSystem.limitCapacity(nil)
        machine.hangingStartCount = 0
        machine.isExcused = false
        marksFile = MappedFile()
        replayMarks = [:]
        defect = nil
    }
}

/// The memory of `ProcessMarks`, which outlasts a process but not a power failure.
private final class MappedFile {
    let memory = UnsafeMutableRawPointer.allocate(byteCount: ProcessMarks.byteCount, alignment: 8)

    init(copying other: MappedFile? = nil) {
        memory.initializeMemory(as: UInt8.self, repeating: 0, count: ProcessMarks.byteCount)
        if let other { memory.copyMemory(from: other.memory, byteCount: ProcessMarks.byteCount) }
    }

    deinit { memory.deallocate() }
}
