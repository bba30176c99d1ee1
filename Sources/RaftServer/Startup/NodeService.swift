internal import CoreMetrics
public import Logging
internal import NIOCore
internal import NIOPosix
public import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftStorage
package import RaftTransport

/// One node as a service. Owns the data directory, the log, the key-value state, the listener and the Raft node.
///
/// A start first checks everything that can be checked without creating anything. A failed start closes everything that
/// it has opened.
public final class NodeService: Sendable {
    /// The port on which the node listens.
    public let port: Int
    private let node: RaftNode<KeyValueMachine>
    private let listeners: Listeners
    /// The port for metrics; nil if they are not served.
    public var metricsPort: Int? { listeners.metrics?.port }
    private let directory: DataDirectory
    private let loops: EventLoops
    private let preparation: ThreadLoop
    private let certificates: Certificates
    private let ended: EndSignal
    private let periodicTasks: PeriodicTasks
    private let traces: TraceFile?
    private let audit: AuditLog
    private let damage: DamageResponse

    private init(
        node: RaftNode<KeyValueMachine>, listeners: Listeners, directory: DataDirectory, loops: EventLoops,
        preparation: ThreadLoop, certificates: Certificates, ended: EndSignal, periodicTasks: PeriodicTasks,
        traces: TraceFile?, audit: AuditLog, damage: DamageResponse
    ) {
        self.audit = audit
        self.damage = damage
        port = listeners.server.port
        self.traces = traces
        self.certificates = certificates
        self.node = node
        self.listeners = listeners
        self.directory = directory
        self.loops = loops
        self.preparation = preparation
        self.ended = ended
        self.periodicTasks = periodicTasks
    }

    /// The node's current status.
    public var status: NodeStatus { node.status }

    /// All methods that the node serves, for members, clients and administrators.
    package var methods: [Method] { listeners.server.methods }

    /// Starts a node, and returns once it is running.
    ///
    /// - Throws: the reason why the node cannot start. Nothing is left running then, and no data was changed unless it
    ///   is undamaged and belongs to this node.
    public static func start(
        _ configuration: ServerConfiguration, logger: Logger
    ) async throws(RaftError) -> NodeService {
        let settings = try settings(configuration)
        var files = TLSFiles(
            certificate: configuration.certificate, key: configuration.key, ca: configuration.ca,
            crl: configuration.crl, revocation: configuration.revocation)
        files.acceptsTLS12 = configuration.acceptsTLS12
        files.identities = configuration.identities.map { IdentityFile($0, cluster: configuration.cluster) }
        let tls = try TLSContext(files)
        if files.acceptsTLS12 {
            logger.warning(
                "TLS 1.2 is accepted from clients and administrators: anyone who can read the network traffic can see their certificates"
            )
        }
        try StartupChecks.identity(tls.principal, configuration)
        let mode = try NodeStart(configuration, settings).directoryMode()
        if let path = configuration.traces { try LineFile.check(path, of: "traces") }
        if let path = configuration.audit { try LineFile.check(path, of: AuditLog.contents) }
        if let warning = TLSTransport.warning(for: settings) { logger.warning("\(warning)") }
        let limits = ContainerMemory.fit(connectionLimits(configuration.limits, logger), into: ContainerMemory.limit())

        let eventLoops = EventLoops()
        let listeners: Listeners
        do throws(RaftError) {
            listeners = try await Listeners(configuration, tls, limits, eventLoops)
        } catch {
            await eventLoops.shutDown()
            throw error
        }
        do throws(RaftError) {
            return try await start(configuration, settings, mode, tls, listeners, eventLoops, logger)
        } catch {
            await listeners.stop()
            await eventLoops.shutDown()
            throw error
        }
    }

    private static func connectionLimits(_ wanted: TransportLimits, _ logger: Logger) -> TransportLimits {
        guard let openFiles = POSIXFileSystem.raiseOpenFileLimit() else { return wanted }
        let limits = ConnectionBudget.fit(wanted, into: openFiles)
        if limits.maximumConnections < wanted.maximumConnections {
            logger.warning(
                "accepting at most \(limits.maximumConnections) connections instead of \(wanted.maximumConnections): this process may have only \(openFiles) files open, and needs some of them for its data; raise the hard limit (ulimit -Hn, LimitNOFILE)"
            )
        }
        return limits
    }

