internal import Raft

// Gives the replicas their turns to campaign, by the rules of `ElectionQueue`.

extension GroupHost {
    /// Whether work that can wait should.
    var isOverloaded: Bool {
        connections.throttle.isCongested || connections.throttle.hasBacklog || elections.hasBacklog
    }

    func takeElections(of replica: Replica, _ share: HostShare) {
        replica.share = share
        share.mayCampaign = { [weak self, name = replica.name] configuration in
            guard let self, reachesMajority(of: configuration) else { return false }
            return elections.beginRound(of: name, limit: connections.throttle.window)
        }
        share.onCandidacy = { [weak self, weak replica] candidacy in
            guard let self, let replica, replicas[replica.name] === replica else { return }
            elections.note(candidacy, of: replica.name)
            // Not during the node's step.
            if elections.hasBacklog { loop.post(Block { [self] in admitElections() }) }
        }
    }

    /// Called once per heartbeat interval.
    func tickElections() {
        let reached = Set(connections.peers.values.lazy.filter(\.isReachable).map(\.id))
        if !reached.isSubset(of: reachedHosts) { elections.resume() }
        reachedHosts = reached
        elections.tick()
        admitElections()
    }

    private func admitElections() {
        func isConnected(_ name: String) -> Bool {
            replicas[name]?.node?.withStatus(\.configuration).map(reachesMajority) ?? false
        }
        while !isStopping, let name = elections.admit(limit: connections.throttle.window, isConnected: isConnected) {
            replicas[name]?.share?.candidacy = .running
            replicas[name]?.node?.campaignFirst()
        }
    }

    /// Also begins to call the voters that this host does not know yet.
    private func reachesMajority(of configuration: ClusterConfiguration) -> Bool {
        func isReached(_ voter: NodeID) -> Bool {
            if voter == id || connections.peers[voter]?.isReachable == true { return true }
            if let address = configuration.address(of: voter) { connections.learn(voter, at: address) }
            reachedHosts.remove(voter)
            return false
        }
        return configuration.voterSets.allSatisfy { $0.count(where: isReached) * 2 > $0.count }
    }
}
