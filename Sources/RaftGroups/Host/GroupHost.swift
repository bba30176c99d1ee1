package import Logging
package import Raft
package import RaftStorage

/// Runs the replicas of many groups on one log, one network and a few threads. It has no tasks, so the simulator
/// runs it unchanged.
package final class GroupHost<Machine: StateMachine>: HostConnectionsOwner, @unchecked Sendable {
    // @unchecked: belongs to its loop. What other threads may use has a lock, or moves to the loop first.

    package struct Loops: Sendable {
        /// Runs the host and all its nodes.
        package var loop: any Loop
        package var disk: any Loop
        /// Makes the log's next file; nil to make it when it is needed.
        package var preparation: (any Loop)?
        /// Each returns a loop for one replica: see ``NodeLoops``.
        package var apply, reads, builds: @Sendable () -> any Loop

        package init(
            loop: any Loop, disk: any Loop, preparation: (any Loop)?, apply: @escaping @Sendable () -> any Loop,
            reads: @escaping @Sendable () -> any Loop, builds: @escaping @Sendable () -> any Loop
        ) {
            (self.loop, self.disk, self.preparation) = (loop, disk, preparation)
            (self.apply, self.reads, self.builds) = (apply, reads, builds)
        }
    }

    /// What other threads may use of a replica.
    package struct Group: Sendable {
        package let node: RaftNode<Machine>
        package let incarnation: Incarnation
        package let snapshots: SnapshotDirectory
        package let reads: any Loop
    }

    final class Replica: @unchecked Sendable {
        // @unchecked: belongs to the host's loop.
        let name: String
        let incarnation: Incarnation
        let founding: ClusterConfiguration?
        let transport: ReplicaTransport
        var node: RaftNode<Machine>?
        var loop: ReplicaLoop?
        /// When it was last in order, or last reconciled; see `GroupHost+Scan.swift`.
        var reconciledAt: Instant
        /// How often it was reconciled since it had a leader, and ``HostConnections/openedCount`` at the last time.
        var vainCheck = (count: 0, openedCount: 0)
        /// Until when the planner leaves its group alone, because an operator moves it.
        var yieldsUntil = Instant.zero
        var share: HostShare?
        var joinCount = 0
        /// How many recoveries wait for the answers of the other hosts.
        var recoveryCount = 0
        var isChecking = false
        /// Whether the next scan reconciles it, without waiting.
        var isUrgent = false
        var peers: ReplicaPeers?
        var isGenerationNoted = false
        /// Whether it is known to have caught up, since it started or last had no leader.
        var isCaughtUp = false
        /// When it last lacked nothing, or was founded; nil if neither has happened in this run.
        var soundAt: Instant?
        /// The unfinished move that it is the target of.
        var move: Move?
        /// ``HostConnections/openedCount`` when it last told the other hosts of its recovery.
        var announcedAt: Int?
        /// The last entry that it has applied, and since which beat committed ones wait behind that.
        var applying: (index: LogIndex, since: Int)

        init(
            _ name: String, _ incarnation: Incarnation, founding: ClusterConfiguration?, _ connections: HostConnections
        ) {
            self.name = name
            self.incarnation = incarnation
            self.founding = founding
            transport = ReplicaTransport(connections)
            (reconciledAt, applying) = (connections.loop.now, (.zero, connections.beatCount))
        }
    }

    /// So that heartbeats and calls get their turns while thousands of replicas start.
    private static var maximumStartingCount: Int { 128 }

    package let id: NodeID
    package let loop: any Loop
    let settings: HostConfiguration
    /// The settings of every replica.
    package let template: Configuration
    let connections: HostConnections
    package let log: SharedLog
    /// For the simulator: sees the stores of each replica that starts, and may wrap that of its snapshots.
    package var observer: ((_ name: String, ReplicaStore, SnapshotDirectory) throws -> any SnapshotStore)?
    /// For the simulator, which tracks every index: how many a recovery skips, and who sees its plan.
    package var recoveries: (gap: UInt64, observe: (RecoveryPlan) -> Void)?
    /// Nil for plain nodes. Set it before the start.
    package var owner: (any ReplicaOwner<Machine>)?
    /// Hears once of a host whose restore has superseded this one. Set it before the start.
    package var onSuperseded: ((NodeID) -> Void)?
    let publishedGeneration = Locked(HostGeneration())
    let memory: HostMemory
    /// Decides with which incarnations this host founds groups.
    var directory: Incarnation
    var metHosts: [NodeID: HostMemory.MetHost] = [:]
    /// Whether this run was found to have begun on an old copy of the directory.
    var isFenced = false
    var logWait: (progress: Int?, beatCount: Int) = (nil, 0)
    let conditions = HostConditions()
    let logger: Logger
    let budget: MemoryBudget
    let groups = Locked<[String: Group]>([:])
    /// Why replicas have no node.
    let startFailures = Locked<[String: RaftError]>([:])
    /// The entries that `raft log skip` has named for the current replicas.
    let skipped = Locked<[String: Set<LogID>]>([:])
    let published = Locked(HostStatus())
    var random: RandomSource
    var replicas: [String: Replica] = [:]
    var tombstones: [String: Tombstone] = [:]
    /// The names whose replica begins or ends at the moment, and the requests that wait for that.
    var changing: [String: [@Sendable () -> Void]] = [:]
    var isStarted = false
    var isDrained = false
    var placement = Placement()
    var planner: Planner
    var elections: ElectionQueue
    /// The hosts that were reachable at the last beat, and have not been missed since.
    var reachedHosts: Set<NodeID> = []
    var deletedNames = DeletedNames()
    /// The hosts that an operator has retired and that do not say so themselves yet, each with the id of its directory.
    var retiredHosts: [NodeID: UInt64] = [:]
    var inventory = Inventory()
    var sessionsSweptAt = Instant.zero
    private(set) var isStopping = false
    private let grid: GridLoop
    let loops: Loops
    let makeMachine: @Sendable (String) throws -> sending Machine
    private let logBudget: GroupLog.Budget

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
        var template = template
        template.zone = settings.zone ?? template.zone
        if let rate = settings.maximumSnapshotBytesPerSecond {
            template.maximumSnapshotBytesPerSecond = rate / HostConnections.maximumTransferCount
        }
        // The host derives the timers for all its groups.
        let timers = HostTimers(template)
        template.timingBounds = nil
        (id, self.settings, self.template, self.loops) = (template.id, settings, template, loops)
        (self.logger, makeMachine) = (logger, machine)
        planner = Planner(timeout: template.electionTimeout.upperBound * 15)
        elections = ElectionQueue(roundBeats: Int(template.electionTimeout.upperBound / template.heartbeatInterval))
        grid = GridLoop(loops.loop)
        loop = grid
        random = RandomSource(seed: seed)
        budget = MemoryBudget(byteCount: settings.maximumMemoryBytes)
        logBudget = GroupLog.Budget(grid)
        connections = HostConnections(
            id, hosts: hosts, zone: template.zone, timers: timers, network, on: grid,
            logger: logger)
        log = try SharedLog(
            directory: directory, maximumBytes: settings.maximumLogBytes, loop: grid, disk: loops.disk,
            preparation: loops.preparation, syncs: grid.arrivals)
        memory = HostMemory(log, on: grid)
        self.directory = directory.identity.incarnation
        try log.open(SharedLog.Events(failed: failed) { [weak self] in self?.makeRoom($0) })
        memory.load()
        publishGeneration()
        if let conflict = settings.layout?.conflict(with: log.contents.replicas.map { $1.name }) {
            log.close()
            throw RaftError(.wrongDirectory, "\(directory.path) cannot be used: \(conflict)")
        }
        connections.beat.groupCount = settings.layout?.names.count ?? 0
        if let disk = memory.disk { self.directory = Incarnation(rawValue: disk) }
    }

    var baseLoop: any Loop { loops.loop }
    package func group(_ name: String) -> Group? { groups.withLock { $0[name] } }
    package var allGroups: [String: Group] { groups.withLock { $0 } }
    package var failures: [String: RaftError] { startFailures.withLock { $0 } }
    package var placesGroups: Bool { settings.layout != nil && settings.movesActorGroups }
    package var status: HostStatus { published.withLock { $0 } }

    /// See ``SharedLog/listAside()``.
    package func listAside() throws(RaftError) -> [(path: String, reason: String)] { try log.listAside() }

    /// Why a replica could not start, or has stopped.
    func stopReason(of name: String) -> RaftError? { failures[name] ?? replicas[name]?.node?.status.stopReason }

    // MARK: Start and stop

    /// Starts all replicas. One that cannot start stays stopped, and does not hold up the others.
    package func start(_ done: @escaping @Sendable () -> Void) {
        loop.post(
            Block { [self] in
                if log.openedAt == 0, template.raisesClusterVersion { memory.makeDurable() }
                if !memory.isDurable {
                    logger.notice(
                        "keeping the format of 0.3.0 while the version is held, or a host is older or does not answer")
                }
                recallHosts()
                let contents = log.contents
                tombstones = contents.tombstones
                recallDeletedNames()
                connections.beat.isRetired = memory.isRetired
                retiredHosts = memory.retiredHosts
                var found: [Replica] = []
                for (incarnation, header) in contents.replicas {
                    guard replicas[header.name] == nil else {
                        // A crash has interrupted the end of a recovery.
                        log.end(incarnation, of: header.name, .left) { _ in }
                        continue
                    }
                    found.append(Replica(header.name, incarnation, founding: header.founding, connections))
                    replicas[header.name] = found.last
                }
                for name in settings.skippedEntries.keys.sorted() where replicas[name] == nil {
                    logger.warning("skippedEntries names group \(name), of which this host has no replica")
                }
                sessionsSweptAt = loop.now
                connections.beat.isDraining = true
                connections.start(self)
                tick()
                for name in memory.movingNames where replicas[name] == nil {
                    serve(.join(replacing: nil, for: memory[move: name]), name) { _ in }
                }
                start(found, done)
            })
    }

    private func start(_ replicas: [Replica], _ done: @escaping @Sendable () -> Void) {
        let all = Countdown(on: loop) { [self] in
            isStarted = true
            if !isStopping { scanReplicas() }
            done()
        }
        let waiting = Locked(replicas[...])
        for _ in replicas.prefix(Self.maximumStartingCount) { startNext(of: waiting, all) }
        all.begin()
    }

    /// Each start that ends or is overdue begins the next one, so none waits for replicas that are large or hang.
    private func startNext(of waiting: Locked<ArraySlice<Replica>>, _ all: Countdown) {
        while !isStopping, let replica = waiting.withLock({ $0.popFirst() }) {
            guard !replica.transport.isStopped else { continue }
            let (done, slot) = (all.add(), Locked<Countdown?>(all))
            let pass = Block { [self] in
                if let all = slot.withLock({ $0.take() }) { startNext(of: waiting, all) }
            }
            if waiting.withLock({ !$0.isEmpty }) { loop.after(patience, pass) }
            return start(replica) { [loop] in
                loop.post(
                    Block {
                        pass.activate()
                        done()
                    })
            }
        }
    }

    func configuration(of name: String) -> Configuration {
        var configuration = template
        configuration.cluster = "\(template.cluster)/\(name)"
        configuration.skippedEntries = (settings.skippedEntries[name] ?? []).union(skipped.withLock { $0[name] } ?? [])
        return configuration
    }

    /// - Parameter done: called on any thread.
    func start(_ replica: Replica, _ done: @escaping @Sendable () -> Void) {
        replica.move = memory[move: replica.name]
        guard !memory[isOutdated: replica.incarnation] else {
            let damage = log.damage(of: replica.incarnation)
            if let damage { logger.error("group \(replica.name) cannot start: \(damage)") }
            keepStopped(replica, damage ?? outdated)
            return done()
        }
        var configuration = configuration(of: replica.name)
        for id in configuration.skippedEntries.sorted() {
            logger.warning("entry \(id) of group \(replica.name) is skipped; every member must skip it")
        }
        let share = HostShare(
            budget, rests: settings.restsIdleGroups, noticeDelay: template.heartbeatInterval / 4, conditions: conditions
        )
        takeElections(of: replica, share)
        configuration.environment.share = share
        if memory[isOutvoted: replica.incarnation], template.replacesOutvotedState {
            configuration.environment.past = .outvoted
        }
        let (snapshots, store) = (log.snapshots(of: replica.incarnation), ReplicaStore(log, replica.incarnation))
        let loop = ReplicaLoop(grid, share)
        replica.loop = loop
        if !replica.transport.isStopped { replica.transport.replica = loop }
        share.companions = { [transport = replica.transport] in transport.parts + [store] }
        let own = NodeLoops(
            loop: loop, disk: loops.disk, apply: Machine.execution == .inline ? loop : loops.apply(),
            reads: loops.reads(), builds: loops.builds(), release: { share.release() })
        let peers = ReplicaPeers(log, replica.incarnation, hold: replica.transport.hold)
        replica.peers = peers
        let handler = GroupLog(replica.name, logger, logBudget)
        let groupLogger = Logger(label: logger.label) { _ in handler }
        let plan = ReplicaPlan<Machine>(
            name: replica.name, incarnation: replica.incarnation, configuration: configuration, loop: loop,
            logger: groupLogger
        ) { [self] configuration throws(RaftError) in
            do {
                return try RaftNode(
                    configuration: configuration, machine: try makeMachine(replica.name), store: store,
                    transport: replica.transport, loops: own,
                    bootstrap: try store.open().last == .zero ? replica.founding : nil,
                    snapshots: try observer?(replica.name, store, snapshots) ?? snapshots, peers: peers,
                    seed: random.next(), logger: groupLogger)
            } catch {
                throw RaftError(error, or: .stateMachine, "its state machine could not be made: ")
            }
        }
        do {
            let node = try owner?.makeNode(plan) ?? plan.makeNode(configuration)
            replica.node = node
            node.gate.onVerdict { [weak self, incarnation = replica.incarnation] in
                self?.memory[isOutvoted: incarnation] = $0
            }
            let group = Group(
                node: node, incarnation: replica.incarnation, snapshots: snapshots, reads: own.reads)
            groups.withLock { $0[replica.name] = group }
            node.start { _ in done() }
        } catch {
            let failure = RaftError(error, or: .stateMachine)
            keepStopped(replica, failure)
            logger.error("group \(replica.name) cannot start: \(error)")
            done()
        }
    }

    func keepStopped(_ replica: Replica, _ reason: RaftError) {
        startFailures.withLock { $0[replica.name] = reason }
        withdraw(replica.name)
        replica.transport.stop()
    }

    /// Hides a replica from other threads.
    @discardableResult
    func withdraw(_ name: String) -> Group? {
        owner?.forget(name)
        elections.note(nil, of: name)
        return groups.withLock { $0.removeValue(forKey: name) }
    }

    /// Closes a replica's links, so that a leader does not look for a successor, and stops its node.
    func stop(_ replica: Replica?, _ end: LinkEnd, then done: @escaping @Sendable () -> Void) {
        replica?.transport.close(end)
        guard let node = replica?.node else { return loop.post(Block(done)) }
        node.stop { [loop] _ in loop.post(Block(done)) }
    }

    private func tick() {
        guard connections.owner != nil else { return }
        watchLog()
        noteHosts()
        connections.tick(hasElections: elections.hasBacklog)
        conditions.timeoutPercentage = connections.timers.percentage
        if connections.hasPaused { for replica in replicas.values { replica.isCaughtUp = false } }
        tickElections()
        copyDeletedNames()
        // A replica that hangs in its start must not leave the others unwatched.
        if isStarted || hasLasted(connections.beatCount, patience), !isStopping, isScanDue { scanReplicas() }
        placeGroups()
        loop.after(template.heartbeatInterval, Block { [self] in tick() })
    }

    /// Hands the leaderships over, stops all replicas, and closes the connections and the log.
    package func stop(_ done: @escaping @Sendable () -> Void) {
        loop.post(
            Block { [self] in
                isStopping = true
                noteHosts()
                connections.beat.isDraining = true
                let nodes = Countdown(on: loop) { [self] in close(done) }
                for node in replicas.sorted(by: { $0.key < $1.key }).compactMap(\.value.node) {
                    let stopped = nodes.add()
                    node.stop { _ in stopped() }
                }
                nodes.begin()
            })
    }

    private func close(_ done: @escaping @Sendable () -> Void) {
        guard changing.isEmpty else { return loop.after(.milliseconds(10), Block { [self] in close(done) }) }
        connections.stop()
        replicas = [:]
        for name in Array(allGroups.keys) { withdraw(name) }
        grid.end()
        loops.disk.post(
            Block { [log] in
                log.close()
                done()
            })
    }

    /// Ends the host as if its process had been killed. Call it after its loops have ended.
    package func abandon() {
        for replica in replicas.values {
            replica.node?.abandon()
            replica.transport.stop()
            replica.loop?.abandon()
        }
        connections.stop()
        (replicas, changing) = ([:], [:])
        for name in Array(allGroups.keys) { withdraw(name) }
        grid.end()
    }

    // MARK: For the connections

    func name(in cluster: String) -> String {
        String(decoding: cluster.utf8.dropFirst(template.cluster.utf8.count + 1), as: UTF8.self)
    }

    func transport(for hello: Hello) -> Result<ReplicaTransport, LinkEnd> {
        let name = name(in: hello.cluster)
        if tombstones[name] == .deleted {
            // 0.3.0 erases its replica at this word alone.
            let ended = memory[ended: name]
            let isSame = ended.isEmpty || ended.first == hello.bootstrap
            return .failure(LinkEnd("a group \(name) was deleted on host \(id)", isSame ? .groupDeleted : .ordinary))
        }
        guard let replica = replicas[name] else {
            inventory.noteCall(about: name)
            return .failure(LinkEnd("host \(id) has no replica of group \(name.cut(toBytes: 200))"))
        }
        guard !replica.transport.isStopped else {
            let reason = stopReason(of: name).map { ": \($0.message)" } ?? ""
            return .failure(LinkEnd("the replica on host \(id) has stopped\(reason)"))
        }
        return .success(replica.transport)
    }

    func heardDeleted(_ transport: ReplicaTransport) {
        guard let cluster = transport.receiver?.hello.cluster else { return }
        replicas[name(in: cluster)]?.isUrgent = true
    }

    func met(_ hello: Hello, on transport: ReplicaTransport) {
        guard let replica = replicas[name(in: hello.cluster)], replica.transport === transport,
            let peers = replica.peers, peers.incarnation(of: hello.node) == nil,
            replica.node?.withStatus({ $0.configuration?.member(hello.node)?.incarnation }) == hello.incarnation
        else { return }
        peers.remember(hello.incarnation, of: hello.node)
    }

    // MARK: Scrubbing

    /// Returns a scrubber for the log and the snapshots of all groups. Stop it before the host.
    package func makeScrubber() -> Scrubber {
        Scrubber(log, interval: template.scrubInterval) { [self] in
            var members: [Incarnation: Scrubber.Member] = [:]
            if case let failures = failures, !failures.isEmpty {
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

    // MARK: Finding

    // Finds groups and hosts for callers. Both functions can be called on any thread.

    /// Asks all hosts, which wakes no group. `done` gets the error that sends a caller to another replica, at best the leader.
    package func redirect(from name: String, _ done: @escaping @Sendable (RaftError) -> Void) {
        if let fault = FoundingRules.fault(ofName: name) { return done(fault) }
        loop.post(
            Block { [self] in
                connections.askAll(.inquire, name) { [self] reports, failures in
                    done(redirection(from: name, reports, silent: failures.keys.sorted()))
                }
            })
    }

    private func redirection(from name: String, _ reports: Reports, silent: [NodeID]) -> RaftError {
        if EndingRules.isDeleted(reports) { return RaftError(.unknownNode, "group \(name) was deleted") }
        if let refusal = EndingRules.ambiguity(of: name, in: reports) { return refusal }
        let living = EndingRules.living(in: reports)
        let others = living.filter { $0.host != id && $0.report.stopReason == nil && !$0.report.isStarting }
        let own = stopReason(of: name)?.message ?? replicas[name]?.node?.gate.reason ?? "it has no replica"
        let text = "host \(id) does not serve group \(name): \(own)"
        if let best = EndingRules.leader(in: others) ?? others.max(by: { $0.report.last < $1.report.last }) {
            return RaftError(.notLeader, text, leader: LeaderHint(id: best.host, address: address(of: best.host)))
        }
        guard silent.isEmpty else { return RaftError(.unavailable, "\(text), and the hosts \(silent) do not answer") }
        // Not final: a client may start before its group is created.
        let finding = living.isEmpty ? "no host has a group \(name)" : "\(text), and no other replica runs"
        return RaftError(.unavailable, "\(finding); see `raft group list`")
    }

    package func findAddress(of host: NodeID, _ done: @escaping @Sendable (String?) -> Void) {
        loop.post(Block { [self] in done(address(of: host)) })
    }
}

/// Calls a function on a loop once all parts of some work are done.
final class Countdown: Sendable {
    private let left = Locked(1)
    private let loop: any Loop
    private let done: Block

    init(on loop: any Loop, _ done: @escaping @Sendable () -> Void) {
        self.loop = loop
        self.done = Block(done)
    }

    /// Adds a part, and returns what to call at its end, on any thread.
    func add() -> @Sendable () -> Void {
        left.withLock { $0 += 1 }
        return begin
    }

    /// Call it after the last ``add()``.
    @Sendable func begin() {
        let isLast = left.withLock { left in
            left -= 1
            return left == 0
        }
        if isLast { loop.post(done) }
    }
}