    private static func settings(_ configuration: ServerConfiguration) throws(RaftError) -> Configuration {
        var settings = Configuration(id: configuration.id, cluster: configuration.cluster)
        if configuration.hasOwnTiming {
            settings.electionTimeout = configuration.electionTimeout
            settings.heartbeatInterval = configuration.heartbeatInterval
        }
        settings.timingBounds = configuration.timingBounds
        settings.zone = configuration.zone
        settings.isWitness = configuration.isWitness
        settings.raisesClusterVersion = configuration.raisesClusterVersion
        settings.applicationVersion = KeyValueCommand.newestVersion
        settings.compressesForDistantMembers = configuration.compressesForDistantMembers
        settings.maximumClockDrift = configuration.maximumClockDrift
        settings.promotesLearners = configuration.promotesLearners
        settings.steadyInterval = configuration.steadyInterval
        settings.preferenceInterval = configuration.preferenceInterval
        settings.maximumSnapshotBytesPerSecond = configuration.maximumSnapshotBytesPerSecond
        settings.maximumSnapshotBytes = configuration.maximumSnapshotBytes
        // Twice the amount that may be in flight to a follower. For followers further behind, entries are read from the
        // log files, or the page cache.
        settings.maximumTailBytes = 8 << 20
        settings.maximumCommandBytes = ServerConfiguration.maximumCommandBytes
        try settings.validate()
        if let quota = configuration.quota, quota < 1 << 20 {
            throw RaftError(.invalidConfiguration, "quota is \(quota) bytes; it must be at least 1 MiB")
        }
        if let period = configuration.followsWritesAfter, !ServerConfiguration.followingPeriods.contains(period) {
            throw RaftError(.invalidConfiguration, "followsWritesAfter is \(period); it must be 10 seconds to a day")
        }
        return settings
    }

