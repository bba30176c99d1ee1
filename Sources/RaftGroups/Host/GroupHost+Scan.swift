internal import Logging
internal import Raft
internal import RaftStorage

// Looks at all replicas about once a second: counts them, spreads the leaders, and finishes what a crash has interrupted.
// Watching each node instead would cost every one of its steps.

extension GroupHost {
    static var beatsPerScan: Int { 5 }
    /// How many groups get a new leader, and how many are reconciled, in one scan.
    private static var maximumActionCount: Int { 250 }

    /// Looking at thousands of replicas that do nothing is most of an idle host's work.
    var isScanDue: Bool {
        let idleCount = published.withLock { $0.restingCount + $0.leaderlessCount }
        return connections.beatCount % (Self.beatsPerScan * (idleCount > 2000 ? 3 : 1)) == 0
    }

    /// Returns the replicas that lead.
    @discardableResult
    func scanReplicas() -> [Replica] {
        var (counted, leading): (HostStatus, [Replica]) = (HostStatus(), [])
        var troubled = LongestWaiting(limit: Self.maximumActionCount)
        let (now, patience, grace) = (loop.now, patience, longestTimeout)
        var (arrived, joined): ([Replica], [Replica]) = ([], [])
        var lacking: [Inventory.Item] = []
        for replica in replicas.values {
            let summary = replica.node?.withStatus { ReplicaSummary($0) } ?? ReplicaSummary()
            if let reason = lack(of: replica, summary, now: now, grace: grace) {
                lacking.append(Inventory.Item(name: replica.name, reason: reason))
            }
            if summary.isResting { counted.restingCount += 1 }
            if summary.role == .stopped {
                counted.stoppedCount += 1
            } else if !summary.hasLeader {
                counted.leaderlessCount += 1
            }
            if summary.role == .leader { leading.append(replica) }
            // A group that waits after a trap says nothing about this host.
            if !summary.hasBacklog || summary.applied != replica.applying.index
                || replica.node?.traps?.isWaiting == true
            {
                replica.applying = (summary.applied, connections.beatCount)
            } else if hasLasted(connections.beatCount - replica.applying.since, patience) {
                counted.stalledGroups.insert(replica.name)
            }
            if replica.founding == nil, !replica.isGenerationNoted { joined.append(replica) }
            if let move = replica.move {
                if hasArrived(replica, move) {
                    arrived.append(replica)
                } else {
                    counted.moves[replica.name] = move.source
                }
            } else if summary.isInOrder {
                replica.reconciledAt = now
            }
            if summary.hasLeader || replica.vainCheck.openedCount != connections.openedCount {
                replica.vainCheck = (0, connections.openedCount)
            }
            let hasNews =
                summary.isRecovered && summary.role != .stopped && replica.announcedAt != connections.openedCount
            let isDue =
                summary.hasEnded || summary.isRemoved || replica.isUrgent || hasNews
                || now - replica.reconciledAt >= patience * (1 << min(replica.vainCheck.count, 2))
            if isDue, !replica.isChecking { troubled.offer(replica.name, since: replica.reconciledAt) }
        }
        (counted.groupCount, counted.leaderCount, counted.isDraining) = (replicas.count, leading.count, isDrained)
        (counted.misplaced, counted.isRetired) = (misplacedGroups(among: leading), connections.beat.isRetired)
        counted.electionTimeout = connections.timing.electionTimeout.lowerBound
        counted.unreachableHosts = connections.sortedPeers.filter { !$0.isReachable }.map(\.id)
        counted.addresses = connections.sortedPeers.map(\.address)
        (counted.liveLogBytes, counted.memoryBytes) = (log.liveBytes, budget.usedByteCount)
        counted.problem = problem
        (counted.missingCount, counted.lack) = takeInventory(lacking)
        counted.lackingGroups = Set(lacking.lazy.map { $0.name })
        published.withLock { $0 = counted }
        (connections.beat.leaderCount, connections.beat.isDraining) = (
            leading.count, isDrained || isStopping || connections.beat.isStalled || connections.beat.isRetired
        )
        for replica in joined.sorted(by: { $0.name < $1.name }) {
            guard let generation = replica.node?.clusterGenerationID else { continue }
            (memory[generationOf: replica.incarnation], replica.isGenerationNoted) = (generation, true)
        }
        for replica in arrived.sorted(by: { $0.name < $1.name }) { endMove(of: replica) }
        for name in troubled.names.prefix(isOverloaded ? 4 : Self.maximumActionCount) {
            if let replica = replicas[name] { reconcile(replica) }
        }
        avoidUnfitHosts(leading)
        handOver(stalled: counted.stalledGroups)
        balance(&leading)
        sweepSessions()
        return leading
    }

