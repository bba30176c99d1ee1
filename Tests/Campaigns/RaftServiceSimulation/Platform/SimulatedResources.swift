internal import RaftStorage

/// Gives a `GroupServer` the loops, the files and the network of a simulated machine.
final class SimulatedResources: HostResources, ProcessServices, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    let settings: ProcessSettings
    let template: Configuration
    let directory: DataDirectory
    let principal: Principal
    let audit: AuditLog
    let callers = CallerCheck([]) { _, _ in }
    let logger: Logger
    let fileLoop: any Loop
    let traps = Locked<TrapLedger?>(nil)
    private let platform: SimulatedPlatform
    /// Nil unless the host listens.
    private var forClients: ServiceTable?
    private var forHosts = ServiceTable()
    private var holds: HoldExchange?
    private var repeatsTasks = true
    private var closingSteps: [() -> Void] = []

    init(_ settings: ProcessSettings, _ start: NodeStart, logger: Logger, on platform: SimulatedPlatform)
        throws(RaftError)
    {
        let node = settings.node
        var generator = settings.system
        self.settings = settings
        self.logger = logger
        self.platform = platform
        template = start.settings
        principal = try Principal(cluster: node.cluster, node: node.id)
        audit = try AuditLog(nil, node: node.id, logger: logger, timers: platform.loops.loop)
        fileLoop = platform.host.machine.makeLoop(for: platform.lifetime)
        directory = try DataDirectory.open(
            settings.directory, cluster: SharedLog.identity(of: node.cluster), node: node.id, mode: .create,
            fileSystem: settings.system.fileSystem, using: &generator)
        forHosts.register(PeerMethods.revocations) { [weak self] in self?.swapHolds($0) }
    }

    var services: any ProcessServices { self }
    var shared: SharedServices? { nil }

    // MARK: Threads

    var loops: HostLoops { platform.loops }
    var nodeLoop: any Loop { loops.loop }
    var makeClientLoop: @Sendable () -> any Loop { loops.reads }
    var runtime: ClientRuntime { platform.tasks.runtime }

    func lazyThread(named name: String) -> @Sendable () -> any Loop { { [fileLoop] in fileLoop } }

    func wait<Value: Sendable>(for begin: (@escaping @Sendable (Value) -> Void) -> Void) async -> Value? {
        await platform.tasks.wait(isCancellable: false, for: begin)
    }

    func every(_ interval: Duration, atOnce: Bool, _ body: @escaping @Sendable () -> Void) {
        nodeLoop.after(
            atOnce ? .zero : interval,
            Block { [self] in
                guard repeatsTasks else { return }
                body()
                every(interval, atOnce: false, body)
            })
    }

    // MARK: The network

    var network: any HostNetwork { platform.network }
    var isListening: Bool { forClients != nil }

    var dial: HostCalls.Dial {
        { [unowned world = platform.host.world, tasks = platform.tasks, principal] host, _, timeout, done in
            world.calls.dial(host, from: tasks, as: principal, within: timeout, done)
        }
    }

    func serve(clients: ServiceTable) { forClients = clients }

    func serve(_ method: Method, _ handler: @escaping ServiceTable.Handler) {
        if method.id != HostMethods.relay.id || platform.host.world.hostsRelayCalls {
            forHosts.register(method, handler)
        }
    }

    /// Nil unless the host listens.
    func service(for caller: Principal) -> DirectService? {
        forClients.map { DirectService(caller.role == .peer ? forHosts : $0, principal: caller) }
    }

    /// Real reports travel with the revocations.
    func carry(_ holds: HoldExchange) {
        guard let host = platform.server?.host, let ledger = traps.withLock({ $0 }) else { return }
        self.holds = holds
        let calls = HostCalls(from: host, dial)
        let hasAsked = Locked(false)
        every(HoldExchange.interval, atOnce: true) {
            // Reports between hosts that hold nothing change nothing, and would only slow the simulation.
            let isFirst = !hasAsked.withLock { exchange(&$0, with: true) }
            for other in host.knownHosts where isFirst || ledger.hasQuarantines {
                calls.call(other, PeerMethods.revocations, holds.report(for: other), within: .seconds(2)) { answer in
                    if let report = try? answer.get() { holds.receive(report, from: other) }
                }
            }
        }
    }

    private func swapHolds(_ call: ServerCall) {
        guard let holds, let other = call.principal.node else { return call.respond([]) }
        holds.receive(call.request, from: other)
        call.respond(holds.report(for: other))
    }

    // MARK: Traps and ends

    func openMarks(build: String) -> ProcessMarks? { platform.host.openMarks(build: build) }
    /// The program calls ``ServiceHost/trap()`` in place of a signal.
    func listenForTraps() -> @Sendable () -> Void { {} }

    func endProcess(after delay: Duration) {
        platform.tasks.later(delay.nanoseconds) { [unowned host = platform.host] in host.crash(losingPower: false) }
    }

    func stopTasks() { repeatsTasks = false }
    func onClose(_ step: @escaping @Sendable () -> Void) { closingSteps.append(step) }

    func close() {
        stopTasks()
        forClients = nil
        forHosts = ServiceTable()
        platform.closed()
        guard platform.lifetime.isAlive else { return }
        for step in closingSteps.reversed() { step() }
        directory.close()
    }
}