    private static func start(
        _ configuration: ServerConfiguration, _ settings: Configuration, _ mode: DataDirectory.Mode,
        _ tls: TLSContext, _ listeners: Listeners, _ eventLoops: EventLoops, _ logger: Logger
    ) async throws(RaftError) -> NodeService {
        let (server, metrics) = (listeners.server, listeners.metrics)
        var generator = SystemRandomNumberGenerator()
        let activity = NodeActivity()
        let measured = TimedFileSystem(POSIXFileSystem()) { [metrics = metrics?.metrics] in
            activity.noteSync($0)
            metrics?.noteSync($0)
        }
        let directory = try DataDirectory.open(
            configuration.data, cluster: configuration.cluster, node: configuration.id, mode: mode,
            fileSystem: measured, using: &generator)
        var start = NodeStart(configuration, settings)
        let budget = DiskBudget(of: directory.path)
        let preparation = ThreadLoop(name: "raft-files")
        let certificates = Certificates(tls, logger: logger)
        var traces: TraceFile?
        var openAudit: AuditLog?
        var backups: RegularBackups?
        let loop = NIOLoop(eventLoops.node)
        do {
            let audit = try AuditLog(configuration.audit, node: configuration.id, logger: logger) { loop.now }
            openAudit = audit
            server.onRefusal(audit.recordRefusal(ofConnectionFrom:_:))
            if let path = configuration.traces {
                traces = try TraceFile(path, cluster: configuration.cluster, node: configuration.id, logger: logger)
            }
            let log = try SegmentedLog(
                directory: directory, segmentBytes: budget.segmentBytes, preparation: preparation)
            let recovered: RecoveredLog
            let machine: KeyValueMachine
            do {
                recovered = try log.open()
                for note in try start.check(directory, recovered) {
                    logger.log(level: note.isWarning ? .warning : .notice, "\(note.text)")
                }
                let state = configuration.data + "/state"
                // A witness may still have keys from before it was recorded.
                if start.snapshot?.byteCount == 0 { try KeyValueMachine.erase(directory: state) }
                machine = try KeyValueMachine(
                    directory: state, initialMapBytes: budget.initialMapBytes, background: preparation)
                machine.isWitness = configuration.isWitness
                try machine.discard(ifAbove: recovered.last)
            } catch {
                log.close()
                throw error
            }
            if let reason = machine.discardReason { logger.notice("rebuilding the key-value state: \(reason)") }

            let spans = SpanRecorder(
                seed: generator.next(), sampleInterval: traces == nil ? nil : .seconds(1), now: { loop.now },
                onEnd: traces?.add)
            var settings = start.settings
            settings.tracer = spans
            budget.fit(&settings)
            if machine.wasDamaged { settings.leadsAfterApplying = recovered.last.index }
            let damage = DamageResponse(logger: logger)
            machine.onDamage = { damage.note($0) }
            let ended = EndSignal()
            var loops = NodeLoops.with(loop)
            let release = loops.release
            loops.release = {
                release()
                ended.signal()
            }
            let isNew = recovered.last == .zero
            let snapshots = SnapshotDirectory(directory: directory)
            let snapshotReads = SnapshotReads(snapshots, on: loops.reads)
            let published = machine.published
            let relay = StateEventRelay()
            machine.observer = { relay.notify($0) }
            let transport = TLSTransport(
                server: server, tls: tls, loop: loop, bulk: eventLoops.bulk.next(), limits: configuration.limits)
            let placement = configuration.followsWritesAfter.map {
                LeaderPlacement(period: $0, steadyInterval: configuration.steadyInterval, logger: logger)
            }
            let node = try RaftNode(
                configuration: settings, machine: machine, store: OpenedLog(log, recovered),
                transport: transport, loops: loops,
                bootstrap: isNew && configuration.firstStart == .bootstrap ? configuration.members : nil,
                snapshots: snapshots, peers: try directory.peers(),
                refusesForwarded: { [callers = ForwardedCallers(cluster: configuration.cluster)] member, caller in
                    if caller == StateKeeper.caller { return nil }
                    placement?.noteWrites(1, near: member)
                    guard let caller else { return "the forwarded write does not name its client" }
                    return callers.refusal(identity: caller.identity, method: caller.method)
                },
                logger: logger)
            let forwardToLeader: ForwardToLeader = { [weak transport] call, leader, refusal in
                guard let transport, let address = leader.address else { return call.fail(refusal) }
                transport.forwardToLeader(call, to: leader.id, at: address, or: refusal)
            }
            damage.set(node)
            var limits = KeyValueFrontend.Limits(configuration)
            budget.fit(&limits.history)
            if !configuration.hasOwnHistory { limits.clientHistoryBytes = budget.clientHistoryBytes }
            let front = KeyValueFrontend(
                node: node, published, limits, audit: audit, forwardToLeader: forwardToLeader, spans: spans,
                placement: placement, watchLoop: eventLoops.watches, largeWork: eventLoops.largeWork,
                longReads: eventLoops.longReads
            ) {
                loop.now
            }
            relay.set(front)
            let isWitness = configuration.isWitness
            server.serve(.client, isWitness ? Witness.refusing(front.table, of: node) : front.table)
            if isWitness {
                server.refuseEtcd()
            } else {
                let store = EtcdStore(
                    node: node, front, cluster: configuration.cluster,
                    maximumValueBytes: configuration.maximumValueBytes,
                    // An answer exists twice while its connection takes it.
                    maximumAnswerBytes: server.limits.maximumMemoryBytes / 2, snapshots: snapshotReads,
                    on: eventLoops.watches
                ) { [weak transport] method, request, caller, leader, completion in
                    guard let transport, let address = leader.address else {
                        return completion(.failure(EtcdError.notLeader))
                    }
                    transport.call(
                        method, as: caller.principal, request, of: leader.id, at: address,
                        timeout: caller.timeout ?? EtcdStore.longestCall, completion: completion)
                }
                server.serveEtcd(
                    store, maximumTransactionCount: configuration.maximumTransactionCount, on: eventLoops.clients,
                    largeWork: eventLoops.largeWork)
            }
            let turns = BackupTurns()
            backups = (isWitness ? nil : configuration.backup).map {
                RegularBackups($0, configuration, node, snapshots, transport, turns, loop: loop, logger: logger)
            }
            AdminService(
                node: node, snapshots: snapshotReads, audit: audit, tls: tls,
                certificates: certificates.watcher,
                activity: { [weak server] in server.map { activity.report($0, directory) } },
                backups: backups?.maker, backupTurns: turns, isWitness: isWitness,
                holdsVersion: !configuration.raisesClusterVersion, now: { loop.now }
            ).offer(on: server)
            try await node.start()
            let keeper = StateKeeper(node: node, budget, chosenQuota: configuration.quota, logger: logger) {
                [path = directory.path] in isWitness ? nil : DiskBudget(of: path).quota
            }
            let periodicTasks = PeriodicTasks(front, keeper, backups, placement, node, on: loop)
            certificates.watcher.start { [weak node] in node?.announceCertificates($0, isUsed: $1) }
            metrics?.open(node, server, tls, directory, keeper, backups?.maker)
            listeners.health?.open(Readiness(node, isWitness: isWitness).check)
            return NodeService(
                node: node, listeners: listeners, directory: directory, loops: eventLoops, preparation: preparation,
                certificates: certificates, ended: ended, periodicTasks: periodicTasks, traces: traces, audit: audit,
                damage: damage)
        } catch {
            backups?.stop()
            await traces?.close()
            await openAudit?.close()
            certificates.stop()
            preparation.stop()
            directory.close()
            throw RaftError(error, or: .storage)
        }
    }

