internal import RaftStorage

/// A ``GroupHost`` on ``SharedServices``, with the threads and the connections that its groups share.
final class GroupServer<Node: ServingNode>: Sendable {
    typealias Machine = Node.Replicated

    let host: GroupHost<Machine>
    /// Yields the error after which the host must stop: its log cannot be written, or a restore has superseded it.
    let failures: AsyncStream<RaftError>
    let wire: HostWire

    let replicas: LocalReplicas<Node>
    /// Runs the program's code for the calls of clients.
    let clientThreads: WorkerPool
    let callMonitor: CallMonitor?
    private let clients: GroupClientService<Node>
    /// Nil unless the host runs actors.
    private let memory: MemoryMonitor<Node>?
    private let hooks: HostHooks<Machine>
    private let replays: HostReplayChecks
    let shared: SharedServices
    private let disk = ThreadLoop(name: "raft-disk")

    /// Opens everything, and starts nothing yet. After an error nothing is left open.
    static func open(
        _ settings: ProcessSettings, _ configuration: HostConfiguration, logger: Logger,
        rules: ClientRules<Node.Served>, machine: @escaping @Sendable (_ group: String) throws -> sending Machine
    ) async throws(RaftError) -> GroupServer {
        try rules.validate()
        try configuration.validate()
        try settings.checkForHost()
        guard settings.backup == nil || Machine.makesSnapshots else {
            throw RaftError(
                .invalidConfiguration, "backups need snapshots, and \(Machine.self) makes none; make it Codable")
        }
        var configuration = configuration
        configuration.rejoins = settings.rejoins
        configuration.fitEntries(intoSystemLimit: ProcessMemory.systemLimit)
        let rejoiner = try Rejoiner(settings, logger: logger)
        while true {
            do throws(RaftError) {
                let server = try await SharedServices.open(settings, logger: logger, prepare: rejoiner.prepare) {
                    shared, start throws(RaftError) in
                    try GroupServer(start.settings, configuration, shared, rules: rules, machine: machine)
                }
                try await server.tryProgram()
                try await server.checkRelease()
                return server
            } catch {
                let failure = error.advising(host: settings.node.id)
                // Without a layout nobody can tell a host all the groups that it had, and without a planner nobody refills it.
                guard let layout = configuration.layout, configuration.movesActorGroups else { throw failure }
                try await rejoiner.wait(after: failure, upTo: .seconds(10)) { wait, agreed in
                    let network = TLSHostNetwork(
                        wire: HostWire(settings, wait.routes, wait.server, wait.peerServer, wait.loop))
                    let host = DamagedHost(
                        layout, template: settings.node, hosts: settings.hosts, network: network, on: wait.loop,
                        reason: wait.reason, logger: logger, agreed: agreed)
                    host.start()
                    return { await withCheckedContinuation { stopped in host.stop { stopped.resume() } } }
                }
            }
        }
    }

