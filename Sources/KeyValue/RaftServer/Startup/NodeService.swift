public import Logging
internal import NIOCore
public import Raft
internal import RaftClient
internal import RaftEtcd
package import RaftKeyValue
internal import RaftStorage
package import RaftTransport

/// One node as a service: the key-value state machine and its clients' protocols, on the `NodeServer` that every durable node has.
///
/// A start first checks everything that can be checked without creating anything. A failed start closes everything that
/// it has opened.
public final class NodeService: Sendable {
    /// The port on which the node listens.
    public let port: Int
    /// The port for metrics; nil if they are not served.
    public var metricsPort: Int? { base.shared.metricsPort }
    let base: NodeServer
    package let node: RaftNode<KeyValueMachine>
    private let front: KeyValueFrontend
    private let loops: EventLoops
    private let traces: TraceFile?
    private let damage: DamageResponse

    private init(
        _ base: NodeServer, _ node: RaftNode<KeyValueMachine>, _ front: KeyValueFrontend, _ loops: EventLoops,
        _ traces: TraceFile?, _ damage: DamageResponse
    ) {
        port = base.shared.server.port
        self.base = base
        self.node = node
        self.front = front
        self.loops = loops
        self.traces = traces
        self.damage = damage
    }

    /// The node's current status.
    public var status: NodeStatus { node.status }

    package var gate: ServingGate { node.gate }

    /// All methods that the node serves, for members, clients and administrators.
    package var methods: [Method] { base.shared.server.methods }
    package var undeclaredMethods: [Method] { base.shared.undeclaredMethods }

    /// Starts a node, and returns once it is running.
    ///
    /// - Throws: the reason why the node cannot start. Nothing is left running then, and no data was changed unless it
    ///   is undamaged and belongs to this node.
    public static func start(
        _ configuration: ServerConfiguration, logger: Logger
    ) async throws(RaftError) -> NodeService {
        var settings = ProcessSettings(configuration)
        settings.resolvePaths()
        return try await start(settings, logger: logger)
    }

    package static func start(_ wanted: ProcessSettings, logger: Logger) async throws(RaftError) -> NodeService {
        let settings = try completed(wanted)
        try LMDBLibrary.loaded.checkIsKnown()
        try ProgramMark(in: settings.directory).refuseServer()
        if let path = settings.keyValue.traces { try LineFile.check(path, of: "traces") }
        let rejoiner = try Rejoiner(settings, logger: logger)
        while true {
            if let service = try await start(settings, rejoiner, logger) { return service }
        }
    }

    /// - Returns: nil if the data is damaged, and another start may do better.
    private static func start(_ settings: ProcessSettings, _ rejoiner: Rejoiner, _ logger: Logger)
        async throws(RaftError) -> NodeService?
    {
        let loops = EventLoops()
        let base: NodeServer
        do throws(RaftError) {
            base = try await NodeServer.open(settings, rejoiner, clientLoops: loops.ownProtocol, logger: logger) {
                DiskBudget(of: $0).segmentBytes
            }
        } catch {
            await loops.shutDown()
            throw error
        }
        if base.needsSegment {
            let byteCount = DiskBudget(of: settings.directory).segmentBytes
            KeyValueMachine.shrinkReserve(in: settings.directory + "/state", by: byteCount)
        }
        var traces: TraceFile?
        do {
            if let path = settings.keyValue.traces {
                traces = try TraceFile(path, cluster: settings.node.cluster, node: settings.node.id, logger: logger)
            }
            return try await start(on: base, loops, traces, logger)
        } catch {
            await base.close { [traces] in
                await traces?.close()
                await loops.shutDown()
            }
            let failure = RaftError(error, or: .storage)
            if failure.code == .outOfSpace { KeyValueMachine.excuseStart(in: settings.directory + "/state") }
            try await rejoiner.wait(after: failure)
            return nil
        }
    }

    /// Adds what every key-value server needs, and checks the result.
    private static func completed(_ wanted: ProcessSettings) throws(RaftError) -> ProcessSettings {
        var settings = wanted
        settings.node.applicationVersion = KeyValueCommand.newestVersion
        settings.node.environment.lowestVersions.application = KeyValueCommand.lowestVersion
        settings.node.maximumCommandBytes = ServerConfiguration.maximumCommandBytes
        try settings.node.validate()
        if let quota = settings.keyValue.quota, quota < 1 << 20 {
            throw RaftError(.invalidConfiguration, "quota is \(quota) bytes; it must be at least 1 MiB")
        }
        return settings
    }