    /// Waits until the node has stopped, and closes everything that it used.
    ///
    /// - Returns: the error that stopped the node; nil if it was asked to stop.
    public func untilEnded() async -> RaftError? {
        await ended.wait()
        periodicTasks.stop()
        certificates.stop()
        await listeners.stop()
        directory.close()
        preparation.stop()
        await traces?.close()
        await audit.close()
        await loops.shutDown()
        return damage.error ?? node.status.stopReason
    }

    /// Whether the node stops because its key-value state is damaged. Start it again: it then rebuilds the state.
    public var hasDamagedState: Bool { damage.error != nil }

    /// Reloads the certificate, key, authorities and revocation lists. This also happens automatically when the files
    /// change. The result is in the log and in the status.
    ///
    /// - Parameter cause: the reason for the reload, for the log.
    public func reloadCertificates(_ cause: String) { certificates.watcher.reload(cause) }

    /// Opens the file for traces again, after another program has moved it.
    public func reopenTraces() { traces?.reopen() }

    /// Opens the audit log again, after another program has moved it.
    public func reopenAuditLog() { audit.reopen() }

    /// Shuts the node down: it transfers its leadership, answers pending calls and syncs its state.
    public func stop() async { await node.stop() }
}

/// The sockets at which one node answers: for members and clients, for metrics, and for health checks.
private struct Listeners: Sendable {
    let server: RPCServer
    let metrics: MetricsServer?
    let health: HealthServer?

    /// Binds all of them, or none.
    init(
        _ configuration: ServerConfiguration, _ tls: TLSContext, _ limits: TransportLimits, _ eventLoops: EventLoops
    ) async throws(RaftError) {
        var metrics: MetricsServer?
        var health: HealthServer?
        do throws(RaftError) {
            if let endpoint = configuration.metrics {
                metrics = try MetricsServer(listen: endpoint, tls: tls, group: eventLoops.handshakes)
            }
            if let path = configuration.health { health = try await HealthServer.start(at: path, on: eventLoops.node) }
            server = try RPCServer(
                listen: configuration.listen, tls: tls, group: eventLoops.ownProtocol,
                handshakes: eventLoops.handshakes,
                limits: limits, metrics: metrics?.metrics.backend ?? MetricsSystem.factory)
        } catch {
            await metrics?.stop()
            await health?.stop()
            throw error
        }
        self.metrics = metrics
        self.health = health
    }

    func stop() async {
        await metrics?.stop()
        await server.stop()
        await health?.stop()
    }
}

/// Reads and verifies certificates on a separate thread, so that neither a slow disk nor the check of a thousand
/// connections delays anything else.
private struct Certificates: Sendable {
    let watcher: CertificateWatcher
    private let loop = ThreadLoop(name: "raft-certificates")

    init(_ tls: TLSContext, logger: Logger) { watcher = CertificateWatcher(tls, on: loop, logger: logger) }

    func stop() {
        watcher.stop()
        loop.stop()
    }
}

/// A one-time event. Waiting for it returns immediately if it has already happened.
final class EndSignal: Sendable {
    private let state = Locked<(hasEnded: Bool, waiting: [CheckedContinuation<Void, Never>])>((false, []))

    func signal() {
        let waiting = state.withLock { state in
            state.hasEnded = true
            defer { state.waiting = [] }
            return state.waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    func wait() async {
        await withCheckedContinuation { continuation in
            let hasEnded = state.withLock { state in
                if !state.hasEnded { state.waiting.append(continuation) }
                return state.hasEnded
            }
            if hasEnded { continuation.resume() }
        }
    }
}