    private init(
        _ template: Configuration, _ configuration: HostConfiguration, _ shared: SharedServices,
        rules: ClientRules<Node.Served>, machine: @escaping @Sendable (_ group: String) throws -> sending Machine
    ) throws(RaftError) {
        let (settings, directory, loop, logger) = (shared.settings, shared.directory, shared.loop, shared.logger)
        var template = template
        if directory.isNew, configuration.layout == nil || !configuration.movesActorGroups {
            logger.notice(
                "made a new data directory \(directory.path). If host \(template.id) had replicas, `raft group list` shows them as missing; bring them back with `raft group replace-host \(template.id) \(template.id)`"
            )
        }
        try shared.watchProgram(&template, hasGroups: true)
        wire = HostWire(settings, shared.routes, shared.server, shared.peerServer, loop)
        // Each replica keeps a timer on its loop of the first pool.
        let timers = GridLoop(loop)
        let threads = settings.threads
        let apply = WorkerPool(
            name: "raft-apply", threadCount: threads.applyingCount, processorCount: threads.processorCount,
            timers: timers)
        let reads = WorkerPool(name: "raft-reads", threadCount: 2, timers: timers)
        let calls = WorkerPool(name: "raft-clients", threadCount: threads.decodingCount, timers: timers)
        clientThreads = calls
        let builds = WorkerPool(
            name: "raft-builds", threadCount: threads.buildingCount, isBackground: true, deadline: .seconds(30),
            timers: timers)
        shared.onClose { [disk] in
            for pool in [apply, reads, calls, builds] { pool.stop() }
            timers.end()
            disk.stop()
        }
        let loops = GroupHost<Machine>.Loops(
            loop: loop, disk: disk, preparation: shared.preparation, apply: apply.makeLoop, reads: reads.makeLoop,
            builds: builds.makeLoop)
        let (failures, failed) = AsyncStream.makeStream(of: RaftError.self)
        (self.shared, self.failures) = (shared, failures)
        host = try GroupHost(
            configuration, template: template, hosts: settings.hosts, directory: directory,
            network: TLSHostNetwork(wire: wire),
            loops: loops, seed: .random(in: .min ... .max), logger: logger, machine: machine,
            failed: { failed.yield($0) })
        template.environment.traps?.onTrap.set { [weak host] in
            host?.drain(true, within: .seconds(1), HostCall { _ in })
        }
        replays = HostReplayChecks(shared)
        replicas = LocalReplicas(makeClientLoop: calls.makeLoop) { [replays, weak host] plan throws(RaftError) in
            var configuration = plan.configuration
            configuration.environment.isOnHostOfDrill = host?.generation.isDrill == true
            configuration.environment.replayCheck = replays.check(of: plan.incarnation)
            return try Node.make(configuration, on: plan.loop, logger: plan.logger, makeNode: plan.makeNode)
        }
        memory =
            configuration.layout == nil
            ? nil
            : MemoryMonitor(replicas, host.memoryPressure, chosenLimit: configuration.memoryLimitBytes, logger: logger)
        var hooks = HostHooks<Machine>(owner: replicas)
        hooks.onSuperseded = { [generation = shared.generation] in failed.yield(generation.superseded(by: $0)) }
        self.hooks = hooks
        callMonitor = CallMonitor(rules.actorCalls, shared)
        clients = GroupClientService(
            host, replicas, rules, calls: TLSHostCalls(host: host, wire: wire),
            waits: TLSHostCalls(host: host, wire: wire), audit: shared.audit, timers: loop,
            exporter: ActorExporter(thread: shared.lazyThread(named: "raft-exports")),
            monitor: callMonitor)
    }

    private func tryProgram() async throws(RaftError) {
        try await checkData { [host, replays] in
            try host.loadSkippedEntries()
            try host.tryProgram { replays.trial(of: $0, version: host.template.applicationVersion) }
        }
    }

    /// Runs a check on the disk's thread, and closes everything if the program does not fit the data.
    private func checkData(_ check: @escaping @Sendable () throws -> Void) async throws(RaftError) {
        let refusal: RaftError? = await withCheckedContinuation { tried in
            disk.post(
                Block { [host] in
                    do {
                        try check()
                        tried.resume(returning: nil)
                    } catch {
                        host.log.close()
                        tried.resume(returning: RaftError(error, or: .stateMachine))
                    }
                })
        }
        guard let refusal else { return }
        await shared.close()
        throw refusal
    }

    /// Closes everything if the program does not fit the last one, or those of the other hosts.
    private func checkRelease() async throws(RaftError) {
        let check = ReleaseCheck(of: Node.self, initial: nil, shared.settings, logger: shared.logger)
        do {
            try check.compareWithEarlier(hasData: !host.log.contents.replicas.isEmpty)
            // The settings of a drill may list the hosts of production.
            if !host.generation.isDrill { try await check.compareWithHosts(on: wire) }
        } catch {
            await withCheckedContinuation { closed in
                disk.post(
                    Block { [host] in
                        host.log.close()
                        closed.resume()
                    })
            }
            await shared.close()
            throw error
        }
        // Last, because the comparison of types names a mistake more exactly.
        try await checkData { [host, replays] in
            try host.rehearse { replays.rehearsal(of: $0, version: host.template.applicationVersion) }
        }
        check.accept()
        wire.serve(HostMethods.release, check.serve)
    }