    private static func start(
        on base: NodeServer, _ loops: EventLoops, _ traces: TraceFile?,
        _ logger: Logger
    ) async throws -> NodeService {
        let (shared, wanted) = (base.shared, base.shared.settings)
        let (loop, isWitness, budget) = (
            shared.loop, wanted.node.environment.isWitness, DiskBudget(of: shared.directory.path)
        )
        let state = wanted.directory + "/state"
        // A witness may still have keys that a leader of 0.8.0 has sent before recording it.
        if base.snapshot?.byteCount == 0 { try KeyValueMachine.erase(directory: state) }
        var (source, past) = (
            RebuildSource(in: wanted.directory, purged: base.recovered.purged.index), StateFloor.Past.withinLog
        )
        let machine = try KeyValueMachine(
            directory: state, initialMapBytes: budget.initialMapBytes, background: shared.preparation,
            verifySource: { try source.verify(because: $0) })
        machine.isWitness = isWitness
        let shown = machine.lastApplied ?? .zero
        try machine.discard(ifAbove: base.recovered.last) {
            try source.verify(because: $0)
            // The next start finds no state that tells it so.
            try ServingMarks(in: wanted.directory).leave(servedThrough: shown.index, logEnd: shown)
            past = .beyondLog
        }
        if let reason = machine.discardReason { logger.notice("rebuilding the key-value state: \(reason)") }

        let spans = SpanRecorder(
            seed: .random(in: .min ... .max), sampleInterval: traces == nil ? nil : .seconds(1), now: { loop.now },
            onEnd: traces?.add)
        var settings = base.configuration
        settings.tracer = spans
        settings.environment.past = past
        settings.environment.forwardCheck = ForwardCheck { ForwardedCallers.refusal(of: $0, $1, from: $2) }
        budget.fit(&settings)
        let reserve = ReserveWatch()
        if !isWitness {
            try machine.limitWork(toBytes: budget.workBytes)
            settings.environment.freesSpace = { reserve.admits($0) }
            settings.environment.mayFreeSpace = { ReserveWatch.mayAdmit($0) }
            settings.environment.stateBudget = StateBudget(
                capacity: UInt64(wanted.keyValue.quota ?? budget.quota), maximumBacklogBytes: budget.workBytes)
        }
        if machine.wasDamaged { settings.environment.leadsAfterApplying = base.recovered.last.index }
        let (damage, relay) = (DamageResponse(logger: logger), StateEventRelay())
        machine.onDamage = { damage.note($0) }
        machine.observer = { relay.notify($0) }
        if !isWitness { machine.watchReserve { reserve.note($0) } }
        let published = machine.published
        let quotas = QuotaGate()
        let member = try base.makeNode(
            machine, settings,
            refusesForwarded: { [callers = ForwardedCallers(cluster: settings.cluster)] member, caller in
                if caller == StateKeeper.caller { return quotas.refusal(of: member) }
                guard let caller else { return "the forwarded write does not name its client" }
                return callers.refusal(identity: caller.identity, method: caller.method)
            })
        let node = member.node
        let firstRevision = FirstRevision(
            of: node, published, isWitness ? nil : base.snapshot?.configuration.generationStart, logger: logger)
        damage.set(node)
        quotas.set(node)
        reserve.set(node)
        let forwardToLeader: ForwardToLeader = { [weak transport = base.transport] call, leader, refusal in
            guard let transport, let address = leader.address else { return call.fail(refusal) }
            transport.forwardToLeader(call, to: leader.id, at: address, or: refusal)
        }
        var limits = KeyValueFrontend.Limits(wanted)
        budget.fit(&limits.history)
        if !wanted.keyValue.hasOwnHistory { limits.clientHistoryBytes = budget.clientHistoryBytes }
        let front = KeyValueFrontend(
            node: node, published, limits, audit: shared.audit, forwardToLeader: forwardToLeader, spans: spans,
            watchLoop: loops.watches, largeWork: loops.largeWork, longReads: loops.longReads,
            now: { loop.now })
        relay.set(front)
        let keeper = StateKeeper(node: node, budget, wanted.keyValue, logger: logger, publish: base.noteSpace) {
            [path = shared.directory.path] in isWitness ? nil : DiskBudget(of: path)
        }
        if isWitness {
            shared.server.refuseEtcd()
        } else {
            serveEtcd(base, node, front, member.snapshots, keeper, loops)
        }
        var own = MachineServices()
        own.clients = isWitness ? Witness.refusing(front.table, of: node) : front.table
        own.admin = AccessService(node: node, audit: shared.audit, isWitness: isWitness).table
        own.gauges = { keeper.gauges.merging(front.gauges) { first, _ in first } }
        if !isWitness { own.access = AccessReporter { front.accessReport } }
        base.serve(member, own)
        try await node.start()
        firstRevision?.run(on: loop.eventLoop)
        if let error = source.failure, let id = node.status.snapshot?.id { node.replaceSnapshot(id, because: error) }
        shared.every(KeyValueFrontend.interval) { front.check() }
        shared.every(KeyValueFrontend.leaseInterval) { front.checkLeases() }
        shared.every(KeyValueFrontend.historyInterval) { front.checkHistory() }
        shared.every(StateKeeper.tick, atOnce: true) { keeper.check() }
        if !isWitness { shared.every(ReserveWatch.interval, atOnce: true) { reserve.check() } }
        return NodeService(base, node, front, loops, traces, damage)
    }

