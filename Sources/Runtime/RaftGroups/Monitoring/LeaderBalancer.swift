internal import Raft

/// Hands leaderships to other hosts by ``BalanceRules``, and keeps them away from hosts that are unfit.
struct LeaderBalancer<Machine: StateMachine>: HostPart {
    /// How many groups get a new leader in one scan.
    private static var maximumTransferCount: Int { 250 }

    let context: HostContext
    private let replicas: ReplicaManager<Machine>

    init(_ context: HostContext, replicas: ReplicaManager<Machine>) {
        self.context = context
        self.replicas = replicas
    }

    /// Tells the groups which hosts must not get their leadership.
    func avoidUnfitHosts(_ leading: [Replica<Machine>]) {
        for peer in connections.sortedPeers where peer.isReachable {
            if let beat = peer.beat, beat.isStalled || beat.hasStalledGroup { backOff(from: peer.id) }
        }
        let unfit = Set(
            connections.peers.values.filter {
                $0.beat?.isDraining == true || $0.beat?.hasStalledGroup == true || !connections.isCalled(by: $0.id)
            }.map(\.id))
        let recovered = context.conditions.avoided.subtracting(unfit)
        context.conditions.avoided = unfit
        guard !recovered.isEmpty else { return }
        for replica in leading.sortedByName() {
            let isAwaited = replica.node?.withStatus { status in
                recovered.contains { status.configuration?.preference(of: $0) == .preferred }
            }
            if isAwaited == true { replica.wake() }
        }
    }

    /// Finds other leaders for the groups whose state machine applies nothing here.
    func handOver(stalled names: Set<String>, links: LinkHistory) {
        connections.beat.hasStalledGroup = !names.isEmpty
        guard !names.isEmpty else { return }
        var leaving = connections.beat
        leaving.isDraining = true
        let others = possibleLeaders { !context.conditions.avoided.contains($0.id) }
        var rules = BalanceRules(
            own: .init(id, leaving, leaderZones: []), others: others, links: links, balances: false)
        for node in names.sorted().compactMap({ replicas[$0]?.node }) {
            let successor = node.withStatus { $0.role == .leader ? rules.successor(in: $0, now: loop.now) : nil }
            if let successor { node.leadership.transfer(to: successor) { _ in } }
        }
    }

    /// - Parameter isDue: whether to even out the leaders now. A host that is draining does not wait for that.
    func balance(_ leading: [Replica<Machine>], links: LinkHistory, isDue: Bool) {
        let isUrgent = connections.beat.isDraining
        guard !connections.throttle.hasBacklog, isUrgent || isDue else { return }
        let nodes = leading.sortedByName().compactMap(\.node)
        var others = possibleLeaders { connections.isCalled(by: $0.id) && (isUrgent || $0.avoidedUntil <= loop.now) }
        let doubted = Set(nodes.flatMap { node in node.withStatus { $0.peersOnProbation(now: loop.now) } })
        for at in others.indices { others[at].isDoubted = doubted.contains(others[at].id) }
        var rules = BalanceRules(
            own: .init(id, connections.beat, leaderZones: settings.leaderZones), others: others, links: links,
            balances: settings.balancesLeaders)
        guard rules.mayGive else { return }
        var left = Self.maximumTransferCount
        // Groups that rest go first, because their callers notice nothing.
        for isResting in [true, false] {
            for node in nodes where left > 0 {
                let choice = node.withStatus {
                    $0.isResting == isResting ? rules.successor(in: $0, now: loop.now) : nil
                }
                guard let successor = choice else { continue }
                left -= 1
                connections.throttled(.transferringLeadership) {
                    guard node.withStatus({ $0.role == .leader }) else { return }
                    node.leadership.transfer(to: successor) {
                        if $0.failure != nil { loop.post(Block { backOff(from: successor) }) }
                    }
                }
            }
        }
    }

    private func possibleLeaders(where isFit: (HostConnections.Peer) -> Bool) -> [BalanceRules.Host] {
        connections.sortedPeers.filter { $0.isReachable && isFit($0) }.compactMap { peer in
            peer.beat.map { BalanceRules.Host(peer.id, $0, leaderZones: settings.leaderZones) }
        }
    }

    private func backOff(from host: NodeID) { connections.peers[host]?.avoidedUntil = loop.now + context.patience * 3 }
}
