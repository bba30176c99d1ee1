package import CoreMetrics
package import Logging
package import NIOCore
internal import NIOPosix
package import Raft
internal import RaftProtocol
package import RaftStorage
package import RaftTransport

/// What a process serves, whichever store it has: listeners, certificates, threads, the audit log, backups, scrubbing,
/// status and readiness.
///
/// ``NodeServer`` opens a node's log beneath them, and `GroupServer` the shared log of many groups.
package final class SharedServices: Sendable {
    package let settings: ProcessSettings
    package let generation: GenerationGuard
    package let directory: DataDirectory
    package let audit: AuditLog
    package let callers: CallerCheck
    package let loop: NIOLoop
    package var server: RPCServer { listeners.server }
    /// The separate listener for members.
    package var peerServer: RPCServer? { listeners.peers }
    package var principal: Principal { certificates.principal }
    package var metricsPort: Int? { listeners.metrics?.port }
    /// The backend of the listener for metrics, or else the program's own; nil if no metrics are collected.
    package var metricsBackend: (any MetricsFactory)? {
        let backend = listeners.metrics?.metrics.backend ?? MetricsSystem.factory
        return backend is NOOPMetricsHandler || backend is ProgramMetrics ? nil : backend
    }
    /// The same for the program's own metrics.
    package var programMetricsBackend: (any MetricsFactory)? {
        listeners.metrics == nil ? metricsBackend : ProgramMetrics.shared
    }
    /// A thread for work on files that nobody waits for.
    package let preparation: ThreadLoop
    /// Reads and verifies certificates, so that neither a slow disk nor the check of a thousand connections delays
    /// anything else.
    package let worker: ThreadLoop
    package let health = HealthCheck()
    let resources: ProcessResources
    package let routes: PeerRoutes
    let listeners: Listeners
    let certificates: NodeCertificates
    let revocations: KeptRevocations
    let activity = NodeActivity()
    package let logger: Logger
    package let traps = Locked<TrapLedger?>(nil)
    let backups = Locked<BackupMaker?>(nil)
    /// Nil until ``maintain(_:)``.
    let servedStore = Locked<(any ServedStore)?>(nil)
    private let tasks = Locked<[RepeatedTask]>([])

    /// Opens the services, and lets `body` open its log on them. After an error nothing is left open.
    ///
    /// - Parameters:
    ///   - clientLoops: runs the connections of clients and administrators; nil for the node's loop.
    ///   - prepare: runs before the directory is opened, once the certificates and the generation are known to fit.
    package static func open<Owner>(
        _ settings: ProcessSettings, clientLoops: (any EventLoopGroup)? = nil, logger: Logger,
        prepare: (inout NodeStart) throws(RaftError) -> Void = { _ in },
        _ body: (SharedServices, NodeStart) throws(RaftError) -> Owner
    ) async throws(RaftError) -> Owner {
        let tls = try settings.loadCertificates(logger)
        let start = try settings.beginStart(prepare)
        let shared = try await SharedServices(settings, start, tls, clientLoops, logger)
        do throws(RaftError) { return try body(shared, start) } catch {
            await shared.close()
            throw error
        }
    }

    /// First checks everything that can be checked without creating anything.
    private init(
        _ settings: ProcessSettings, _ start: NodeStart, _ tls: TLSContext, _ clientLoops: (any EventLoopGroup)?,
        _ logger: Logger
    ) async throws(RaftError) {
        let (id, cluster) = (settings.node.id, settings.node.cluster)
        let mode = try start.directoryMode()
        let founders = mode == .create ? start.initialMembers : nil
        try settings.backup?.validate()
        if founders != nil { try GenerationGuard(settings).checkHasNoBackups() }
        if let path = settings.audit { try LineFile.check(path, of: AuditLog.contents) }
        var routes = try settings.routes(tls, logger)
        if let addresses = settings.kind == .host ? settings.hosts : founders?.addresses {
            try settings.check(addresses: addresses, areGiven: true, logger)
        }
        let limits = ContainerMemory.fit(
            ConnectionBudget.fitToProcess(settings.limits, mayRaise: settings.changesProcess, logger),
            into: ContainerMemory.limit())
        // A program's node uses its one loop for HTTP.
        let resources = ProcessResources(
            clientLoopCount: settings.kind == .host
                ? settings.threads.clientLoopCount : settings.kind == .program ? 1 : 0)
        let loop = resources.loops.nodeLoop
        preparation = resources.thread(named: "raft-files")
        worker = resources.thread(named: "raft-certificates")
        let exchange = RevocationExchange(tls, peers: routes.peers, worker: worker, logger: logger)
        routes.revocations = exchange
        var bound: Listeners?
        do throws(RaftError) {
            // Before it listens, so that members that start together do not wait for each other.
            if let founders, settings.kind == .program {
                try await RecoveredMembers.refuseBootstrap(
                    of: founders, routes: routes, on: loop.eventLoop, limits: limits)
            }
            let listeners = try await Listeners(settings, routes, limits, resources.loops, clientLoops: clientLoops)
            bound = listeners
            var generator = SystemRandomNumberGenerator()
            let directory = try DataDirectory.open(
                settings.directory, cluster: settings.kind == .host ? SharedLog.identity(of: cluster) : cluster,
                node: id,
                mode: mode, fileSystem: activity.fileSystem(alsoTelling: listeners.metrics?.metrics), using: &generator)
            resources.onClose { directory.close() }
            var auditLogger = logger
            if settings.logsAuditAtEveryLevel { auditLogger.logLevel = min(logger.logLevel, .notice) }
            let audit = try AuditLog(settings.audit, node: id, logger: auditLogger, timers: loop)
            resources.keep(audit)
            listeners.onRefusal(audit.recordRefusal(ofConnectionFrom:_:))
            // A new directory holds nothing before a member has called, and sent its lists.
            if directory.isNew { exchange.readFirstListsAtOnce() } else { listeners.server.holdClients() }
            (self.listeners, self.directory, self.audit) = (listeners, directory, audit)
        } catch {
            await bound?.stop()
            await resources.close()
            throw error
        }
        callers = CallerCheck([tls, routes.peers].compactMap(\.self), onRefusal: audit.recordRefusal(of:_:))
        routes.callers = callers
        (self.resources, self.loop, self.routes, self.logger) = (resources, loop, routes, logger)
        (self.settings, generation) = (settings, GenerationGuard(settings))
        certificates = NodeCertificates(routes, on: worker, logger: logger)
        revocations = KeptRevocations(exchange, in: directory.path, logger: logger)
        if let warning = TLSTransport.warning(for: start.settings) { logger.warning("\(warning)") }
    }

    /// Offers methods to the clients of a host. They may be called on any thread.
    package func serve(clients: ServiceTable) { server.serve(.client, clients, on: resources.loops.clients) }

    /// Offers HTTP/1.1 to clients. It never uses the loop of Raft, so that parsing delays no heartbeat.
    package func serveHTTP<Service: HTTPService>(
        to roles: Set<Role>, _ service: @escaping @Sendable (AcceptedConnection) -> Service
    ) {
        let loops = resources.loops.clients ?? MultiThreadedEventLoopGroup.singleton
        server.serve(protocol: "http/1.1", to: roles, on: loops) { connection, channel in
            try connection.serve(service(connection), on: channel)
        }
    }

    /// Offers methods to administrators, and begins to watch the certificates and the audit log.
    package func serve(admin: ServiceTable, onReload: (@Sendable (_ text: String, _ isUsed: Bool) -> Void)? = nil) {
        var admin = admin
        admin.register(ClientMethods.held, HeldRequest.init(decoding:)) { [weak self] in self?.serveHeld($0, $1) }
        server.serve(.admin, admin)
        every(AuditLog.tick) { [audit] in audit.check() }
        every(.seconds(1), atOnce: true) { [preparation, revocations] in preparation.post(Block { revocations.save() })
        }
        certificates.start { [audit, own = certificates.principal] in
            audit.recordReload(by: own, $0, isUsed: $1)
            onReload?($0, $1)
        }
    }

    /// Begins to back the store up, to scrub it, and to answer requests for its metrics and health.
    package func maintain(_ store: any ServedStore) {
        if let backup = settings.backup, let origin = store.backups { startBackups(backup, from: origin) }
        servedStore.withLock { $0 = store }
        let (scrubber, disk) = store.makeScrubber()
        scrub(scrubber, disk: disk)
        listeners.metrics?.open { [self] in page(of: $0, store) }
        let readiness = Locked(ReadinessRules())
        health.set { [tls = routes.main] answer in
            if let fence = tls.fence { return answer(Readiness(unavailable: fence)) }
            store.observeHealth { observation in
                var judged = readiness.withLock { $0.judge(observation) }
                judged.noteWriteStop(among: store.differences)
                answer(judged)
            }
        }
        listeners.health?.open { [health] in health.ask($0) }
    }

    private func startBackups(_ settings: BackupSettings, from origin: any BackupOrigin) {
        let thread = resources.thread(named: "raft-backup", isBackground: true)
        let maker = BackupMaker(
            settings,
            folder: BackupFolder(
                path: settings.directory, cluster: principal.cluster, node: directory.identity.node,
                revocations: revocationsForBackups),
            on: thread, logger: logger, origin: origin, clock: { TLSContext.now })
        // On that thread, because a file system that hangs must not delay the start.
        thread.post(
            Block { [data = directory.path, logger] in
                guard settings.upload == nil, DiskSpace.isShared(settings.directory, data) else { return }
                logger.warning(
                    "the backups in \(settings.directory) are on the same file system as the data: copy them elsewhere, or a lost disk takes both"
                )
            })
        maker.record(in: audit, as: principal)
        backups.withLock { $0 = maker }
        // At once, because whoever has just started the node wants to know whether the folder is wrong.
        every(maker.interval, atOnce: true) { maker.check() }
    }

    /// Makes a backup now, and answers with its path.
    package func backUp(for call: ServerCall) {
        guard let maker = backups.withLock({ $0 }) else {
            return call.fail(RPCStatus(refusing: "this host has no folder for backups; start it with --backup"))
        }
        let deadline = loop.now + (call.timeout ?? .seconds(3600))
        audit.serve(call, .backup, "make a backup now") { [loop] call in
            maker.makeNow(while: { loop.now < deadline }, { call.answer($0) { BackUpResponse(path: $0).encoded() } })
        }
    }

    /// Runs the scrubber, and shows its findings in the status and the metrics.
    private func scrub(_ scrubber: Scrubber, disk: any Loop) {
        scrubber.start(on: resources.thread(named: "raft-scrub", isBackground: true), disk: disk) { [logger] event in
            switch event {
            case .found(let text): logger.error("\(text)")
            case .repaired(let text): logger.notice("\(text)")
            case .delayed(let text): logger.warning("\(text)")
            }
        }
        activity.scrubber.withLock { $0 = scrubber }
    }

    /// Returns the thread with this name. It starts at the first call, and ends with the services.
    package func thread(named name: String) -> any Loop { resources.thread(named: name) }

    /// Like ``thread(named:)``, but the thread starts only when the result is called.
    package func lazyThread(named name: String) -> @Sendable () -> any Loop {
        { [resources] in resources.thread(named: name) }
    }

    /// Adds a step to closing: see ``ProcessResources/onClose(_:)``.
    package func onClose(_ step: @escaping @Sendable () -> Void) { resources.onClose(step) }

    /// Repeats work on the nodes' loop until the services are closed.
    package func every(_ interval: Duration, atOnce: Bool = false, _ body: @escaping @Sendable () -> Void) {
        let amount = interval.timeAmount
        let task = loop.eventLoop.scheduleRepeatedTask(initialDelay: atOnce ? .zero : amount, delay: amount) { _ in
            body()
        }
        tasks.withLock { $0.append(task) }
    }

    /// Repeats work that only the metrics need, about as often as they are collected.
    package func repeatForMetrics(_ body: @escaping @Sendable () -> Void) {
        if listeners.metrics != nil { every(.seconds(10), body) }
    }

    /// - Parameter cause: the reason for the reload, for the log.
    package func reloadCertificates(_ cause: String) { certificates.reload(cause) }

    /// The served methods that Protos/services does not declare in this form: for tests.
    package var undeclaredMethods: [Method] {
        server.methods(notIn: PeerMethods.all + HostMethods.all + ClientMethods.all)
    }

    /// Ends repeated work, backups and scrubbing.
    package func stopTasks() {
        for task in tasks.withLock({ exchange(&$0, with: []) }) { task.cancel() }
        backups.withLock { $0.take() }?.stop()
        activity.scrubber.withLock { $0.take() }?.stop()
    }

    /// Closes everything, once the nodes have stopped. The directory can then be opened again.
    package func close(_ last: () async -> Void = {}) async {
        stopTasks()
        certificates.stop()
        await listeners.stop()
        health.set(nil)
        servedStore.withLock { $0 = nil }
        revocations.stop()
        await resources.close(last)
    }
}