    private static func serveEtcd(
        _ base: NodeServer, _ node: RaftNode<KeyValueMachine>,
        _ front: KeyValueFrontend, _ snapshots: SnapshotReads, _ keeper: StateKeeper, _ loops: EventLoops
    ) {
        let wanted = base.shared.settings
        let store = EtcdStore(
            node: node, front, cluster: wanted.node.cluster, maximumValueBytes: wanted.keyValue.maximumValueBytes,
            // An answer exists twice while its connection takes it.
            maximumAnswerBytes: base.shared.server.limits.maximumMemoryBytes / 2, snapshots: snapshots,
            revocations: base.shared.revocationsForBackups,
            quota: keeper.currentQuota, on: loops.watches
        ) { [weak transport = base.transport] method, request, caller, leader, completion in
            guard let transport, let address = leader.address else { return completion(.failure(EtcdError.notLeader)) }
            transport.call(
                method, as: caller.principal, request, of: leader.id, at: address,
                timeout: caller.timeout ?? EtcdStore.longestCall, completion: completion)
        }
        base.shared.server.serveEtcd(
            store, maximumTransactionCount: wanted.keyValue.maximumTransactionCount, on: loops.clients,
            largeWork: loops.largeWork)
    }

    /// Waits until the node has stopped, and closes everything that it used.
    ///
    /// - Returns: the error that stopped the node; nil if it was asked to stop.
    public func untilEnded() async -> RaftError? {
        await withCheckedContinuation { ended in node.onEnd { ended.resume() } }
        front.stop()
        await base.close {
            await traces?.close()
            await loops.shutDown()
        }
        if let reason = node.status.stopReason {
            do throws(RaftError) { _ = try base.rejoiner.noteStop(reason) } catch {
                return RaftError(.stopped, error.message)
            }
        }
        return damage.error ?? node.status.stopReason
    }

    /// Whether the node stops because its key-value state is damaged. Start it again: it then rebuilds the state.
    package var hasDamagedState: Bool { damage.error != nil }

    /// Reloads the certificate, key, authorities and revocation lists. This also happens automatically when the files
    /// change. The result is in the log and in the status.
    ///
    /// - Parameter cause: the reason for the reload, for the log.
    public func reloadCertificates(_ cause: String) { base.shared.reloadCertificates(cause) }

    /// Opens the file for traces again, after another program has moved it.
    public func reopenTraces() { traces?.reopen() }

    /// Opens the audit log again, after another program has moved it.
    public func reopenAuditLog() { base.shared.audit.reopen() }

    /// Shuts the node down: it transfers its leadership, answers pending calls and syncs its state.
    public func stop() async { await node.stop() }
}
