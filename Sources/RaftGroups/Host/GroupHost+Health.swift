internal import Logging
internal import Raft
internal import RaftStorage

// Judges this host and the others by their progress. Time is counted in beats, so a paused process blames nobody.

extension GroupHost {
    /// How long a replica may be out of order before it is reconciled.
    var patience: Duration { longestTimeout * 5 }
    /// The upper end of the election timeout in force.
    var longestTimeout: Duration { connections.timing.electionTimeout.upperBound }

    func hasLasted(_ beatCount: Int, _ duration: Duration) -> Bool {
        template.heartbeatInterval * beatCount >= duration
    }

    /// Called once per heartbeat interval.
    func watchLog() {
        // Snapshots do not pass the log, which would then not notice that the disk hangs.
        if connections.hasReceivedSnapshot, isScanDue, log.progress == nil {
            connections.hasReceivedSnapshot = false
            memory.touch()
        }
        let progress = log.progress
        logWait = (progress, progress != nil && progress == logWait.progress ? logWait.beatCount + 1 : 0)
        let isStalled = hasLasted(logWait.beatCount, template.electionTimeout.upperBound * 2)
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
    var problem: String? {
        if connections.beat.isStalled { return "its log completes no write; its disk hangs or is full" }
        let present = connections.sortedPeers.filter { $0.isReachable || connections.isCalled(by: $0.id) }
        let oneWay = present.filter { hasLasted($0.oneWayCount, patience) }
        // Otherwise the fault is probably theirs, and one such host must not make all others look unhealthy.
        guard oneWay.count * 2 > present.count else { return placement.problem }
        let faults = oneWay.map { $0.isReachable ? "host \($0.id) cannot call it" : "it cannot call host \($0.id)" }
        return "\(faults.joined(separator: ", ")), although the other direction works; check addresses and firewalls"
    }

    func backOff(from host: NodeID) { connections.peers[host]?.avoidedUntil = loop.now + patience * 3 }

    /// Tells the groups which hosts must not get their leadership.
    func avoidUnfitHosts(_ leading: [Replica]) {
        for peer in connections.sortedPeers where peer.isReachable {
            if let beat = peer.beat, beat.isStalled || beat.hasStalledGroup { backOff(from: peer.id) }
        }
        let unfit = Set(
            connections.peers.values.filter {
                $0.beat?.isDraining == true || $0.beat?.hasStalledGroup == true || !connections.isCalled(by: $0.id)
            }.map(\.id))
        let recovered = conditions.avoided.subtracting(unfit)
        conditions.avoided = unfit
        guard !recovered.isEmpty else { return }
        for node in leading.sorted(by: { $0.name < $1.name }).compactMap(\.node) {
            let isAwaited = node.withStatus { status in
                recovered.contains { status.configuration?.preference(of: $0) == .preferred }
            }
            if isAwaited { wake(node) }
        }
    }

    /// Finds other leaders for the groups whose state machine applies nothing here.
    func handOver(stalled names: Set<String>) {
        connections.beat.hasStalledGroup = !names.isEmpty
        guard !names.isEmpty else { return }
        var leaving = connections.beat
        leaving.isDraining = true
        let others = possibleLeaders { !conditions.avoided.contains($0.id) }
        var rules = BalanceRules(own: .init(id, leaving, leaderZones: []), others: others, balances: false)
        for node in names.sorted().compactMap({ replicas[$0]?.node }) {
            guard let successor = node.withStatus({ $0.role == .leader ? rules.successor(in: $0) : nil }) else {
                continue
            }
            node.leadership.transfer(to: successor) { _ in }
        }
    }

    func wake(_ node: RaftNode<Machine>) { node.look(.linearizable, timeout: nil, { _ in }, failure: { _ in }) }
}
