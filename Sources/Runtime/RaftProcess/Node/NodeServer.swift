package import Logging
package import NIOCore
package import Raft
package import RaftProtocol
internal import RaftStorage
package import RaftTransport

/// One durable node on ``SharedServices``: its log, transport and backups, and the marks that it leaves for its next start.
///
/// `raft serve` and `withRaftNode` both open it, make its node, serve that, and close it after the node has stopped.
package final class NodeServer: Sendable {
    /// A node that is made, with the parts that its services need.
    package struct Member<Machine: StateMachine>: Sendable {
        package let node: RaftNode<Machine>
        package let snapshots: SnapshotReads
        let peers: PeerFile
        let disk: any Loop
    }

    package let shared: SharedServices
    /// The node's settings, with what the directory adds.
    package let configuration: Configuration
    package let recovered: RecoveredLog
    /// The newest snapshot when the directory was opened.
    package let snapshot: SnapshotManifest?
    package let transport: TLSTransport

    let log: SegmentedLog
    private let snapshots: SnapshotDirectory
    package let rejoiner: Rejoiner
    let replayMark: ReplayMarkFile
    var logger: Logger { shared.logger }
    private var directory: DataDirectory { shared.directory }

    /// Opens everything. If the settings allow it, waits until a damaged directory opens, or may be replaced by that of a
    /// new incarnation.
    ///
    /// - Parameter segmentBytes: returns the size of the log's segments, given the path of the open directory.
    package static func open(
        _ settings: ProcessSettings, _ rejoiner: Rejoiner, clientLoops: (any EventLoopGroup)? = nil, logger: Logger,
        segmentBytes: (String) -> Int = { _ in SegmentedLog.defaultSegmentBytes }
    ) async throws(RaftError) -> NodeServer {
        while true {
            do throws(RaftError) {
                return try await SharedServices.open(
                    settings, clientLoops: clientLoops, logger: logger, prepare: rejoiner.prepare
                ) { shared, start throws(RaftError) in
                    try NodeServer(shared, start, rejoiner, segmentBytes: segmentBytes(shared.directory.path))
                }
            } catch {
                try await rejoiner.wait(after: error)
            }
        }
    }

    private init(_ shared: SharedServices, _ start: NodeStart, _ rejoiner: Rejoiner, segmentBytes: Int)
        throws(RaftError)
    {
        let (settings, directory, logger) = (shared.settings, shared.directory, shared.logger)
        var start = start
        let log = try SegmentedLog(directory: directory, segmentBytes: segmentBytes, preparation: shared.preparation)
        shared.onClose { log.close() }
        do { recovered = try log.open() } catch { throw RaftError(error, or: .storage) }
        for note in try start.check(directory, recovered) {
            logger.log(level: note.isWarning ? .warning : .notice, "\(note.text)")
        }
        try settings.check(
            ClusterConfiguration.newest(recovered.configurations, snapshot: start.snapshot), start.settings, logger)
        var completed = start.settings
        completed.environment.needsPeerAddresses = shared.routes.isSeparate
        completed.environment.location = NodeLocation(
            directory: settings.directory, listen: settings.listen, peerListen: settings.peerListener?.listen,
            metrics: settings.metrics, health: settings.health)
        if completed.environment.isWitness {
            completed.environment.clocks = ClockExchange { WallClock.nanoseconds }
        } else if start.starter == .program {
            try shared.watchProgram(&completed, hasGroups: false)
        }
        (self.shared, self.log, self.rejoiner) = (shared, log, rejoiner)
        (configuration, snapshot) = (completed, start.snapshot)
        snapshots = SnapshotDirectory(directory: directory, copiesManifest: true)
        replayMark = ReplayMarkFile(in: directory.path, of: recovered.incarnation)
        transport = TLSTransport(
            server: shared.server, peerServer: shared.peerServer, routes: shared.routes, loop: shared.loop,
            bulk: shared.resources.loops.bulk, limits: settings.limits)
    }

    /// See ``SegmentedLog/needsSegment``. Ask before the node is made.
    package var needsSegment: Bool { log.needsSegment }

    /// Creates the only node.
    package func makeNode<Machine: StateMachine>(
        _ machine: sending Machine, _ configuration: Configuration,
        refusesForwarded: @escaping @Sendable (NodeID, ForwardedCaller?) -> String? = { _, _ in nil }
    ) throws(RaftError) -> Member<Machine> {
        let peers = try directory.peers()
        var configuration = configuration
        let marks = ServingMarks(in: directory.path)
        let past = try marks.take(logEnd: recovered.last)
        if configuration.environment.past == .withinLog || past == .outvoted { configuration.environment.past = past }
        configuration.environment.backupParts = BackupParts(
            snapshots: snapshots, revocations: shared.revocationsForBackups)
        // The server's calls on its node are those of its clients, which its listener counts.
        if shared.settings.kind == .program {
            let calls = ProgramCalls(shared.server.metrics, clock: shared.loop)
            configuration.environment.callCounters = (calls.writes, calls.reads)
            shared.activity.programCalls.withLock { $0 = calls }
        }
        var loops = NodeLoops.with(shared.loop)
        loops.release = { [release = loops.release, resources = shared.resources] in
            release()
            // If a node is dropped without having run, nothing else closes its resources. They must stay alive until here.
            withExtendedLifetime(resources) {}
        }
        let node = try RaftNode(
            configuration: configuration, machine: machine, store: OpenedLog(log, recovered), transport: transport,
            loops: loops,
            bootstrap: recovered.last == .zero && shared.settings.origin == .bootstrap ? shared.settings.members : nil,
            snapshots: snapshots, peers: peers,
            refusesForwarded: { [callers = shared.callers] member, caller in
                callers.refusal(of: caller, via: member) ?? refusesForwarded(member, caller)
            }, logger: logger)
        node.stopsForSuccessor { [generation = shared.generation] in generation.superseded(by: $0) }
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
        rejoiner.open()
        let admin = AdminService(node: node, snapshots: member.snapshots, shared: shared, own: own)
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
        if let calls = shared.activity.programCalls.withLock({ $0 }) {
            shared.every(ProgramCalls.interval) { calls.flush() }
        }
        let newest = try? ClusterConfiguration.newest(recovered.configurations, snapshot: snapshot)
        var others = newest?.addresses.merging(configuration.addresses) { $1 } ?? [:]
        others[configuration.id] = nil
        let reportQuarantines = shared.learnQuarantines { [weak node] in node.flatMap { HoldExchange.Cluster(of: $0) } }
        shared.revocations.exchange.fetch(
            from: others, shared.routes, on: shared.loop.eventLoop, limits: shared.settings.limits)
        reportQuarantines()
        shared.server.announce { [weak node] in node?.generation }
        shared.releaseClients(afterHearing: others.count)
        var clients = own.clients
        clients.register(ClientMethods.listMembers) { call in
            let isOpen = node.gate.isOpen
            call.respond(node.withStatus { ListMembersResponse($0, isOpen: isOpen) }.encoded())
        }
        shared.server.serve(.client, clients)
        shared.serve(admin: admin.table) { [weak node] in node?.announceCertificates($0, isUsed: $1) }
        let backups = NodeBackups(
            node: node, transport: transport, snapshots: snapshots, turns: admin.backupTurns, loop: shared.loop)
        let memory = Machine.sessions != .none && !isWitness ? watchMemory(of: node) : nil
        shared.maintain(
            NodeStore(
                member: member, own: own, log: log, snapshots: snapshots, backups: isWitness ? nil : backups,
                memory: memory))
    }

    private func watchMemory<Machine>(of node: RaftNode<Machine>) -> MemoryMeter {
        let meter = MemoryMeter(shared.settings.system, advice: .node, logger: logger)
        let isInMemory = Machine.sessions == .rebuilt
        meter.start(on: shared)
        shared.every(.seconds(1), atOnce: true) { [weak node] in
            // A state in files has nothing in memory but its keys.
            guard let node, isInMemory || node.sessionCounts.keyCount > 0 else { return }
            let snapshotBytes = isInMemory ? node.withStatus { $0.snapshot?.byteCount } ?? 0 : 0
            meter.measure(decodingBytes: 2 * Int(snapshotBytes))
        }
        node.keyRoom.withLock { $0 = meter }
        return meter
    }

    /// Takes what the status says about the size of the state.
    package var noteSpace: @Sendable (MemberStatus.Space) -> Void {
        { [activity = shared.activity] space in activity.stateSpace.withLock { $0 = space } }
    }

    /// Closes everything, once the node has stopped. The directory can then be opened again.
    ///
    /// - Parameter last: ends the owner's threads, which may still post to those of the services.
    package func close(_ last: () async -> Void = {}) async {
        shared.stopTasks()
        rejoiner.close()
        try? replayMark.flush()
        await shared.close(last)
    }

    // MARK: Replay

    /// The node's settings, with a check of its replay against the mark in the directory.
    package func checkingReplay(_ fingerprint: @escaping @Sendable (any StateMachine) -> StateFingerprint)
        -> Configuration
    {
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
