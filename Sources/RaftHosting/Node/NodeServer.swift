package import Logging
package import Raft
package import RaftProtocol
internal import RaftStorage
package import RaftTransport

/// One durable node on ``SharedServices``: its log, transport and backups, and the marks that it leaves for its next start.
///
/// `raft serve` and `withRaftNode` both open a host, make its node, serve it, and close the host after the node has stopped.
package final class NodeServer: Sendable {
    /// A node that is made, with the parts that its services need.
    package struct Member<Machine: StateMachine>: Sendable {
        package let node: RaftNode<Machine>
        package let snapshots: SnapshotReads
        fileprivate let peers: PeerFile
        fileprivate let disk: any Loop
    }

    package let shared: SharedServices
    /// The node's settings, with what the directory adds.
    package let configuration: Configuration
    package let recovered: RecoveredLog
    /// The newest snapshot when the host was opened.
    package let snapshot: SnapshotManifest?
    package let transport: TLSTransport

    private let log: SegmentedLog
    private let snapshots: SnapshotDirectory
    private let backup: BackupSettings?
    private let rejoiner: Rejoiner
    let replayMark: ReplayMarkFile
    var logger: Logger { shared.logger }
    private var directory: DataDirectory { shared.directory }

    /// Opens the host. If the settings allow it, a damaged directory is replaced by that of a new incarnation.
    package static func open(_ settings: ProcessSettings, logger: Logger) async throws(RaftError) -> NodeServer {
        do throws(RaftError) { return try await openOnce(settings, logger) } catch {
            guard try Rejoiner(settings, logger: logger).begin(after: error, hadStarted: false) else { throw error }
            return try await openOnce(settings, logger)
        }
    }

    /// Returns whether the next start rejoins because of the error that ended the node. Call it after ``close(_:)``.
    ///
    /// - Throws: why the node does not rejoin although its data is damaged.
    package func rejoins(after error: RaftError, hadStarted: Bool) throws(RaftError) -> Bool {
        try rejoiner.begin(after: error, hadStarted: hadStarted)
    }

    private static func openOnce(_ settings: ProcessSettings, _ logger: Logger) async throws(RaftError) -> NodeServer {
        var settings = settings
        try SupersededMark(in: settings.directory).check()
        let rejoiner = try Rejoiner(settings, logger: logger)
        try rejoiner.prepare(&settings.start)
        return try await SharedServices.open(settings, logger: logger) { shared throws(RaftError) in
            try NodeServer(settings, shared, rejoiner)
        }
    }

    private init(_ settings: ProcessSettings, _ shared: SharedServices, _ rejoiner: Rejoiner) throws(RaftError) {
        let (directory, logger) = (shared.directory, shared.logger)
        var start = settings.start
        if let warning = TLSTransport.warning(for: start.settings) { logger.warning("\(warning)") }
        let log = try SegmentedLog(
            directory: directory,
            segmentBytes: settings.segmentBytes?(directory.path) ?? SegmentedLog.defaultSegmentBytes,
            preparation: shared.preparation)
        shared.onClose { log.close() }
        do { recovered = try log.open() } catch { throw RaftError(error, or: .storage) }
        for note in try start.check(directory, recovered) {
            logger.log(level: note.isWarning ? .warning : .notice, "\(note.text)")
        }
        try settings.check(
            ClusterConfiguration.newest(recovered.configurations, snapshot: start.snapshot), start.settings, logger)
        var completed = start.settings
        completed.environment.needsPeerAddresses = shared.routes.isSeparate
        if completed.environment.isWitness {
            completed.environment.clocks = ClockExchange { UTC.nanoseconds }
        } else if start.starter == .program {
            completed.environment.applyMarks = ApplyMarks.open(in: directory.path, hasGroups: false, logger: logger)
        }
        (self.shared, self.log, self.rejoiner) = (shared, log, rejoiner)
        (configuration, snapshot, backup) = (completed, start.snapshot, settings.backup)
        snapshots = SnapshotDirectory(directory: directory)
        replayMark = ReplayMarkFile(in: directory.path, of: recovered.incarnation)
        transport = TLSTransport(
            server: shared.server, peerServer: shared.peerServer, routes: shared.routes, loop: shared.loop,
            bulk: shared.resources.loops.bulk, limits: settings.options.limits)
    }

    /// Creates the host's only node.
    ///
    /// - Parameter members: those that begin the cluster if the log is empty.
    package func makeNode<Machine: StateMachine>(
        _ machine: sending Machine, _ configuration: Configuration, members: ClusterConfiguration?,
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String? = { _, _ in nil }
    ) throws(RaftError) -> Member<Machine> {
        let peers = try directory.peers()
        var configuration = configuration
        let marks = ServingMarks(in: directory.path)
        let past = try marks.take(logEnd: recovered.last)
        if configuration.environment.past == .withinLog || past == .outvoted { configuration.environment.past = past }
        var loops = NodeLoops.with(shared.loop)
        loops.release = { [release = loops.release, resources = shared.resources] in
            release()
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
        return Member(node: node, snapshots: SnapshotReads(snapshots, on: loops.reads), peers: peers, disk: loops.disk)
    }

    /// Offers the node to clients and operators. Call it just before the node starts. It keeps the node until ``close(_:)``.
    package func serve<Machine>(_ member: Member<Machine>, _ own: MachineServices) {
        let (node, isWitness) = (member.node, configuration.environment.isWitness)
        let admin = AdminService(node: node, snapshots: member.snapshots, shared: shared, own: own)
        if let backup, !isWitness {
            let origin = NodeBackups(
                node: node, transport: transport, snapshots: snapshots, turns: admin.backupTurns, loop: shared.loop)
            shared.startBackups(backup, from: origin)
        }
        shared.onClose { [marks = ServingMarks(in: directory.path)] in
            let status = node.status
            guard node.gate.isOpen, status.stopReason == nil else { return }
            try? marks.leave(servedThrough: node.gate.lastApplied, logEnd: status.last)
        }
        if rejoiner.isEnabled || configuration.environment.isRejoining {
            shared.every(Rejoiner.interval) { [thread = shared.preparation, rejoiner] in
                thread.post(Block { rejoiner.check(node.status) })
            }
        } else {
            rejoiner.forgetMembers()
        }
        shared.server.serve(.client, own.clients)
        shared.serve(admin: admin.table) { [weak node] in node?.announceCertificates($0, isUsed: $1) }
        shared.scrub(
            Scrubber(log, snapshots, member.peers, of: node, interval: configuration.scrubInterval), disk: member.disk)
        var shown = own
        shown.gauges = {
            own.gauges().merging(["unavailable": node.unavailableReason == nil ? 0 : 1]) { own, _ in own }
        }
        shared.monitor(
            shown, status: { node.status }, health: Readiness(node, isWitness: isWitness).check)
    }

    /// Takes what the status says about the size of the state.
    package var noteSpace: @Sendable (MemberStatus.Space) -> Void {
        { [activity = shared.activity] space in activity.stateSpace.withLock { $0 = space } }
    }

    /// Closes everything, once the node has stopped. The directory can then be opened again.
    ///
    /// - Parameter last: ends the owner's threads, which may still post to those of the host.
    package func close(_ last: () async -> Void = {}) async {
        shared.stopTasks()
        rejoiner.close()
        try? replayMark.flush()
        await shared.close(last)
    }

    // MARK: Replay

    /// The node's settings, with a check of its replay against the mark in the directory.
    package func checkingReplay(_ fingerprint: @escaping @Sendable (Any) -> StateFingerprint) -> Configuration {
        var (configuration, earlier) = (configuration, ReplayMark?.none)
        guard !configuration.environment.isWitness else { return configuration }
        do { earlier = try replayMark.read() } catch {
            logger.warning("this start cannot check that the log leads to the same state as before: \(error)")
        }
        let hasWarned = Locked(false)
        configuration.environment.replayCheck = ReplayCheck(
            earlier: earlier, build: Release.build ?? "", fingerprint: fingerprint
        ) {
            [file = replayMark, thread = shared.preparation, logger] mark in
            file.set(mark)
            thread.post(
                Block {
                    do { try file.flush() } catch {
                        guard !hasWarned.withLock({ exchange(&$0, with: true) }) else { return }
                        logger.warning("cannot record the state for the check at the next start: \(error)")
                    }
                })
        }
        return configuration
    }
}
