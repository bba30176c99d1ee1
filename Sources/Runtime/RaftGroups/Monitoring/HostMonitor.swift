internal import Logging
internal import Raft
internal import RaftStorage

/// The actor that watches the log and the replicas, and publishes the ``HostStatus``.
///
/// About once a second it *scans* all replicas: it counts them, has those reconciled that are out of order, and has the
/// leaders spread. Watching each node instead would add to the cost of every one of its steps.
///
/// By default, a log that completes no write is reported after 4 s. Links that work in only one direction, and a state
/// machine that applies nothing, are reported after 10 s. A host gets no new leaderships for 30 s after its log or a
/// state machine has stalled.
///
/// Readiness ignores an election of a few seconds. After its start, a host of actors also waits until the groups of
/// which it has no replica have `replicaCount` running voters. An empty host is unready whenever one has fewer.
actor HostMonitor<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case start
        /// Sent before each beat, which tells the other hosts whether the log is stalled.
        case watchLog
        case tick
        case scan
        case awaitDrained(HostCall)
    }

    /// What one pass over all replicas has found.
    private struct Findings {
        var status = HostStatus()
        var leading: [Replica<Machine>] = []
        /// The replicas that have joined their groups, and whose generation is not written down yet.
        var joined: [Replica<Machine>] = []
        /// The running replicas that have committed more than the log has on record.
        var advanced: [(replica: Replica<Machine>, committed: LogIndex)] = []
        /// The groups whose move to this host is complete.
        var arrived: [String] = []
        var lacking: [Inventory<Machine>.Item] = []
        var outOfOrder = LongestWaiting(limit: HostMonitor.maximumReconcileCount)
    }

    private static var beatsPerScan: Int { 5 }
    /// How many replicas are reconciled in one scan.
    private static var maximumReconcileCount: Int { 250 }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let published: Locked<HostStatus>
    private let replicas: ReplicaManager<Machine>
    private let elections: ElectionScheduler<Machine>
    private let planner: Planner<Machine>
    private let layout: LayoutManager<Machine>
    private let inventory: Inventory<Machine>
    private let reconciler: Reconciler<Machine>
    private let balancer: LeaderBalancer<Machine>
    /// The progress of the log at the last beat; nil if it had nothing to write.
    private var logProgress: Int?
    /// For how many beats the log has had something to write, and has made no progress.
    private var logWaitCount = 0
    private var sessionsSweptAt = Instant.zero
    private var links = LinkHistory()
    private var hasBeenReady = false

    init(
        _ context: HostContext, published: Locked<HostStatus>, replicas: ReplicaManager<Machine>,
        elections: ElectionScheduler<Machine>, planner: Planner<Machine>, layout: LayoutManager<Machine>,
        inventory: Inventory<Machine>
    ) {
        self.context = context
        self.published = published
        self.replicas = replicas
        self.elections = elections
        self.planner = planner
        self.layout = layout
        self.inventory = inventory
        unownedExecutor = context.executor.asUnownedSerialExecutor()
        reconciler = Reconciler(context, replicas: replicas)
        balancer = LeaderBalancer(context, replicas: replicas)
    }

    func receive(_ message: Message) {
        switch message {
        case .start: sessionsSweptAt = loop.now
        case .watchLog: watchLog()
        case .tick:
            // A replica that hangs in its start must not leave the others unwatched.
            let isWatching = phase.isStarted || context.hasLasted(connections.beatCount, context.patience)
            if isWatching, !phase.isStopping, isScanDue { scan() }
        case .scan: scan()
        case .awaitDrained(let call): awaitDrained(call)
        }
    }

    // MARK: The host as a whole

    private func watchLog() {
        // Snapshots do not pass the log, which would then not notice that the disk hangs.
        if connections.hasReceivedSnapshot, isScanDue, log.progress == nil {
            connections.hasReceivedSnapshot = false
            memory.touch()
        }
        let progress = log.progress
        logWaitCount = progress != nil && progress == logProgress ? logWaitCount + 1 : 0
        logProgress = progress
        let isStalled = context.hasLasted(logWaitCount, template.electionTimeout.upperBound * 2)
        guard isStalled != connections.beat.isStalled else { return }
        connections.beat.isStalled = isStalled
        published.withLock { [problem] in $0.problem = problem }
        if isStalled {
            logger.error("the log completes no write; handing all leaderships over")
        } else {
            logger.notice("the log takes writes again")
        }
    }

    /// What is wrong with this host as a whole.
    private var problem: String? {
        if connections.beat.isStalled { return "its log completes no write; its disk hangs or is full" }
        if let meeting = context.firstMeeting {
            return
                "it was restored, and waits for the hosts \(meeting.missing); restore them with the same file and options, and start them. To begin without them, restore all others again with another --members. To join hosts that already serve, start this one empty with --join"
        }
        let present = connections.sortedPeers.filter { $0.isReachable || connections.isCalled(by: $0.id) }
        let oneWay = present.filter { context.hasLasted($0.oneWayCount, context.patience) }
        // Otherwise the fault is probably theirs, and one such host must not make all others look unhealthy.
        guard oneWay.count * 2 > present.count else { return layout.problem }
        let faults = oneWay.map { $0.isReachable ? "host \($0.id) cannot call it" : "it cannot call host \($0.id)" }
        return "\(faults.joined(separator: ", ")), although the other direction works; check addresses and firewalls"
    }

    private func awaitDrained(_ call: HostCall) {
        let led = scan().filter { [id] in $0.node?.withStatus { $0.configuration?.isSoleVoter(id) } != true }
        guard phase.isDrained, let first = led.map(\.name).min() else { return call.end(.success(())) }
        call.pause = template.heartbeatInterval
        let again = action { [self] in awaitDrained(call) }
        context.retry(call, because: "it leads \(led.count) groups, such as \(first)", again)
    }

    // MARK: Scans

    /// Looking at thousands of replicas that do nothing is most of an idle host's work.
    private var isScanDue: Bool {
        let idleCount = published.withLock { $0.restingCount + $0.leaderlessCount }
        return connections.beatCount % (Self.beatsPerScan * (idleCount > 2000 ? 3 : 1)) == 0
    }

    /// Returns the replicas that lead.
    @discardableResult
    private func scan() -> [Replica<Machine>] {
        // Time is counted in beats, so that a pause of this process makes no link seem broken for long.
        let time = template.heartbeatInterval * connections.beatCount
        links.note(connections.links, now: time, patience: context.longestTimeout * 2)
        let found = examineReplicas()
        publish(found)
        recordCommits(found.advanced)
        for replica in found.joined.sortedByName() { replicas.send(.noteGeneration(replica)) }
        for name in found.arrived.sorted() { replicas.send(.setMove(name, nil)) }
        for name in found.outOfOrder.names.prefix(elections.isOverloaded ? 4 : Self.maximumReconcileCount) {
            reconciler.reconcile(name)
        }
        balancer.avoidUnfitHosts(found.leading)
        balancer.handOver(stalled: found.status.stalledGroups, links: links)
        // The others count every scan, and their beats must bring the result of the last transfers.
        let isBalancingDue = connections.beatCount % (Self.beatsPerScan * 3) == 0
        balancer.balance(found.leading, links: links, isDue: isBalancingDue && !elections.isOverloaded)
        sweepSessions()
        return found.leading
    }

    /// After a restart, a replica needs its commit index to notice a leader that old copies have elected.
    private func recordCommits(_ advanced: [(replica: Replica<Machine>, committed: LogIndex)]) {
        guard !advanced.isEmpty, !phase.isStopping, !log.isFull else { return }
        for (replica, committed) in advanced { replica.recordedCommit = committed }
        let sorted = advanced.sorted { $0.replica.name < $1.replica.name }
        log.keep(commits: sorted.map { ($0.replica.incarnation, $0.committed) })
    }

    private func examineReplicas() -> Findings {
        var found = Findings()
        let now = loop.now
        let patience = context.patience
        let grace = context.longestTimeout
        let beat = connections.beatCount
        let openedCount = connections.openedCount
        for replica in replicas.all {
            let summary = replica.summary
            found.status.count(summary)
            if summary.role == .leader { found.leading.append(replica) }
            // The log takes no record of a replica after its end, which follows its stop.
            if summary.role != .stopped, summary.committed > replica.recordedCommit {
                found.advanced.append((replica, summary.committed))
            }
            if let item = inventory.check(replica, summary, now: now, grace: grace) { found.lacking.append(item) }
            if isStalled(replica, summary, beat: beat) { found.status.stalledGroups.insert(replica.name) }
            if summary.closure != nil || summary.hasWriteStop { found.status.differingGroups.insert(replica.name) }
            if replica.founding == nil, !replica.isGenerationNoted { found.joined.append(replica) }
            if let move = replica.move {
                if reconciler.hasArrived(replica, move) {
                    found.arrived.append(replica.name)
                } else {
                    found.status.moves[replica.name] = move.source
                }
            }
            let isDue = replica.schedule.note(
                summary, isMoving: replica.move != nil, openedCount: openedCount, now: now, patience: patience)
            if isDue { found.outOfOrder.offer(replica.name, since: replica.schedule.reconciledAt) }
        }
        return found
    }

    private func isStalled(_ replica: Replica<Machine>, _ summary: ReplicaSummary, beat: Int) -> Bool {
        // A replica that is closed, or waits after a trap, says nothing about this host.
        let expectsProgress = summary.hasBacklog && summary.closure == nil && replica.node?.traps?.isWaiting != true
        let waitCount = replica.applying.note(applied: summary.applied, expectsProgress: expectsProgress, beat: beat)
        guard let waitCount else { return false }
        return context.hasLasted(waitCount, context.patience)
    }

    /// Completes the status for other threads, and the beat for other hosts.
    private func publish(_ found: Findings) {
        var status = found.status
        status.isDraining = phase.isDrained
        status.isRetired = connections.beat.isRetired
        status.misplaced = planner.misplacedGroups(among: found.leading)
        status.electionTimeout = connections.timing.electionTimeout.lowerBound
        // Restored hosts that wait have no working link yet, but they answer each other.
        let answering = context.firstMeeting?.present ?? [:]
        status.unreachableHosts = connections.sortedPeers.filter { !$0.isReachable && answering[$0.id] == nil }.map(
            \.id)
        status.knownHosts = [id] + connections.sortedPeers.map(\.id)
        status.reachedHosts = connections.sortedPeers.filter(\.isReachable).map(\.id)
        status.cutOffHosts = links.current.broken.peers(of: id)
        status.addresses = connections.sortedPeers.map(\.address)
        status.liveLogBytes = log.liveBytes
        status.memoryBytes = context.budget.usedByteCount
        status.problem = problem
        if log.isFull {
            status.fullHosts =
                [id] + connections.sortedPeers.filter { $0.isReachable && $0.beat?.isStalled == true }.map(\.id)
        }
        let readiness = inventory.take(found.lacking, links: links, mayRead: !elections.isOverloaded)
        status.missingCount = readiness.missingCount
        status.lack = readiness.lack ?? lackOfLinks
        if status.lack == nil { hasBeenReady = true }
        status.lackingGroups = Set(found.lacking.lazy.map { $0.name })
        published.withLock { [status] in $0 = status }

        connections.beat.leaderCount = status.leaderCount
        connections.beat.isDraining =
            phase.isDrained || phase.isStopping || connections.beat.isStalled || status.isRetired
    }

    /// Names a broken link of this host that keeps another one from stopping.
    private var lackOfLinks: String? {
        // After a start no link gets time to prove broken, because a script goes on the instant that this host is ready.
        let broken = hasBeenReady ? links.lasting : links.current.broken
        guard !broken.peers(of: id).isEmpty else { return nil }
        for replica in replicas.all.sortedByName() {
            guard let status = replica.node?.status, let configuration = status.configuration else { continue }
            let group = StopRules.Group(configuration, leader: status.leader?.id)
            if let reason = InventoryRules.lackOfLinks(on: id, in: group, broken, isRunning: links.current.isRunning) {
                return "in group \(replica.name), \(reason)"
            }
        }
        return nil
    }

    /// Wakes the resting leaders that have work. They have no timer for sessions that expire, nor for snapshots by age.
    private func sweepSessions() {
        let snapshotInterval = template.snapshotPolicy.interval
        let interval = min(template.sessionTimeout / 8, snapshotInterval ?? .seconds(3600))
        guard loop.now - sessionsSweptAt >= interval else { return }
        sessionsSweptAt = loop.now
        for replica in replicas.all.sortedByName() {
            guard let status = replica.node?.status, status.role == .leader, status.isResting else { continue }
            let lacksSnapshot = snapshotInterval != nil && status.snapshot?.last.index != status.lastApplied
            if status.sessions.sessions > 0 || lacksSnapshot { replica.wake() }
        }
    }
}

extension HostStatus {
    fileprivate mutating func count(_ replica: ReplicaSummary) {
        groupCount += 1
        if replica.role == .leader { leaderCount += 1 }
        if replica.isResting { restingCount += 1 }
        if replica.role == .stopped {
            stoppedCount += 1
        } else if !replica.hasLeader {
            leaderlessCount += 1
        }
    }
}
