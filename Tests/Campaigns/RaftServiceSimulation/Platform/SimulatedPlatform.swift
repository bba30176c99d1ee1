internal import RaftStorage

/// One process of a ``ServiceHost``, from its start to its end.
final class SimulatedPlatform: HostPlatform, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias Node = ServiceHost.Node

    unowned let host: ServiceHost
    let lifetime: ProcessLifetime
    let loops: HostLoops
    let network: any HostNetwork
    let tasks: SimulatedTasks
    /// Both are nil while the directory is not open.
    private(set) var resources: SimulatedResources?
    private(set) var server: GroupServer<Node>?

    init(on host: ServiceHost) {
        let machine = host.machine
        let process = machine.beginProcess()
        self.host = host
        lifetime = process.lifetime
        network = process.network
        loops = machine.makeHostLoops(process.loop, disk: process.disk, for: lifetime)
        tasks = SimulatedTasks(of: lifetime, on: process.loop, in: host.world)
        machine.endTasks = { [self] in
            tasks.end()
            closed()
        }
    }

    var system: ProcessSystem {
        var system = ProcessSystem()
        system.fileSystem = host.machine.fileSystem
        system.build = "\(host.build)"
        system.code = nil
        system.wallClock = { [tasks] in .seconds(1_893_456_000) + tasks.now }
        system.randomNumber = tasks.randomNumber
        system.residentBytes = { [unowned host] in host.memory.rawValue << 20 }
        system.memoryLimit = { ServiceHost.Memory.limit << 20 }
        system.trimMemory = {}
        return system
    }

    func open(_ settings: ProcessSettings, logger: Logger, prepare: (inout NodeStart) throws(RaftError) -> Void)
        throws(RaftError) -> any HostResources
    {
        guard lifetime.isAlive else { throw RaftError(.stopped, "the process was killed") }
        let opened = try SimulatedResources(settings, settings.beginStart(prepare), logger: logger, on: self)
        resources = opened
        return opened
    }

    func runStandIn(
        _ settings: ProcessSettings, reason: String, for time: Duration, logger: Logger, _ make: MakeStandIn
    )
        async -> Bool
    {
        var standIn: DamagedHost?
        let hasAgreed = await tasks.wait(isCancellable: true) { (done: @escaping @Sendable (Bool) -> Void) in
            standIn = make(network, loops.loop) { done(true) }
            standIn?.start()
            tasks.later(time.nanoseconds) { done(false) }
        }
        await tasks.wait(isCancellable: false) { stopped in standIn?.stop { stopped(()) } }
        host.machine.stopListening()
        return hasAgreed == true
    }

    func assembled(_ server: GroupServer<Node>) {
        self.server = server
        host.machine.host = server.host
    }

    func closed() {
        resources = nil
        server = nil
    }
}