    /// Serves ``HostMethods/inGroup`` to this host's own program, and ``HostMethods/relay`` for its HTTP clients.
    var localCalls: DirectService {
        var table = ServiceTable()
        table.register(HostMethods.inGroup, clients.serveHost)
        table.register(HostMethods.relay, clients.serveRelayed)
        return DirectService(table, principal: shared.principal)
    }

    /// Returns once all replicas have started. Call ``close()`` in the end.
    func start() async {
        shared.server.announce { [weak host] in host?.clusterGeneration }
        shared.serve(clients: clients.table)
        wire.serve(HostMethods.inGroup, clients.serveHost)
        wire.serve(HostMethods.relay, clients.serveRelayed)
        let backupService = HostBackupService(host, TLSHostCalls(host: host, wire: wire)) { [replicas] in
            replicas[$0]?.batchReceiver
        }
        for method in backupService.methods { wire.serve(method, backupService.serve) }
        shared.every(.seconds(20)) { [replays, log = host.log, thread = shared.preparation] in
            thread.post(Block { replays.flush(for: log) })
        }
        shared.serve(admin: GroupService(host, replicas, clients, shared).table)
        await withCheckedContinuation { started in
            host.start(hooks) { started.resume() }
            // By then it has recalled the other hosts.
            shared.loop.post(Block { [host, shared] in shared.releaseClients(afterHearing: host.knownHosts.count) })
        }
        if let memory {
            memory.start(on: shared)
        } else {
            shared.repeatForMetrics { [replicas] in replicas.measureStates() }
        }
        shared.exchangeHolds { [weak host] in host.map { HoldExchange.Cluster(of: $0) } }
        shared.maintain(HostStore(host: host, replicas: replicas, memory: memory, disk: disk, backups: backupService))
    }

    /// Reads the certificates again, and reopens the audit log.
    func reload(_ cause: String) {
        shared.reloadCertificates(cause)
        shared.audit.reopen()
    }

    /// Hands the leaderships over, and closes everything. The directory can then be opened again.
    func close() async {
        shared.stopTasks()
        if Node.Served.self is any Application.Type {
            await withCheckedContinuation { made in host.makeLastSnapshots { made.resume() } }
        }
        await withCheckedContinuation { stopped in host.stop { stopped.resume() } }
        replays.flush(for: host.log)
        await shared.close()
    }
}

extension GroupHost {
    /// Makes a change, and ends `call` with its result.
    func make(_ change: GroupChange, within timeout: Duration, _ call: HostCall) {
        switch change {
        case .create(let name, let hosts): create(name, on: hosts, within: timeout, call)
        case .move(let name, let source, let target): move(name, from: source, to: target, within: timeout, call)
        case .delete(let name, let force): delete(name, force: force, within: timeout, call)
        case .forget(let host): forget(host: host, within: timeout, call)
        case .retire(let host): retire(host: host, within: timeout, call)
        case .discard(let name): discard(name, within: timeout, call)
        case .recover(let name): recover(name, within: timeout, call)
        case .drain(let isWanted): drain(isWanted, within: timeout, call)
        }
    }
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

extension ProcessSettings {
    fileprivate func checkForHost() throws(RaftError) {
        try node.validate()
        guard node.skippedEntries.isEmpty else {
            throw RaftError(
                .invalidConfiguration,
                "configure has set skippedEntries \(node.skippedEntries.sorted()), and every group has entries with such ids; name the group in options.configuration.skippedEntries"
            )
        }
        let id = node.id
        guard hosts[id] != nil else {
            throw RaftError(
                .invalidConfiguration, "hosts names \(hosts.keys.sorted()), but not host \(id); add its own address")
        }
        for (host, address) in hosts.sorted(by: { $0.key < $1.key }) {
            var fault = MemberAddress(address).fault(anyPort: hosts.count == 1)
            if let other = hosts.first(where: { $0.key < host && $0.value == address })?.key {
                fault = "\(address) is the address of host \(other), too"
            }
            if host.rawValue == 0 || host == ClusterConfiguration.endMark || host.isReservedForRecords {
                fault = "this id is reserved"
            }
            if let fault { throw RaftError(.invalidConfiguration, "host \(host): \(fault)") }
        }
    }
}