    struct ReplicaSummary {
        var role = NodeRole.stopped
        var (isResting, hasLeader, isRemoved, hasEnded, isInOrder) = (false, false, false, false, false)
        var (isRecovered, hasBacklog, applied) = (false, false, LogIndex.zero)
        var lackOfVote: String?
        var isFull = false
        var isMember = true

        init() {}
        init(_ status: NodeStatus) {
            (role, isResting, isRemoved) = (status.role, status.isResting, status.isRemoved)
            isRecovered = status.configuration?.followsRecovery(at: status.last) == true
            applied = status.lastApplied
            hasBacklog = role != .stopped && applied < min(status.commitIndex, status.durableIndex)
            (hasLeader, isMember) = (
                status.leader != nil, !isRemoved && status.configuration?.contains(status.id) != false
            )
            (lackOfVote, isFull) = (status.lackOfVote, status.logShortage != nil)
            hasEnded = status.configuration?.hasEnded == true && status.configurationID.index <= status.commitIndex
            // A learner has no timer that would tell it that its leader is gone.
            isInOrder =
                hasLeader && !isRemoved && (role != .learner || isResting) && status.peers.allSatisfy(\.isReachable)
        }
    }

    // MARK: Leaders

    func possibleLeaders(where isFit: (HostConnections.Peer) -> Bool) -> [BalanceRules.Host] {
        connections.sortedPeers.filter { $0.isReachable && isFit($0) }.compactMap { peer in
            peer.beat.map { BalanceRules.Host(peer.id, $0, leaderZones: settings.leaderZones) }
        }
    }

    private func balance(_ leading: inout [Replica]) {
        let isUrgent = connections.beat.isDraining
        let others = possibleLeaders { connections.isCalled(by: $0.id) && (isUrgent || $0.avoidedUntil <= loop.now) }
        var rules = BalanceRules(
            own: .init(id, connections.beat, leaderZones: settings.leaderZones), others: others,
            balances: settings.balancesLeaders)
        // The others count every scan, and their beats must bring the result of the last transfers.
        guard rules.mayGive, !connections.throttle.hasBacklog,
            isUrgent || !isOverloaded && connections.beatCount % (Self.beatsPerScan * 3) == 0
        else { return }
        leading.sort { $0.name < $1.name }
        var left = Self.maximumActionCount
        // Those that rest first, because their callers notice nothing.
        for isResting in [true, false] {
            for node in leading.compactMap(\.node) where left > 0 {
                guard let successor = node.withStatus({ $0.isResting == isResting ? rules.successor(in: $0) : nil })
                else { continue }
                left -= 1
                connections.throttled(.transferringLeadership) { [self] in
                    guard node.withStatus({ $0.role == .leader }) else { return }
                    node.leadership.transfer(to: successor) { [self] in
                        if $0.failure != nil { loop.post(Block { [self] in backOff(from: successor) }) }
                    }
                }
            }
        }
    }

    /// A resting node has no timer for the sessions that expire, nor for snapshots by age.
    private func sweepSessions() {
        let hasInterval = template.snapshotPolicy.interval != nil
        guard
            loop.now - sessionsSweptAt
                >= min(template.sessionTimeout / 8, template.snapshotPolicy.interval ?? .seconds(3600))
        else { return }
        sessionsSweptAt = loop.now
        for node in replicas.sorted(by: { $0.key < $1.key }).compactMap(\.value.node) {
            let status = node.status
            let lacksSnapshot = hasInterval && status.snapshot?.last.index != status.lastApplied
            guard status.role == .leader, status.isResting, status.sessions.sessions > 0 || lacksSnapshot else {
                continue
            }
            wake(node)
        }
    }

    /// Asks for snapshots, unless one would be larger than the log that it frees.
    func makeRoom(_ sizes: [(replica: Incarnation, byteCount: Int)]) {
        let nodes = Dictionary(replicas.values.map { ($0.incarnation, $0.node) }) { first, _ in first }
        for (replica, byteCount) in sizes {
            guard case let node?? = nodes[replica], node.withStatus({ $0.snapshot?.byteCount ?? 0 }) < byteCount else {
                continue
            }
            node.triggerSnapshot { _ in }
        }
    }
}
