package import Logging
internal import NIOCore
package import Raft
package import RaftProtocol
package import RaftStorage
package import RaftTransport

/// Everything around a durable node that does not depend on its state machine: the directory and the log, listeners and
/// certificates, administration, metrics, health checks, backups and the audit log.
///
/// `raft serve` and `withRaftNode` both open a host, make its node, serve it, and close the host after the node has stopped.
package final class NodeHost: Sendable {
    /// Returns the state machine's own metrics, by their names without `raft_`.
    package typealias Gauges = @Sendable () -> [String: Double]

    /// The node's settings, with what the directory adds.
    package let configuration: Configuration
    package let directory: DataDirectory
    package let recovered: RecoveredLog
    /// The newest snapshot when the host was opened.
    package let snapshot: SnapshotManifest?
    package let audit: AuditLog
    package let loop: NIOLoop
    package let transport: TLSTransport
    package var server: RPCServer { listeners.server }
    package var metricsPort: Int? { listeners.metrics?.port }
    /// A thread for work on files that nobody waits for.
    package var preparation: ThreadLoop { resources.preparation }

    private let resources: HostResources
    private let listeners: Listeners
    private let log: SegmentedLog
    private let snapshots: SnapshotDirectory
    private let certificates: NodeCertificates
    private let activity = NodeActivity()
    private let backup: BackupSettings?
    private let rejoiner: Rejoiner
    let logger: Logger
    let replayMark: ReplayMarkFile
    /// What the scrubber shares with the node, once that is made.
    private let nodeParts = Locked<(peers: PeerFile, disk: any Loop)?>(nil)
    private let running = Locked<(tasks: [RepeatedTask], backups: RegularBackups?)>(([], nil))
    /// Records how far the node has served, after it has stopped.
    private let leaveMark = Locked<Block?>(nil)

    /// Opens the host. If the settings allow it, a damaged directory is replaced by that of a new incarnation.
    package static func open(_ settings: HostSettings, logger: Logger) async throws(RaftError) -> NodeHost {
        do throws(RaftError) { return try await NodeHost(settings, logger: logger) } catch {
            guard try Rejoiner(settings, logger: logger).begin(after: error, hadStarted: false) else { throw error }
            return try await NodeHost(settings, logger: logger)
        }
    }

    /// Returns whether the next start rejoins because of the error that ended the node. Call it after ``close(_:)``.
    ///
    /// - Throws: why the node does not rejoin although its data is damaged.
    package func rejoins(after error: RaftError, hadStarted: Bool) throws(RaftError) -> Bool {
        try rejoiner.begin(after: error, hadStarted: hadStarted)
    }

    /// First checks everything that can be checked without creating anything. After an error nothing is left open.
    package init(_ settings: HostSettings, logger: Logger) async throws(RaftError) {
        var start = settings.start
        try SupersededMark(in: settings.directory).check()
        rejoiner = try Rejoiner(settings, logger: logger)
        try rejoiner.prepare(&start)
        let mode = try start.directoryMode()
        try settings.backup?.validate()
        if let path = settings.audit { try LineFile.check(path, of: AuditLog.contents) }
        if let warning = TLSTransport.warning(for: start.settings) { logger.warning("\(warning)") }
        let routes = try settings.routes(logger)
        if mode == .create, let members = start.initialMembers {
            try settings.check(addresses: members.addresses, areGiven: true, logger)
        }
        let limits = Self.fitToMachine(settings.limits, logger)
        let resources = HostResources()
        let loop = NIOLoop(resources.loops.node)
        var bound: Listeners?
        do throws(RaftError) {
            // Before it listens, so that members that start together do not wait for each other.
            if mode == .create, start.host == .program, let members = start.initialMembers {
                try await RecoveredMembers.refuseBootstrap(
                    of: members, routes: routes, on: loop.eventLoop, limits: limits)
            }
            let listeners = try await Listeners(settings, routes, limits, resources.loops)
            bound = listeners
            let measured = activity.fileSystem(alsoTelling: listeners.metrics?.metrics)
            var generator = SystemRandomNumberGenerator()
            let directory = try DataDirectory.open(
                settings.directory, cluster: start.settings.cluster, node: start.settings.id, mode: mode,
                fileSystem: measured, using: &generator)
            resources.keep { $0.directory = directory }
            let audit = try AuditLog(settings.audit, node: start.settings.id, logger: logger, timers: loop)
            resources.keep { $0.audit = audit }
            listeners.onRefusal(audit.recordRefusal(ofConnectionFrom:_:))
            let log = try SegmentedLog(
                directory: directory,
                segmentBytes: settings.segmentBytes?(directory.path) ?? SegmentedLog.defaultSegmentBytes,
                preparation: resources.preparation)
            resources.keep { $0.log = log }
            let recovered: RecoveredLog
            do { recovered = try log.open() } catch { throw RaftError(error, or: .storage) }
            for note in try start.check(directory, recovered) {
                logger.log(level: note.isWarning ? .warning : .notice, "\(note.text)")
            }
            try settings.check(
                ClusterConfiguration.newest(recovered.configurations, snapshot: start.snapshot), start.settings, logger)
            (self.listeners, self.directory, self.audit, self.log, self.recovered) = (
                listeners, directory, audit, log, recovered
            )
        } catch {
            await bound?.stop()
            await resources.close()
            throw error
        }
        self.resources = resources
        self.loop = loop
        self.logger = logger
        var completed = start.settings
        completed.needsPeerAddresses = routes.isSeparate
        if completed.isWitness {
            completed.clocks = ClockExchange { UTC.nanoseconds }
        } else if start.host == .program {
            completed.applyMarks = ApplyMarks.open(in: directory.path, hasGroups: false, logger: logger)
        }
        (configuration, snapshot, backup) = (completed, start.snapshot, settings.backup)
        snapshots = SnapshotDirectory(directory: directory)
        replayMark = ReplayMarkFile(in: directory.path, of: recovered.incarnation)
        certificates = NodeCertificates(routes, on: resources.certificates, logger: logger)
        transport = TLSTransport(
            server: listeners.server, peerServer: listeners.peers, routes: routes, loop: loop,
            bulk: resources.loops.bulk, limits: settings.limits
        )
    }

    static func fitToMachine(_ wanted: TransportLimits, _ logger: Logger) -> TransportLimits {
        ContainerMemory.fit(fitToOpenFiles(wanted, logger), into: ContainerMemory.limit())
    }

    private static func fitToOpenFiles(_ wanted: TransportLimits, _ logger: Logger) -> TransportLimits {
        guard let openFiles = POSIXFileSystem.raiseOpenFileLimit() else { return wanted }
        let limits = ConnectionBudget.fit(wanted, into: openFiles)
        if limits.maximumConnections < wanted.maximumConnections {
            logger.warning(
                "accepting at most \(limits.maximumConnections) connections instead of \(wanted.maximumConnections): this process may have only \(openFiles) files open, and needs some of them for its data; raise the hard limit (ulimit -Hn, LimitNOFILE)"
            )
        }
        return limits
    }

    /// Creates the host's only node.
    ///
    /// - Parameters:
    ///   - members: those that begin the cluster if the log is empty.
    ///   - ended: called when the node has ended.
    /// - Returns: the node, and the reader of its snapshots for operators.
    package func makeNode<Machine: StateMachine>(
        _ machine: sending Machine, _ configuration: Configuration, members: ClusterConfiguration?,
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String? = { _, _ in nil },
        ended: @escaping @Sendable () -> Void = {}
    ) throws(RaftError) -> (RaftNode<Machine>, SnapshotReads) {
        let peers = try directory.peers()
        var configuration = configuration
        let marks = ServingMarks(in: directory.path)
        let past = try marks.take(logEnd: recovered.last)
        if configuration.past == .withinLog || past == .outvoted { configuration.past = past }
        var loops = NodeLoops.with(loop)
        loops.release = { [release = loops.release, resources] in
            release()
            ended()
            // Whoever drops a node that never ran has nobody who closes this; the node needs it until here.
            withExtendedLifetime(resources) {}
        }
        let node = try RaftNode(
            configuration: configuration, machine: machine, store: OpenedLog(log, recovered), transport: transport,
            loops: loops, bootstrap: recovered.last == .zero ? members : nil, snapshots: snapshots, peers: peers,
            refusesForwarded: refusesForwarded, logger: logger)
        node.stopsForSuccessor { [mark = SupersededMark(in: directory.path)] in mark.leave(successor: $0) }
        node.gate.onVerdict { [logger] isOutvoted in
            do { try marks.set(isOutvoted: isOutvoted) } catch {
                logger.warning("cannot record for the next start whether the state is outvoted: \(error)")
            }
        }
        nodeParts.withLock { [disk = loops.disk] in $0 = (peers, disk) }
        return (node, SnapshotReads(snapshots, on: loops.reads))
    }

    /// Offers the node to operators. Call it just before the node starts. It keeps the node until ``close(_:)``.
    ///
    /// - Parameter own: further methods for administrators.
    package func serve<Machine>(
        _ node: RaftNode<Machine>, _ reads: SnapshotReads, admin own: ServiceTable = ServiceTable(),
        application: (@Sendable () -> ApplicationStatus?)? = nil,
        gauges: @escaping Gauges = { [:] }
    ) {
        let (isWitness, turns) = (configuration.isWitness, BackupTurns())
        let backups = (isWitness ? nil : backup).map {
            RegularBackups($0, directory, node, snapshots, transport, turns, loop: loop, logger: logger)
        }
        backups?.maker.record(in: audit, as: certificates.principal)
        running.withLock { $0.backups = backups }
        leaveMark.withLock { [marks = ServingMarks(in: directory.path)] in
            $0 = Block {
                let status = node.status
                guard node.gate.isOpen, status.stopReason == nil else { return }
                try? marks.leave(servedThrough: node.gate.lastApplied, logEnd: status.last)
            }
        }
        let admin = AdminService(
            node: node, snapshots: reads, audit: audit, certificates: certificates,
            activity: { [weak server, activity, directory] in server.map { activity.report($0, directory) } },
            backups: backups?.maker, backupTurns: turns, isWitness: isWitness,
            holdsVersion: !configuration.raisesClusterVersion, now: { [loop] in loop.now },
            application: application
        )
        server.serve(.admin, admin.table(besides: own))
        // At once, because whoever has just started the node wants to know whether the folder is wrong.
        if let maker = backups?.maker { every(maker.interval, atOnce: true) { maker.check() } }
        if rejoiner.isEnabled || configuration.isRejoining {
            every(Rejoiner.interval) { [preparation, rejoiner] in
                preparation.post(Block { rejoiner.check(node.status) })
            }
        } else {
            rejoiner.forgetMembers()
        }
        every(AuditLog.tick) { [audit] in audit.check() }
        certificates.start { [weak node, audit, own = certificates.principal] in
            audit.recordReload(by: own, $0, isUsed: $1)
            node?.announceCertificates($0, isUsed: $1)
        }
        let gauges = scrub(node)?.adding(to: gauges) ?? gauges
        let status: @Sendable () -> NodeStatus? = { node.status }
        listeners.metrics?.open(status, server, certificates, directory, backups?.maker) {
            gauges().merging(["unavailable": node.unavailableReason == nil ? 0 : 1]) { own, _ in own }
        }
        listeners.health?.open(Readiness(node, isWitness: isWitness).check)
    }

    /// Sets what the status and the metrics say about permissions.
    package func reportAccess(_ source: any AccessSource) {
        activity.access.withLock { $0 = source }
        listeners.metrics?.metrics.access.withLock { $0 = source }
    }

    /// Takes what the status says about the size of the state.
    package var noteSpace: @Sendable (MemberStatus.Space) -> Void {
        { [activity] space in activity.stateSpace.withLock { $0 = space } }
    }

    private func scrub(_ node: any RepairableNode) -> Scrubbing? {
        guard let (peers, disk) = nodeParts.withLock({ $0.take() }) else { return nil }
        let started = Scrubbing(
            Scrubber(log, snapshots, peers, of: node, interval: configuration.scrubInterval), disk: disk, logger: logger
        )
        activity.scrubbing.withLock { $0 = started }
        return started
    }

    /// Repeats work on the node's loop until the host is closed.
    package func every(_ interval: Duration, atOnce: Bool = false, _ body: @escaping @Sendable () -> Void) {
        let amount = TimeAmount.milliseconds(Int64(interval / .milliseconds(1)))
        let task = loop.eventLoop.scheduleRepeatedTask(initialDelay: atOnce ? .zero : amount, delay: amount) { _ in
            body()
        }
        running.withLock { $0.tasks.append(task) }
    }

    /// - Parameter cause: the reason for the reload, for the log.
    package func reloadCertificates(_ cause: String) { certificates.reload(cause) }

    /// Closes everything, once the node has stopped. The directory can then be opened again.
    ///
    /// - Parameter last: ends the owner's threads, which may still post to those of the host.
    package func close(_ last: () async -> Void = {}) async {
        let (tasks, backups) = running.withLock { running in
            defer { running = ([], nil) }
            return running
        }
        for task in tasks { task.cancel() }
        rejoiner.close()
        backups?.stop()
        try? replayMark.flush()
        activity.scrubbing.withLock { $0.take() }?.stop()
        certificates.stop()
        await listeners.stop()
        leaveMark.withLock { $0.take() }?.activate()
        await resources.close(last)
    }
}
