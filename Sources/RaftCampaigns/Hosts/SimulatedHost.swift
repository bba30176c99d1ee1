internal import Logging
internal import Raft
internal import RaftGroups
internal import RaftStorage

/// A machine that runs a ``GroupHost`` on a simulated disk. A crash ends all its groups.
final class SimulatedHost: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let id: NodeID
    private(set) var fileSystem = SimulatedFileSystem()
    private(set) var host: GroupHost<Chain>?
    private(set) var lifetime: ProcessLifetime?
    /// Tells its current disk from the others that it has had.
    private(set) var diskNumber = 0
    private var diskCount = 0
    /// Whether a fault may stop its log, or keep it from starting.
    var isExcused = false
    /// The groups whose state machine fails at the next command, or has.
    var failingGroups: Set<String> = []
    /// The hosts that its program does not name.
    var strangers: Set<NodeID> = []
    private(set) var isStopping = false
    private unowned let world: HostSimulation
    private let clock: NodeClock
    private var station: HostWires.Station?
    private var loops: [SimulatedLoop] = []
    private var disk: SimulatedLoop?
    /// The loop of each state machine, in the order of their starts.
    private(set) var applyLoops: [SimulatedLoop] = []
    /// How many state machines hang from their start, in each run.
    var hangingStartCount = 0

    init(_ id: NodeID, in world: HostSimulation) {
        (self.id, self.world) = (id, world)
        clock = NodeClock(scheduler: world.scheduler, offset: Int64(world.random.next() % 1_000_000_000_000))
        clock.drift(partsPerMillion: Int(world.random.next() % 2000) - 1000)
    }

    var isAwake: Bool { lifetime?.isPaused == false && !isStopping }

    /// The replicas, in the order of their names.
    var groups: [(name: String, group: GroupHost<Chain>.Group)] {
        (host?.allGroups ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    private func makeLoop(_ latency: ClosedRange<Int64>, _ lifetime: ProcessLifetime) -> SimulatedLoop {
        loops.append(
            SimulatedLoop(
                scheduler: world.scheduler, lifetime: lifetime, clock: clock, latency: latency,
                seed: world.random.next()))
        return loops[loops.count - 1]
    }

    private func makeApplyLoop(_ lifetime: ProcessLifetime) -> SimulatedLoop {
        let loop = makeLoop(10_000...1_000_000, lifetime)
        applyLoops.append(loop)
        if applyLoops.count <= hangingStartCount { loop.hang(nanoseconds: 1_000_000_000_000) }
        return loop
    }

    func start() {
        guard lifetime == nil else { return }
        let lifetime = ProcessLifetime(node: id)
        self.lifetime = lifetime
        world.wires.dark.remove(id)
        failingGroups = []
        let (loop, disk) = (makeLoop(1_000...20_000, lifetime), makeLoop(50_000...2_000_000, lifetime))
        let station = HostWires.Station(lifetime, loop, world.wires)
        (self.station, self.disk) = (station, disk)
        let other: @Sendable () -> any Loop = { [unowned self] in makeLoop(10_000...1_000_000, lifetime) }
        var template = world.template
        template.id = id
        var settings = world.settings
        settings.zone = world.zone(of: id)
        do {
            let directory = try DataDirectory.open(
                "/data", cluster: SharedLog.identity(of: template.cluster), node: id, mode: .create,
                fileSystem: fileSystem,
                using: &world.random)
            host = try GroupHost(
                settings, template: template, hosts: world.addresses.filter { !strangers.contains($0.key) },
                directory: directory, network: station,
                loops: .init(
                    loop: loop, disk: disk, preparation: world.seed % 2 == 0 ? other() : nil,
                    apply: { [unowned self] in makeApplyLoop(lifetime) },
                    reads: other, builds: other),
                seed: world.random.next(),
                logger: Logger(label: "simulation") { [id, say = world.say] _ in SimulatedLog(node: id, say) },
                machine: { [unowned self] in machine(of: $0) }, failed: { [unowned self] in failed($0) })
            if let host { world.safety?.observe(host) }
            host?.start {}
        } catch {
            if !isExcused { world.fail("H4", "host \(id) did not start: \(error)") }
            crash(losingPower: false)
        }
    }

    private func machine(of group: String) -> sending Chain {
        var chain = Chain()
        chain.report = { [unowned self] command, count, hash in
            if failingGroups.contains(group) { throw RaftError(.stateMachine, "a fault makes the state machine fail") }
            if world.hasOneHistoryPerName { world.checker.applied(command, count, hash, in: group, on: id) }
        }
        return chain
    }

    private func failed(_ error: RaftError) {
        if !isExcused { world.fail("H4", "the log of host \(id) has failed: \(error)") }
        stop()
    }

    /// Stops as a program does.
    func stop() {
        guard let lifetime, !isStopping else { return }
        isStopping = true
        host?.stop { [unowned self] in
            world.scheduler.schedule(after: 0, lifetime: lifetime) { [self] in crash(losingPower: false) }
        }
    }

    func crash(losingPower: Bool) {
        guard let lifetime = lifetime.take() else { return }
        lifetime.isAlive = false
        if losingPower { world.wires.dark.insert(id) }
        if let station = station.take() { world.wires.remove(station, hasPower: !losingPower) }
        host.take()?.abandon()
        for loop in loops { loop.end() }
        (loops, applyLoops, disk, isStopping) = ([], [], nil, false)
        if losingPower { fileSystem.crash(using: &world.random) } else { fileSystem.killProcess() }
    }

    func loseDisk() {
        crash(losingPower: false)
        fileSystem.loseEverything()
        diskCount += 1
        diskNumber = diskCount
    }

    /// Runs `body` while the host has an empty disk, and then gives it its own back. The host is down afterwards.
    func withoutDisk(_ body: () throws -> Void) rethrows {
        crash(losingPower: false)
        let own = (fileSystem, diskNumber)
        fileSystem = SimulatedFileSystem()
        loseDisk()
        try body()
        crash(losingPower: false)
        fileSystem.erase()
        (fileSystem, diskNumber) = own
    }

    /// The files of its log, oldest first.
    var segments: [String] {
        ((try? fileSystem.list("/data/log")) ?? []).filter { $0.hasSuffix(".segment") }.sorted().map {
            "/data/log/\($0)"
        }
    }

    /// Holds up the work that its replicas do beside the log: snapshots, reads and commands.
    func hangReplicas(nanoseconds: Int64) { for loop in loops.dropFirst(2) { loop.hang(nanoseconds: nanoseconds) } }

    func hangDisk(nanoseconds: Int64) { disk?.hang(nanoseconds: nanoseconds) }
}
