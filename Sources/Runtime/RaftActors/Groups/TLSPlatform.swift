package import RaftStorage

/// Runs a host with threads, real files and mutual TLS.
package struct TLSPlatform<Engine: ServingEngine>: HostPlatform {
    package init() {}

    package func open(
        _ settings: ProcessSettings, logger: Logger, prepare: (inout NodeStart) throws(RaftError) -> Void
    ) async throws(RaftError) -> any HostResources {
        try await SharedServices.open(settings, logger: logger, prepare: prepare) { shared, start in
            TLSResources(shared, template: start.settings)
        }
    }

    package func runStandIn(
        _ settings: ProcessSettings, reason: String, for time: Duration, logger: Logger, _ make: MakeStandIn
    ) async throws(RaftError) -> Bool {
        try await RejoinWait.run(settings, reason: reason, for: time, logger) { wait, agreed in
            let wire = HostWire(settings, wait.routes, wait.server, wait.peerServer, wait.loop)
            let host = make(TLSHostNetwork(wire: wire), wait.loop, agreed)
            host.start()
            return { await withCheckedContinuation { stopped in host.stop { stopped.resume() } } }
        }
    }

    package func assembled(_ server: GroupServer<Engine>) {}
}

private struct TLSResources: HostResources {
    let template: Configuration
    let loops: HostLoops
    let makeClientLoop: @Sendable () -> any Loop
    let runtime = ClientRuntime()
    private let base: SharedServices
    private let wire: HostWire

    init(_ shared: SharedServices, template: Configuration) {
        base = shared
        self.template = template
        wire = HostWire(shared.settings, shared.routes, shared.server, shared.peerServer, shared.loop)
        // Each replica keeps a timer on its loop of the first pool.
        let timers = GridLoop(shared.loop)
        let threads = shared.settings.threads
        let disk = ThreadLoop(name: "raft-disk")
        let apply = WorkerPool(
            name: "raft-apply", threadCount: threads.applyingCount, processorCount: threads.processorCount,
            timers: timers)
        let reads = WorkerPool(name: "raft-reads", threadCount: 2, timers: timers)
        let calls = WorkerPool(name: "raft-clients", threadCount: threads.decodingCount, timers: timers)
        let builds = WorkerPool(
            name: "raft-builds", threadCount: threads.buildingCount, isBackground: true, deadline: .seconds(30),
            timers: timers)
        shared.onClose {
            for pool in [apply, reads, calls, builds] { pool.stop() }
            timers.end()
            disk.stop()
        }
        makeClientLoop = calls.makeLoop
        loops = HostLoops(
            loop: shared.loop, disk: disk, preparation: shared.preparation, apply: apply.makeLoop,
            reads: reads.makeLoop, builds: builds.makeLoop)
    }

    var services: any ProcessServices { base }
    var shared: SharedServices? { base }
    var network: any HostNetwork { TLSHostNetwork(wire: wire) }

    var dial: HostCalls.Dial {
        { [wire] host, address, timeout, done in
            wire.connect(to: host, at: address, timeout: timeout) { result in done(result.map { $0 }) }
        }
    }

    func serve(_ method: Method, _ handler: @escaping ServiceTable.Handler) { wire.serve(method, handler) }

    func wait<Value: Sendable>(for begin: (@escaping @Sendable (Value) -> Void) -> Void) async -> Value? {
        await withCheckedContinuation { task in begin { task.resume(returning: $0) } }
    }

    func close() async { await base.close() }
}

extension HostWire {
    fileprivate convenience init(
        _ settings: ProcessSettings, _ routes: PeerRoutes, _ server: RPCServer, _ peerServer: RPCServer?,
        _ loop: NIOLoop
    ) {
        self.init(
            server: server, peerServer: peerServer, routes: routes,
            admitted: settings.acceptsUnlistedHosts ? nil : Set(settings.hosts.keys), loop: loop,
            limits: settings.limits)
    }
}
