internal import RaftStorage

/// A machine that runs the bank with `withActorHost`, and a service manager that restarts it.
final class ServiceHost: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Node = ApplicationEngine<BankGroup>
    typealias Machine = HostedApplication<BankGroup>

    /// What is wrong with a host until it is replaced.
    enum Defect: CaseIterable { case lost, hungDisk, smallDisk }

    /// The MiB that the process uses.
    enum Memory: Int {
        case enough = 100
        case short = 850
        case exhausted = 990

        static let limit = 1000
    }

    unowned let world: ServiceWorld
    let machine: SimulatedMachine<Machine, ServiceWorld>
    /// The zone, and the build and the version of the program, at its next start.
    var zone: String
    var build = 0
    var version: UInt32 = 0
    var features: Set<Kiosk.Feature> = []
    var holdsVersion = false
    var acceptsChangedReplay = false
    /// Lower than the newest to play an earlier release of the library.
    var clusterVersion = ClusterVersion.newest
    /// It is not started before this time; for nil, not at all.
    var startsAt: Instant?
    var defect: Defect?
    var memory = Memory.enough
    /// Whether the other hosts were restored without it. The checks ignore its replicas.
    var isOfOldGeneration = false
    var trapCount = 0
    /// The attempts of effects, and the slow queries, that the process is running.
    var effectCount = 0
    var slowQueryCount = 0
    /// Calls for a client, as the host does for those that use HTTP. Nil until all replicas have started.
    private(set) var gateway: ActorClient<SimulatedBank>?

    private var lastPlatform: SimulatedPlatform?
    /// Lets the program return.
    private var endProgram: (() -> Void)?
    private var marksFile = MappedFile()
    /// The file as it was at a trap; nil unless the process has just trapped.
    private var marksAtTrap: MappedFile?

    init(_ id: NodeID, zone: String, in world: ServiceWorld) {
        machine = SimulatedMachine(id, in: world)
        self.zone = zone
        self.world = world
    }

    var id: NodeID { machine.id }
    var platform: SimulatedPlatform? { lastPlatform?.lifetime.isAlive == true ? lastPlatform : nil }
    /// Nil until the program has passed its check.
    var process: GroupServer<Node>? {
        platform?.resources?.isListening == true && !isOfOldGeneration ? platform?.server : nil
    }
    var traps: TrapLedger? { platform?.resources?.traps.withLock { $0 } }
    var hasTrapped: Bool { marksAtTrap != nil }

    func node(of group: Int) -> Node? { process?.replicas[world.layout.names[group]] }

    // MARK: Starting

    func supervise() {
        guard let startsAt, startsAt <= world.scheduler.now, defect == nil else { return }
        start()
    }

    func start() {
        guard machine.lifetime == nil else { return }
        startsAt = world.scheduler.now
        // The operator follows the advice of the refusal.
        if world.program.replaysDifferently { try? machine.fileSystem.remove("/data/applied") }
        let platform = SimulatedPlatform(on: self)
        lastPlatform = platform
        var configuration = world.settings
        configuration.zone = zone
        platform.tasks.start { [self, configuration, settings = settings(on: platform)] in
            do {
                try await withActorHost(
                    SimulatedBank.self, settings, configuration, on: platform, logger: machine.logger
                ) {
                    try await self.runProgram(on: $0, platform)
                }
            } catch {
                if platform.lifetime.isAlive, !machine.isExcused { world.fail("H4", "host \(id) has failed: \(error)") }
            }
            platform.tasks.later(0) { [self] in end(losingPower: false) }
        }
    }

    /// Starts it, and runs until it listens or has ended.
    func awaitStart() {
        start()
        world.run(for: .seconds(10)) { process != nil || machine.lifetime == nil }
    }

    private func settings(on platform: SimulatedPlatform) -> ProcessSettings {
        var settings = ProcessSettings(.host, world.template)
        settings.node.id = id
        settings.node.applicationVersion = version
        settings.node.acceptsChangedReplay = acceptsChangedReplay
        settings.node.raisesClusterVersion = !holdsVersion
        settings.node.environment.supportedVersion = clusterVersion
        settings.system = platform.system
        settings.directory = "/data"
        settings.hosts = world.addresses.filter { !machine.strangers.contains($0.key) }
        settings.origin = .bootstrap
        settings.rejoins = true
        settings.maximumRejoinCount = 100
        settings.maximumEffectCount = 4
        settings.endsAfterHang = true
        return settings
    }

    func openMarks(build: String) -> ProcessMarks {
        ProcessMarks(marksFile.memory, owner: marksFile, build: build, boot: [1])
    }

    // MARK: The program

    private func runProgram(on host: ActorHost<SimulatedBank>, _ platform: SimulatedPlatform) async throws {
        guard let server = platform.server, !machine.isStopping else { return }
        host.onEffect(of: BankAccount.self) { [self] transfer, _, key, _ in
            try await announce(transfer, key: key, on: platform.tasks)
        }
        host.onEffect(of: Kiosk.self) { [self] order, _, _, _ in
            world.releases.noteAttempt(of: order)
            throw RaftError(.unavailable, "the supplier declines")
        }
        host.onEffect(of: Payroll.self) { [self] effect, _, key, _ in
            try await world.program.payrollPartner.perform(effect, key: key, on: platform.tasks)
        }
        let connections = server.routers(over: HostMethods.relay)()
        let client = try ActorClient<SimulatedBank> { [teller = world.teller] in connections.makeRouter(for: teller) }
        gateway = client
        await platform.tasks.wait(isCancellable: true) { done in endProgram = { done(()) } }
        gateway = nil
        await client.close()
        await connections.close()
    }

    private func announce(_ transfer: Int, key: String, on tasks: SimulatedTasks) async throws {
        guard tasks.lifetime.isAlive else { throw CancellationError() }
        effectCount += 1
        defer { effectCount -= 1 }
        repeat { try await tasks.pause(.nanoseconds(world.time(upTo: 50))) } while world.program.isPartnerSlow
        guard !world.chance(10) else { throw RaftError(.unavailable, "the outside world does not answer") }
        if !isOfOldGeneration, !world.ledger.announce(transfer, as: key) {
            world.fail("M6", "the effect of transfer \(transfer) has two keys")
        }
    }

    // MARK: Ending

    /// Stops in an orderly way.
    func stop() {
        guard machine.lifetime != nil else { return }
        machine.isStopping = true
        if let end = endProgram.take() { end() }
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
        end(losingPower: losingPower)
    }

    private func end(losingPower: Bool) {
        marksFile = marksAtTrap.take() ?? MappedFile(copying: marksFile)
        if losingPower { marksFile = MappedFile() }
        machine.crash(losingPower: losingPower)
        slowQueryCount = 0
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
        isOfOldGeneration = false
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

extension ApplicationEngine {
    var status: NodeStatus { raft.status }
}
