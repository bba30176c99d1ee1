internal import Logging
internal import Raft
internal import RaftStorage

/// Makes the settings, the state machine and the node of each replica.
struct ReplicaFactory<Machine: StateMachine>: HostPart {
    let context: HostContext
    let makeMachine: @Sendable (String) throws -> sending Machine
    private let logBudget: GroupLog.Budget
    /// The entries that `raft log skip` has named for the current replicas.
    private let skipped = Locked<[String: Set<LogID>]>([:])

    init(_ context: HostContext, machine: @escaping @Sendable (String) throws -> sending Machine) {
        self.context = context
        makeMachine = machine
        logBudget = GroupLog.Budget(context.loop)
    }

    func loadSkippedEntries() throws(RaftError) {
        let found = try log.skippedEntries()
        skipped.withLock { $0 = found }
    }

    func forgetSkippedEntries(of name: String) { skipped.withLock { $0[name] = nil } }

    /// Can be called on any thread.
    func configuration(of name: String) -> Configuration {
        var configuration = template
        configuration.cluster = context.cluster(ofGroup: name)
        configuration.skippedEntries = (settings.skippedEntries[name] ?? []).union(skipped.withLock { $0[name] } ?? [])
        return configuration
    }

    func makeShare() -> HostShare {
        HostShare(
            context.budget, rests: settings.restsIdleGroups, noticeDelay: template.heartbeatInterval / 4,
            conditions: context.conditions)
    }

    /// Gives a replica its loop and its node, without starting the node.
    func makeNode(for replica: Replica<Machine>, _ share: HostShare, _ hooks: HostHooks<Machine>) throws
        -> PublishedReplica<Machine>
    {
        var configuration = configuration(of: replica.name)
        for id in configuration.skippedEntries.sorted() {
            logger.warning("entry \(id) of group \(replica.name) is skipped; every member must skip it")
        }
        configuration.environment.share = share
        if memory[isOutvoted: replica.incarnation] { configuration.environment.past = .outvoted }

        let snapshots = log.snapshots(of: replica.incarnation)
        let store = ReplicaStore(log, replica.incarnation)
        let loop = ReplicaLoop(context.loop)
        replica.loop = loop
        if !replica.transport.isStopped { replica.transport.replica = loop }
        let loops = context.loops
        let nodeLoops = NodeLoops(
            loop: loop, disk: loops.disk, apply: Machine.execution == .inline ? loop : loops.apply(),
            reads: loops.reads(), builds: loops.builds(), release: { share.release() })
        let peers = ReplicaPeers(log, replica.incarnation, hold: replica.transport.hold)
        replica.peers = peers
        replica.recordedCommit = LogIndex(peers.incarnation(of: .commitKey)?.rawValue ?? 0)

        let handler = GroupLog(replica.name, logger, logBudget)
        let groupLogger = Logger(label: logger.label) { _ in handler }
        let plan = ReplicaPlan<Machine>(
            name: replica.name, incarnation: replica.incarnation, configuration: configuration, loop: loop,
            logger: groupLogger
        ) { configuration throws(RaftError) in
            do {
                return try RaftNode(
                    configuration: configuration, machine: try makeMachine(replica.name), store: store,
                    transport: replica.transport, loops: nodeLoops,
                    bootstrap: try store.open().last == .zero ? replica.founding : nil,
                    snapshots: try hooks.observer?(replica.name, store, snapshots) ?? snapshots, peers: peers,
                    seed: context.drawSeed(), refusesForwarded: hooks.refusesForwarded, logger: groupLogger)
            } catch {
                throw RaftError(error, or: .stateMachine, "its state machine could not be made: ")
            }
        }
        let node = try hooks.owner?.makeNode(plan) ?? plan.makeNode(configuration)
        replica.node = node
        node.gate.onVerdict { [weak context, incarnation = replica.incarnation] in
            context?.memory[isOutvoted: incarnation] = $0
        }
        return PublishedReplica(
            node: node, incarnation: replica.incarnation, snapshots: snapshots, reads: nodeLoops.reads)
    }
}

extension HostContext {
    /// The cluster name that the nodes of a group have.
    func cluster(ofGroup name: String) -> String { "\(template.cluster)/\(name)" }

    func group(ofCluster cluster: String) -> String {
        String(decoding: cluster.utf8.dropFirst(template.cluster.utf8.count + 1), as: UTF8.self)
    }
}
