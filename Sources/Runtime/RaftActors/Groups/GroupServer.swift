internal import RaftStorage

/// The assembly of a host: a ``GroupHost``, its safeguards, and its services for clients and other hosts.
///
/// It has no socket, thread or clock of its own. A ``HostPlatform`` supplies those, so the simulator runs it unchanged.
package final class GroupServer<Engine: ServingEngine>: Sendable {
    package typealias Machine = Engine.Replicated

    package let host: GroupHost<Machine>
    package let replicas: LocalReplicas<Engine>
    package let backups: HostBackupService<Machine>
    /// Yields the error after which the host must stop: its log cannot be written, a restore has superseded it, or its
    /// program does not fit the data.
    let failures: AsyncStream<RaftError>
    private let failed: AsyncStream<RaftError>.Continuation
    let resources: any HostResources
    let callMonitor: CallMonitor?
    private let clients: GroupClientService<Engine>
    /// Nil unless the host runs actors.
    private let memory: MemoryMonitor<Engine>?
    private let hooks: HostHooks<Machine>
    private let replays: HostReplayChecks
    /// For the rare calls to other hosts.
    private let calls: HostCalls
    /// Nil without actors. Set when the release is checked, before any replica starts.
    private let readers = Locked<MessageReaders?>(nil)
    /// Set at the same time.
    private let shapes = Locked<ShapeCheck?>(nil)

    var messageReaders: MessageReaders? { readers.withLock { $0 } }

    private var services: any ProcessServices { resources.services }

    // MARK: Opening

    /// Opens everything, and starts nothing yet. After an error nothing is left open.
    static func open(
        _ settings: ProcessSettings, _ configuration: HostConfiguration, on platform: some HostPlatform<Engine>,
        logger: Logger, rules: ClientRules<Engine.Served>,
        machine: @escaping @Sendable (_ group: String) throws -> sending Engine.Served
    ) async throws(RaftError) -> GroupServer {
        try rules.validate()
        try configuration.validate()
        try settings.checkForHost()
        guard settings.backup == nil || Machine.makesSnapshots else {
            throw RaftError(
                .invalidConfiguration, "backups need snapshots, and \(Engine.Served.self) makes none; make it Codable")
        }
        var configuration = configuration
        configuration.rejoins = settings.rejoins
        configuration.fitEntries(intoSystemLimit: settings.system.memoryLimit())
        let rejoiner = try Rejoiner(settings, logger: logger)
        while true {
            var opened: (any HostResources)?
            do throws(RaftError) {
                let resources = try await platform.open(settings, logger: logger, prepare: rejoiner.prepare)
                opened = resources
                let server = try GroupServer(configuration, resources, rules: rules) {
                    Engine.replicating(try machine($0))
                }
                platform.assembled(server)
                try await server.checkRelease()
                return server
            } catch {
                await opened?.close()
                let failure = error.advising(host: settings.node.id)
                // Without a layout nobody can tell a host all the groups that it had, and without a planner nobody refills it.
                guard let layout = configuration.layout, configuration.movesActorGroups else { throw failure }
                try await rejoiner.wait(after: failure) { reason throws(RaftError) in
                    try await platform.runStandIn(settings, reason: reason, for: .seconds(10), logger: logger) {
                        network, loop, agreed in
                        DamagedHost(
                            layout, template: settings.node, hosts: settings.hosts, network: network, on: loop,
                            reason: reason, logger: logger, agreed: agreed)
                    }
                }
            }
        }
    }

    private init(
        _ configuration: HostConfiguration, _ resources: any HostResources, rules: ClientRules<Engine.Served>,
        machine: @escaping @Sendable (_ group: String) throws -> sending Machine
    ) throws(RaftError) {
        let services = resources.services
        let settings = services.settings
        let logger = services.logger
        var template = resources.template
        if services.directory.isNew, configuration.layout == nil || !configuration.movesActorGroups {
            logger.notice(
                "made a new data directory \(services.directory.path). If host \(template.id) had replicas, `raft group list` shows them as missing; bring them back with `raft group replace-host \(template.id) \(template.id)`"
            )
        }
        try services.watchProgram(&template, hasGroups: true)
        let (failures, failed) = AsyncStream.makeStream(of: RaftError.self)
        self.resources = resources
        self.failures = failures
        self.failed = failed
        host = try GroupHost(
            configuration, template: template, hosts: settings.hosts, directory: services.directory,
            network: resources.network, loops: resources.loops, seed: settings.system.randomNumber(), logger: logger,
            machine: machine, failed: { failed.yield($0) })
        template.environment.traps?.onTrap.set { [weak host] in
            host?.drain(true, within: .seconds(1), HostCall { _ in })
        }
        replays = HostReplayChecks(services)
        calls = HostCalls(from: host, resources.dial)
        replicas = LocalReplicas(makeClientLoop: resources.makeClientLoop) {
            [replays, readers, shapes, weak host] plan throws(RaftError) in
            var configuration = plan.configuration
            configuration.environment.isOnHostOfDrill = host?.generation.isDrill == true
            configuration.environment.messageReaders = readers.withLock { $0 }
            configuration.environment.shapes = shapes.withLock { $0 }
            configuration.environment.replayCheck = replays.check(of: plan.incarnation)
            configuration.environment.secretNumber = settings.system.randomNumber
            return try Engine(
                configuration, on: plan.loop, wallClock: settings.system.wallClock, logger: plan.logger,
                makeNode: plan.makeNode)
        }
        memory =
            configuration.layout == nil
            ? nil
            : MemoryMonitor(
                replicas, host.memoryPressure, settings.system, chosenLimit: configuration.memoryLimitBytes,
                logger: logger)
        var hooks = HostHooks<Machine>(owner: replicas)
        hooks.onSuperseded = { failed.yield(GenerationGuard(settings).superseded(by: $0)) }
        hooks.refusesForwarded = { [callers = services.callers] in callers.refusal(of: $1, via: $0) }
        self.hooks = hooks
        callMonitor = resources.shared.flatMap { CallMonitor(rules.actorCalls, $0) }
        clients = GroupClientService(
            host, replicas, rules, calls: HostCalls(from: host, resources.dial),
            waits: HostCalls(from: host, resources.dial), callers: services.callers, audit: services.audit,
            timers: services.nodeLoop,
            exporter: ActorExporter(thread: services.lazyThread(named: "raft-exports")), monitor: callMonitor)
        backups = HostBackupService(host, calls) { [replicas] in
            replicas[$0]?.batchReceiver
        }
    }

    /// Closes the log if the program does not fit its data, or the programs of the other hosts.
    private func checkRelease() async throws(RaftError) {
        let logger = services.logger
        var check = ReleaseCheck(of: Engine.self, initial: nil, services.settings) { logger.warning("\($0)") }
        // A host must be able to start again, whatever runs beside it. The settings of a drill may list the hosts of production.
        let asksOthers = check.isNewProgram && !host.generation.isDrill
        let listed = services.settings.hosts.filter { $0.key != host.id }
        let others = asksOthers ? await outlines(of: listed) : [:]
        check.noteNewMessages(beside: others)
        let hasData = !host.log.contents.replicas.isEmpty
        let result: Result<Void, RaftError>? = await resources.wait { [check] done in
            resources.loops.disk.post(
                Block { [host, replays] in
                    do throws(RaftError) {
                        try host.loadSkippedEntries()
                        try check.run(
                            on: host.storedReplicas(replays.check), hasData: hasData,
                            beside: others, logger: logger)
                        done(.success(()))
                    } catch {
                        host.log.close()
                        done(.failure(error))
                    }
                })
        }
        guard let result else { throw RaftError(.stopped, "host \(host.id) has stopped") }
        try result.get()
        check.accept()
        let shapeCheck = check.shapeCheck { [failed] in failed.yield($0) }
        shapes.withLock { $0 = shapeCheck }
        let own = ReleaseResponse(outline: check.encoded).encoded
        let watch = MessageReaders(check.outline).map { ReleaseWatch($0, of: host, calls) }
        resources.serve(HostMethods.release) { call in
            if !call.request.isEmpty, let other = call.principal.node,
                let told = try? ReleaseResponse(decoding: call.request)
            {
                watch?.hear(told.outline, from: other)
            }
            call.respond(own)
        }
        guard let watch else { return }
        watch.readers.update { rules in
            rules.note(hosts: listed.mapValues { _ in true })
            for (other, outline) in others { rules.note(outline, of: other) }
        }
        readers.withLock { $0 = watch.readers }
        services.every(ReleaseWatch<Machine>.interval, atOnce: false) { [loop = host.loop] in
            loop.post(Block { watch.tick() })
        }
        _ = await outlines(of: listed.filter { others[$0.key] != nil }, telling: own)
    }

    /// Leaves out a host that does not answer, or is too old for the question.
    private func outlines(of hosts: [NodeID: String], telling own: [UInt8] = []) async -> [NodeID: [UInt8]] {
        await withTaskGroup(of: (NodeID, [UInt8]?).self) { group in
            for (other, address) in hosts.sorted(by: { $0.key < $1.key }) {
                group.addTask { (other, await self.outline(of: other, at: address, telling: own)) }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    private func outline(of other: NodeID, at address: String, telling own: [UInt8]) async -> [UInt8]? {
        let timeout = Duration.seconds(2)
        guard let channel = try? await resources.connect(to: other, at: address, timeout: timeout) else { return nil }
        let answer = await resources.wait {
            channel.call(HostMethods.release, own, timeout: timeout, completion: $0)
        }
        await channel.close()
        return answer.flatMap { try? ReleaseResponse(decoding: $0.get()).outline }
    }

    // MARK: Serving

    /// Serves ``HostMethods/inGroup`` to this host's own program, and ``HostMethods/relay`` for its HTTP clients.
    var localCalls: DirectService {
        var table = ServiceTable()
        table.register(HostMethods.inGroup, clients.serveHost)
        table.register(HostMethods.relay, clients.serveRelayed)
        return DirectService(table, principal: services.principal)
    }

    /// Returns what makes routers for calls from this host to all groups. They do not keep the host alive.
    ///
    /// - Parameter carrier: one of the methods of ``localCalls``.
    package func routers(over carrier: Method) -> @Sendable () -> CallRouter {
        let options = RaftClientOptions().forCalls(to: Machine.self)
        let connector = HostConnector(server: self, carrier: carrier)
        return { [endpoint = host.id.endpoint, runtime = resources.runtime] in
            CallRouter(endpoints: [endpoint], connector: connector, options: options, on: runtime)
        }
    }

    /// Returns once all replicas have started. Call ``close()`` in the end.
    func start() async {
        let shared = resources.shared
        shared?.server.announce { [weak host] in host?.clusterGeneration }
        services.serve(clients: clients.table)
        resources.serve(HostMethods.inGroup, clients.serveHost)
        resources.serve(HostMethods.relay, clients.serveRelayed)
        for method in backups.methods { resources.serve(method, backups.serve) }
        services.every(.seconds(20), atOnce: false) { [replays, log = host.log, thread = services.fileLoop] in
            thread.post(Block { replays.flush(for: log) })
        }
        if let shared { shared.serve(admin: GroupService(host, replicas, clients, shared).table) }
        let reportQuarantines = services.learnQuarantines { [weak host] in host.map { HoldExchange.Cluster(of: $0) } }
        await resources.wait { started in
            host.start(hooks) { started(()) }
            // By then it has recalled the other hosts.
            host.loop.post(Block { [host] in shared?.releaseClients(afterHearing: host.knownHosts.count) })
        }
        if let memory {
            memory.start(on: services)
        } else {
            shared?.repeatForMetrics { [replicas] in replicas.measureStates() }
        }
        reportQuarantines()
        shared?.maintain(
            HostStore(host: host, replicas: replicas, memory: memory, disk: resources.loops.disk, backups: backups))
    }

    /// Reads the certificates again, and reopens the audit log.
    func reload(_ cause: String) {
        resources.shared?.reloadCertificates(cause)
        services.audit.reopen()
    }

    /// Hands the leaderships over, and closes everything. The directory can then be opened again.
    func close() async {
        services.stopTasks()
        if Engine.Served.self is any ReplicatedApplication.Type {
            await resources.wait { made in host.makeLastSnapshots { made(()) } }
        }
        await resources.wait { stopped in host.stop { stopped(()) } }
        replays.flush(for: host.log)
        await resources.close()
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
        case .recover(let name, let acceptsLoss): recover(name, acceptsLoss: acceptsLoss, within: timeout, call)
        case .drain(let isWanted): drain(isWanted, within: timeout, call)
        }
    }
}

extension ProcessSettings {
    fileprivate func checkForHost() throws(RaftError) {
        try node.validate()
        guard node.followsWritesAfter == nil else {
            throw RaftError(
                .invalidConfiguration,
                "configure has set followsWritesAfter, but hosts balance the leaders of their groups; use leaderZones")
        }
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
