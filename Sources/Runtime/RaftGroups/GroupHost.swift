package import Logging
package import Raft
package import RaftStorage

/// Runs the replicas of many groups on one log, one network and a few threads. It has no tasks, so the simulator
/// runs it unchanged.
///
/// Like a `RaftNode`, this is only a handle: it posts messages to the ``HostSupervisor``, and reads what the actors have
/// published. Any thread may call it, except where a comment says otherwise.
package final class GroupHost<Machine: StateMachine>: Sendable {
    package typealias Loops = HostLoops
    package typealias Group = PublishedReplica<Machine>

    let context: HostContext
    private let factory: ReplicaFactory<Machine>
    private let published = PublishedState<Machine>()
    private let supervisor: HostSupervisor<Machine>

    /// Replays the log, and starts nothing.
    ///
    /// - Parameters:
    ///   - hosts: the addresses of the hosts, this one among them.
    ///   - failed: called on the loop if the log cannot be written any more. The host must then be stopped.
    package init(
        _ settings: HostConfiguration, template: Configuration, hosts: [NodeID: String], directory: DataDirectory,
        network: any HostNetwork, loops: Loops, seed: UInt64, logger: Logger,
        machine: @escaping @Sendable (String) throws -> sending Machine, failed: @escaping @Sendable (RaftError) -> Void
    ) throws(RaftError) {
        context = try HostContext(
            settings, template: template, hosts: hosts, directory: directory, network: network, loops: loops,
            seed: seed, logger: logger)
        factory = ReplicaFactory(context, machine: machine)
        supervisor = HostSupervisor(context, factory: factory, published: published)
        try context.open(SharedLog.Events(failed: failed) { [weak supervisor] in supervisor?.send(.logCrowded($0)) })
        template.environment.traps?.onThrownError.set { [weak supervisor] in
            supervisor?.post(.replicaThrew(cluster: $0))
        }
        if let conflict = settings.layout?.conflict(with: log.contents.replicas.map { $1.name }) {
            log.close()
            throw RaftError(.wrongDirectory, "\(directory.path) cannot be used: \(conflict)")
        }
    }

    package var id: NodeID { context.id }
    package var loop: any Loop { context.loop }
    package var log: SharedLog { context.log }
    /// The settings of every replica.
    package var template: Configuration { context.template }
    package var memoryPressure: MemoryPressure { context.memoryPressure }
    package var placesGroups: Bool { context.placesGroups }
    /// 0 unless the host runs actors.
    package var fixedGroupCount: Int { context.settings.layout?.names.count ?? 0 }
    package var generation: HostGeneration { context.generation }
    package var clusterGeneration: ClusterGeneration { generation.named(context.service ?? context.disk.rawValue) }
    /// See ``HostBeat/service``.
    package var service: UInt64? { context.service }
    package var status: HostStatus { published.status.withLock { $0 } }
    /// A part of ``status`` that is cheap enough to read for each call.
    package var cutOffHosts: Set<NodeID> { published.status.withLock { $0.cutOffHosts } }
    package var allGroups: [String: Group] { published.groups.withLock { $0 } }
    /// Why replicas have no node.
    package var failures: [String: RaftError] { published.failures.withLock { $0 } }

    package func group(_ name: String) -> Group? { published.groups.withLock { $0[name] } }

    /// See ``SharedLog/listAside()``.
    package func listAside() throws(RaftError) -> [(path: String, reason: String)] { try log.listAside() }

    /// Returns a scrubber for the log and the snapshots of all groups. Stop it before the host.
    package func makeScrubber() -> Scrubber {
        Scrubber(log, interval: template.scrubInterval) { [self] in
            var members: [Incarnation: Scrubber.Member] = [:]
            let failures = failures
            if !failures.isEmpty {
                for (replica, header) in log.contents.replicas where failures[header.name] != nil {
                    members[replica] = .init(node: nil, snapshots: log.snapshots(of: replica))
                }
            }
            for group in allGroups.values {
                members[group.incarnation] = .init(node: group.node, snapshots: group.snapshots)
            }
            return members
        }
    }

    // MARK: Start and stop

    /// Call it before ``storedReplicas(_:)``; it blocks.
    package func loadSkippedEntries() throws(RaftError) { try factory.loadSkippedEntries() }

    /// The replicas on which a new program is tried. Use them before the start.
    package func storedReplicas(_ check: (Incarnation) -> ReplayCheck) -> [StoredReplica<Machine>] {
        factory.storedReplicas(check)
    }

    /// Starts all replicas. One that cannot start stays stopped, and does not hold up the others.
    package func start(_ hooks: HostHooks<Machine> = HostHooks(), _ done: @escaping @Sendable () -> Void) {
        supervisor.post(.start(hooks, done: done))
    }

    /// Makes snapshots for at most two seconds, so that the next program has little to replay. Like a single node, it makes
    /// none for a large state, or while this program may be taken back.
    package func makeLastSnapshots(_ done: @escaping @Sendable () -> Void) {
        guard Machine.makesSnapshots, template.snapshotPolicy != .manual, status.problem == nil else { return done() }
        LastSnapshots<Machine>(done).begin(allGroups, version: template.applicationVersion, on: loop)
    }

    /// Hands the leaderships over, stops all replicas, and closes the connections and the log.
    package func stop(_ done: @escaping @Sendable () -> Void) { supervisor.post(.stop(done: done)) }

    /// Ends the host as if its process had been killed. Call it after its loops have ended.
    package func abandon() {
        context.executor.abandon()
        supervisor.send(.abandon)
    }

    // MARK: Operations

    /// Ends once the group exists and has a leader.
    package func create(_ name: String, on hosts: [NodeID], within timeout: Duration, _ call: HostCall) {
        begin(.create(name, on: hosts), timeout, call)
    }

    /// Ends once the target has taken the place of the source.
    package func move(
        _ name: String, from source: NodeID, to target: NodeID, within timeout: Duration, _ call: HostCall
    ) {
        begin(.move(name, from: source, to: target), timeout, call)
    }

    /// - Parameter force: whether to remove the replicas without a leader that commits the group's end.
    package func delete(_ name: String, force: Bool, within timeout: Duration, _ call: HostCall) {
        begin(.delete(name, force: force), timeout, call)
    }

    /// Ends once this host leads the group as its only voter.
    package func recover(_ name: String, acceptsLoss: Bool = false, within timeout: Duration, _ call: HostCall) {
        begin(.recover(name, acceptsLoss: acceptsLoss), timeout, call)
    }

    /// Sets this host's replica aside, if it has stopped or another group of the same name has a leader.
    package func discard(_ name: String, within timeout: Duration, _ call: HostCall) {
        begin(.discard(name), timeout, call)
    }

    /// Tells this host that it, or another one, is to give up all its replicas.
    package func retire(host: NodeID, within timeout: Duration, _ call: HostCall) {
        begin(.retire(host), timeout, call)
    }

    /// Ends once this host neither calls another one, nor counts it for new groups.
    package func forget(host: NodeID, within timeout: Duration, _ call: HostCall) {
        begin(.forget(host), timeout, call)
    }

    /// Ends once this host leads no group that another host could lead, or at once if the drain is ended.
    package func drain(_ isWanted: Bool, within timeout: Duration, _ call: HostCall) {
        begin(.drain(isWanted: isWanted), timeout, call)
    }

    /// Ends once every group of the layout has a leader.
    package func awaitLayout(within timeout: Duration, _ call: HostCall) {
        begin(.awaitLayout, timeout, call)
    }

    /// Ends once a host has a replica that a leader can add.
    package func prepare(_ name: String, on host: NodeID, at address: String, _ call: HostCall) {
        supervisor.post(.prepare(name, host: host, address: address, call))
    }

    private func begin(_ operation: HostOperation, _ timeout: Duration, _ call: HostCall) {
        context.begin(operation, within: timeout, call) { [supervisor] in supervisor.send(.call(operation, call)) }
    }

    // MARK: Finding groups and hosts

    /// Asks all hosts, which wakes no group.
    package func redirect(from name: String, _ done: @escaping @Sendable (Redirection) -> Void) {
        if let fault = FoundingRules.fault(ofName: name) { return done(Redirection(error: fault)) }
        supervisor.post(.redirect(name, done: done))
    }

    package func findAddress(of host: NodeID, _ done: @escaping @Sendable (String?) -> Void) {
        loop.post(Block { [context] in done(context.connections.address(of: host)) })
    }

    /// Another host, as this one hears it.
    package struct OtherHost: Sendable {
        package let id: NodeID
        /// False once a call to it has failed or is not answered, and for one that has no directory.
        package let mayBeRunning: Bool
        /// Differs with each of its starts. Nil unless it can be called.
        package let run: UInt64?
    }

    /// Call it on the host's loop.
    package var otherHosts: [OtherHost] {
        context.connections.sortedPeers.map { peer in
            let run = peer.isReachable ? peer.beat?.disk?.run : nil
            return OtherHost(id: peer.id, mayBeRunning: run != nil || peer.beat == nil && peer.failure == nil, run: run)
        }
    }

    // MARK: Backups

    // Call these on the host's loop.

    package var backupSurvey: BackupSurvey { supervisor.backups.survey }
    /// Every group that this host has heard of, with duplicates.
    package var knownNames: [String] { supervisor.backups.knownNames }
    /// The hosts that this one calls.
    package var knownHosts: [NodeID] { context.connections.peers.keys.sorted() }

    /// Asks all hosts, which wakes no group.
    package func findSource(of name: String, _ done: @escaping @Sendable (BackupRules.Source) -> Void) {
        supervisor.backups.findSource(of: name, done)
    }

    /// Remembers the groups of a backup, so that the next one notices the loss of all replicas of one.
    ///
    /// - Parameter roll: all hosts, if all have answered.
    package func remember(saved: [String], deleted: [String], roll: [NodeID]?) {
        supervisor.backups.remember(saved: saved, deleted: deleted, roll: roll)
    }
}
