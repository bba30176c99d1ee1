internal import Raft

/// The actor that gives the replicas their turns to campaign, by the rules of ``ElectionQueue``.
actor ElectionScheduler<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case add(Replica<Machine>)
        case remove(String)
        /// A node says whether it wants to campaign.
        case candidacy(Candidacy?, of: Replica<Machine>)
        /// Gives out the turns that are free.
        case admit
        case tick
    }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let replicas: ReplicaManager<Machine>
    private var queue: ElectionQueue
    /// The hosts that were reachable at the last beat, and have not been missed since.
    private var reachedHosts: Set<NodeID> = []

    init(_ context: HostContext, replicas: ReplicaManager<Machine>) {
        self.context = context
        self.replicas = replicas
        unownedExecutor = context.executor.asUnownedSerialExecutor()
        let template = context.template
        queue = ElectionQueue(
            roundBeats: Int(min(template.electionTimeout.upperBound / template.heartbeatInterval, 1e9)))
    }

    func receive(_ message: Message) {
        switch message {
        case .add(let replica): connect(replica)
        case .remove(let name): queue.note(nil, of: name)
        case .candidacy(let candidacy, let replica):
            guard replicas[replica.name] === replica else { return }
            queue.note(candidacy, of: replica.name)
            // The node is in the middle of a step, so the turns are given later.
            if queue.hasBacklog { post(.admit) }
        case .admit: admitElections()
        case .tick: tick()
        }
    }

    nonisolated var hasBacklog: Bool { onLoop { $0.queue.hasBacklog } }

    /// Whether the host should put off work that can wait.
    nonisolated var isOverloaded: Bool {
        connections.throttle.isCongested || connections.throttle.hasBacklog || hasBacklog
    }

    /// Makes a replica's node ask this actor before it campaigns. The replica holds the closures, so they are weak.
    private nonisolated func connect(_ replica: Replica<Machine>) {
        replica.share?.mayCampaign = { [weak self, name = replica.name] configuration in
            self?.onLoop { $0.beginRound(of: name, configuration) } ?? false
        }
        replica.share?.onCandidacy = { [weak self, weak replica] candidacy in
            if let replica { self?.send(.candidacy(candidacy, of: replica)) }
        }
    }

    private func beginRound(of name: String, _ configuration: ClusterConfiguration) -> Bool {
        guard reachesMajority(of: configuration) else { return false }
        return queue.beginRound(of: name, limit: connections.throttle.window)
    }

    private func tick() {
        let reached = Set(connections.peers.values.lazy.filter(\.isReachable).map(\.id))
        if !reached.isSubset(of: reachedHosts) { queue.resume() }
        reachedHosts = reached
        queue.tick()
        admitElections()
    }

    private func admitElections() {
        func isConnected(_ name: String) -> Bool {
            replicas[name]?.node?.withStatus(\.configuration).map(reachesMajority) ?? false
        }
        while !phase.isStopping, let name = queue.admit(limit: connections.throttle.window, isConnected: isConnected) {
            replicas[name]?.share?.candidacy = .running
            replicas[name]?.node?.campaignFirst()
        }
    }

    /// Also begins to call the voters that this host does not know yet.
    private func reachesMajority(of configuration: ClusterConfiguration) -> Bool {
        guard !context.conditions.awaitsRestoredHosts else { return false }
        func isReached(_ voter: NodeID) -> Bool {
            if voter == id || connections.peers[voter]?.isReachable == true { return true }
            if let address = configuration.address(of: voter) { connections.learn(voter, at: address) }
            reachedHosts.remove(voter)
            return false
        }
        return configuration.voterSets.allSatisfy { $0.count(where: isReached) * 2 > $0.count }
    }
}
