package import Logging
package import Raft
package import RaftGroups
internal import RaftStorage

/// A machine that runs a ``GroupHost`` on a simulated disk. A crash ends all its groups.
package final class SimulatedMachine<Machine: StateMachine, World: HostSurroundings>: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    package let id: NodeID
    package private(set) var fileSystem = SimulatedFileSystem()
    package var host: GroupHost<Machine>?
    package private(set) var lifetime: ProcessLifetime?
    /// Tells its current disk from the others that it has had.
    private(set) var diskNumber = 0
    private var diskCount = 0
    /// Whether a fault may stop its log, or keep it from starting.
    package var isExcused = false
    /// The groups whose state machine fails at the next command, or has.
    var failingGroups: Set<String> = []
    /// The hosts that its program does not name.
    package var strangers: Set<NodeID> = []
    package var isStopping = false
    /// Ends the tasks of the process at its crash. Nothing that they do then reaches the disk or the network.
    package var endTasks: (() -> Void)?
    unowned let world: World
    private let clock: NodeClock
    private var station: HostWires.Station?
    private var loops: [SimulatedLoop] = []
    private var disk: SimulatedLoop?
    /// The loop of each state machine, in the order of their starts.
    private(set) var applyLoops: [SimulatedLoop] = []
    /// How many state machines hang from their start, in each run.
    package var hangingStartCount = 0

    package init(_ id: NodeID, in world: World) {
        self.id = id
        self.world = world
        clock = NodeClock(scheduler: world.scheduler, offset: Int64(world.random.next() % 1_000_000_000_000))
        clock.drift(partsPerMillion: Int(world.random.next() % 2000) - 1000)
    }

    package var isAwake: Bool { lifetime?.isPaused == false && !isStopping }

    /// The replicas, in the order of their names.
    package var groups: [(name: String, group: GroupHost<Machine>.Group)] {
        (host?.allGroups ?? [:]).sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// A line for each replica.
    package var replicaLines: [String] {
        groups.map { name, group in
            group.node.withStatus {
                "\(name) on host \(id): \($0.role)\($0.isResting ? ", rests" : ""), term \($0.currentTerm), log \($0.last), applied \($0.lastApplied), \($0.configuration.map { "\($0)" } ?? "no members")"
            }
        }
    }

    /// Whether it leads a group, and another host can hear that.
    func isHeard(leading group: String, by follower: NodeID) -> Bool {
        guard world.wires.canReach(id, follower), lifetime?.isPaused == false else { return false }
        return host?.group(group)?.node.withStatus { $0.role == .leader } == true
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

    /// Another thread of the running process.
    package func makeLoop(for lifetime: ProcessLifetime) -> any Loop { makeLoop(10_000...1_000_000, lifetime) }

    package var logger: Logger {
        Logger(label: "simulation") { [id, say = world.say] _ in SimulatedLog(node: id, say) }
    }

    /// Begins a process. Set ``host`` once it has one.
    package func beginProcess() -> (lifetime: ProcessLifetime, loop: any Loop, disk: any Loop, network: any HostNetwork)
    {
        let lifetime = ProcessLifetime(node: id)
        self.lifetime = lifetime
        world.wires.dark.remove(id)
        failingGroups = []
        let loop = makeLoop(1_000...20_000, lifetime)
        let disk = makeLoop(50_000...2_000_000, lifetime)
        let station = HostWires.Station(lifetime, loop, world.wires)
        self.station = station
        self.disk = disk
        return (lifetime, loop, disk, station)
    }

    package func makeHostLoops(_ loop: any Loop, disk: any Loop, for lifetime: ProcessLifetime) -> HostLoops {
        let other: @Sendable () -> any Loop = { [unowned self] in makeLoop(for: lifetime) }
        return HostLoops(
            loop: loop, disk: disk, preparation: world.seed % 2 == 0 ? other() : nil,
            apply: { [unowned self] in makeApplyLoop(lifetime) }, reads: other, builds: other)
    }

    /// Ends the connections of the process, and refuses new ones until its network is started again.
    package func stopListening() { if let station { world.wires.remove(station, hasPower: true) } }

    /// Begins a process with a bare ``host``, and does not start that.
    func boot(
        _ settings: HostConfiguration, hosts: [NodeID: String], machine: @escaping @Sendable (String) -> sending Machine
    ) {
        let process = beginProcess()
        var template = world.template
        template.id = id
        do {
            let directory = try DataDirectory.open(
                "/data", cluster: SharedLog.identity(of: template.cluster), node: id, mode: .create,
                fileSystem: fileSystem, using: &world.random)
            host = try GroupHost(
                settings, template: template, hosts: hosts.filter { !strangers.contains($0.key) }, directory: directory,
                network: process.network, loops: makeHostLoops(process.loop, disk: process.disk, for: process.lifetime),
                seed: world.random.next(), logger: logger, machine: machine, failed: { [unowned self] in failed($0) })
        } catch {
            if !isExcused { world.fail("H4", "host \(id) did not start: \(error)") }
            crash(losingPower: false)
        }
    }

    private func failed(_ error: RaftError) {
        if !isExcused { world.fail("H4", "the log of host \(id) has failed: \(error)") }
        stop()
    }

    /// Stops as a program does.
    package func stop() {
        guard let lifetime, !isStopping else { return }
        isStopping = true
        host?.stop { [unowned self] in
            world.scheduler.schedule(after: 0, lifetime: lifetime) { [self] in crash(losingPower: false) }
        }
    }

    package func crash(losingPower: Bool) {
        guard let lifetime = lifetime.take() else { return }
        lifetime.isAlive = false
        if losingPower { world.wires.dark.insert(id) }
        if let station = station.take() { world.wires.remove(station, hasPower: !losingPower) }
        host.take()?.abandon()
        if let endTasks = endTasks.take() {
            fileSystem.stop(afterChanges: 0)
            endTasks()
        }
        for loop in loops { loop.end() }
        loops = []
        applyLoops = []
        disk = nil
        isStopping = false
        if losingPower { fileSystem.crash(using: &world.random) } else { fileSystem.killProcess() }
    }

    package func loseDisk() {
        crash(losingPower: false)
        fileSystem.loseEverything()
        diskCount += 1
        diskNumber = diskCount
    }

    /// Runs `body` while the host has an empty disk, and then gives it its own back. The host is down afterwards.
    package func withoutDisk(_ body: () throws -> Void) rethrows {
        crash(losingPower: false)
        let ownFiles = fileSystem
        let ownNumber = diskNumber
        fileSystem = SimulatedFileSystem()
        loseDisk()
        try body()
        crash(losingPower: false)
        fileSystem.erase()
        fileSystem = ownFiles
        diskNumber = ownNumber
    }

    /// The files of its log, oldest first.
    package var segments: [String] {
        ((try? fileSystem.list("/data/log")) ?? []).filter { $0.hasSuffix(".segment") }.sorted().map {
            "/data/log/\($0)"
        }
    }

    /// Holds up the work that its replicas do beside the log: snapshots, reads and commands.
    func hangReplicas(nanoseconds: Int64) { for loop in loops.dropFirst(2) { loop.hang(nanoseconds: nanoseconds) } }

    package func hangDisk(nanoseconds: Int64) { disk?.hang(nanoseconds: nanoseconds) }
}
