internal import Logging
internal import Raft
internal import RaftStorage

// Looks at all replicas about once a second: counts them, spreads the leaders, and finishes what a crash has interrupted.
// Watching each node instead would cost every one of its steps.

extension GroupHost {
    static var beatsPerCensus: Int { 5 }
    /// How many groups get a new leader, and how many are looked after, in one census.
    private static var maximumActionCount: Int { 250 }

    /// Looking at thousands of resting replicas is most of an idle host's work.
    var isCensusDue: Bool { board.beatCount % (Self.beatsPerCensus * (status.restingCount > 2000 ? 3 : 1)) == 0 }

    /// Returns the replicas that lead.
    @discardableResult
    func takeCensus() -> [Replica] {
        var (counted, leading, troubled): (HostStatus, [Replica], [Replica]) = (HostStatus(), [], [])
        let (now, patience) = (loop.now, template.electionTimeout.upperBound * 5)
        for replica in replicas.values {
            let look = replica.node?.withStatus { Look($0) } ?? Look()
            if look.isResting { counted.restingCount += 1 }
            if look.role == .stopped {
                counted.stoppedCount += 1
            } else if !look.hasLeader {
                counted.leaderlessCount += 1
            }
            if look.role == .leader { leading.append(replica) }
            if look.isInOrder { replica.tendedAt = now }
            let isDue = look.hasEnded || now - replica.tendedAt >= (look.isRemoved ? .zero : patience)
            if isDue, !replica.isChecking { troubled.append(replica) }
        }
        (counted.groupCount, counted.leaderCount, counted.isDraining) = (replicas.count, leading.count, isDrained)
        counted.unreachableHosts = board.sortedPeers.filter { !$0.isReachable }.map(\.id)
        counted.addresses = board.sortedPeers.map(\.address)
        (counted.liveLogBytes, counted.memoryBytes) = (log.liveBytes, budget.usedByteCount)
        published.withLock { $0 = counted }
        (board.beat.leaderCount, board.beat.isDraining) = (leading.count, isDrained || isStopping)
        for replica in troubled.sorted(by: { ($0.tendedAt, $0.name) < ($1.tendedAt, $1.name) }).prefix(
            Self.maximumActionCount)
        {
            tend(replica)
        }
        balance(&leading)
        sweepSessions()
        return leading
    }

    private struct Look {
        var role = NodeRole.stopped
        var (isResting, hasLeader, isRemoved, hasEnded, isInOrder) = (false, false, false, false, false)

        init() {}
        init(_ status: NodeStatus) {
            (role, isResting, isRemoved) = (status.role, status.isResting, status.isRemoved)
            hasLeader = status.leader != nil
            hasEnded = status.configuration?.hasEnded == true && status.configurationID.index <= status.commitIndex
            // A learner has no timer that would tell it that its leader is gone.
            isInOrder =
                hasLeader && !isRemoved && (role != .learner || isResting) && status.peers.allSatisfy(\.isReachable)
        }
    }

    // MARK: Leaders

    private func balance(_ leading: inout [Replica]) {
        let others = board.sortedPeers.filter(\.isReachable).compactMap { peer in
            peer.beat.map { BalanceRules.Host(peer.id, $0, leaderZones: settings.leaderZones) }
        }
        var rules = BalanceRules(
            own: .init(id, board.beat, leaderZones: settings.leaderZones), others: others,
            balances: settings.balancesLeaders)
        // The others count every census, and their beats must bring the result of the last transfers.
        guard rules.mayGive, isDrained || board.beatCount % (Self.beatsPerCensus * 3) == 0 else { return }
        leading.sort { $0.name < $1.name }
        var left = Self.maximumActionCount
        // Those that rest first, because their callers notice nothing.
        for isResting in [true, false] {
            for node in leading.compactMap(\.node) where left > 0 {
                guard let successor = node.withStatus({ $0.isResting == isResting ? rules.successor(in: $0) : nil })
                else { continue }
                left -= 1
                node.leadership.transfer(to: successor) { _ in }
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
            node.look(.linearizable, timeout: nil) { _ in
            } failure: { _ in
            }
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

    // MARK: Replicas in trouble

    /// Removes a replica whose group has ended or continues without it, and completes an interrupted founding.
    private func tend(_ replica: Replica) {
        let name = replica.name
        guard changing[name] == nil else { return }
        replica.tendedAt = loop.now
        if replica.node?.withStatus({ Look($0).hasEnded }) == true { return end(name, .deleted) }
        replica.isChecking = true
        let before = progress(of: replica)
        askAll(.inquire, name) { [self] reports, _ in
            replica.isChecking = false
            guard replicas[name] === replica, !isStopping else { return }
            if reports.contains(where: { $0.report.knowledge == .deleted }) { return serve(.bury, name) { _ in } }
            let current = report(name).configuration
            let missing = reports.filter { host, report in
                report.knowledge == .unknown && current?.member(host)?.incarnation == report.incarnation
            }
            // Only until there was a leader does the order of the founders matter. An earlier one may have left since.
            if let founding = replica.founding, before.last.index <= 1 {
                if !missing.isEmpty { spread(founding, name, to: founding.voters[...]) { _, _ in } }
            } else {
                let request = replica.founding.map(GroupRequest.found) ?? .catchUp
                for (host, _) in missing { board.ask(host, request, name) { _ in } }
            }
            for (host, report) in reports where host == report.leader && host != id {
                // A member's leader is not woken for nothing.
                guard hasLeft(replica, report, since: before) else { continue }
                board.ask(host, .confirm, name) { [self] result in
                    guard let confirmed = try? result.get(), replicas[name] === replica, !isStopping,
                        changing[name] == nil, hasLeft(replica, confirmed, since: before)
                    else { return }
                    end(name, .left)
                }
            }
        }
    }

    private typealias Progress = (term: Term, last: LogID, joinCount: Int)

    private func progress(of replica: Replica) -> Progress {
        let (term, last) = replica.node?.withStatus { ($0.currentTerm, $0.last) } ?? (0, .zero)
        return (term, last, replica.joinCount)
    }

    private func hasLeft(_ replica: Replica, _ leader: GroupReport, since before: Progress) -> Bool {
        guard let configuration = leader.configuration else { return false }
        // Another group of the same name has no say: this may be the only copy of its data.
        if let own = replica.node?.clusterGenerationID, own != leader.generation {
            return leader.supersedes(id, replica.incarnation, of: own)
        }
        return MoveRules.hasLeft(
            id, replica.incarnation, confirmed: configuration, hasChanged: progress(of: replica) != before)
    }
}
