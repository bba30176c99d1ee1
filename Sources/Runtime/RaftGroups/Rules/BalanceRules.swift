internal import Raft

/// Decides which groups a host hands to other leaders.
///
/// Drains and the zones for leaders count first. Among equal hosts, a group goes to one that is linked with all its running
/// voters, then to one near a quorum, and then to one that leads fewer. No step undoes what an earlier one would do, so the
/// leaders come to rest.
struct BalanceRules {
    struct Host {
        let id: NodeID
        /// Lower is better: 0 in a zone for leaders, 1 in another one, 2 when draining.
        let rank: Int
        var leaderCount: Int
        let unreachable: [NodeID]

        init(_ id: NodeID, _ beat: HostBeat, leaderZones: Set<String>) {
            self.id = id
            unreachable = beat.unreachable
            let isInZone = leaderZones.isEmpty || beat.zone.map(leaderZones.contains) == true
            rank = beat.isDraining ? 2 : isInZone ? 0 : 1
            leaderCount = min(beat.leaderCount, 1 << 30)
        }
    }

    /// The mean number of groups that some hosts lead, rounded up. Each stops giving there, so that two of them do not
    /// overfill a third.
    private struct Share {
        let count: Int
        let isUneven: Bool

        init(of own: Host, beside others: [Host]) {
            let counts = ([own] + others).map(\.leaderCount)
            let mean = (counts.reduce(0, +) + counts.count - 1) / counts.count
            count = mean
            isUneven = own.leaderCount > mean + mean / 20 || counts.contains { $0 + 1 < mean - mean / 20 }
        }

        func allowsMove(from own: Host, to other: Host) -> Bool {
            isUneven && own.leaderCount >= count && other.leaderCount < count && other.leaderCount + 1 < own.leaderCount
        }
    }

    private var own: Host
    private var others: [Host]
    private let links: LinkHistory
    private let balances: Bool
    /// Among all hosts of this host's rank.
    private let share: Share
    /// Whether the network gives no reason to prefer any host.
    private let isNetworkEven: Bool
    /// By the voters, which many groups have in common.
    private var knownDistances: [[NodeID]: QuorumDistances] = [:]

    /// - Parameter others: the hosts that may get leaderships.
    init(own: Host, others: [Host], links: LinkHistory, balances: Bool) {
        self.own = own
        self.others = others
        self.links = links
        self.balances = balances
        share = Share(of: own, beside: others.filter { $0.rank == own.rank })
        isNetworkEven = links.doubtful.isEmpty && links.current.longestRoundTrip <= QuorumDistances.noise
    }

    private var isDraining: Bool { own.rank == 2 }

    var mayGive: Bool {
        let hasBetter = others.contains { $0.rank < own.rank }
        return isDraining ? hasBetter : balances && (hasBetter || share.isUneven || !isNetworkEven)
    }

    /// The host that should lead a group that this one leads; nil to keep it. Counts the group as handed over.
    mutating func successor(in status: NodeStatus) -> NodeID? {
        guard mayGive, let configuration = status.configuration, !configuration.isJoint, status.transfer == nil else {
            return nil
        }
        let voters = configuration.voters
        // A group's own preference would take the leadership back.
        guard isDraining || !voters.contains(where: { configuration.preference(of: $0) == .preferred })
        else { return nil }
        // The beats tell this, because the status of a group that rests stays as it was.
        let electable = others.filter { VoterQuorum(configuration).isReached(without: $0.unreachable) }.map(\.id)
        let able = status.peers.filter {
            $0.isReachable && $0.steadyFor != nil && configuration.preference(of: $0.id) != .never
                && electable.contains($0.id)
        }
        let unwell = able.filter { $0.wouldLeadWorse || $0.stall != nil }.map(\.id) + status.differingMembers
        return successor(among: able.map(\.id), unwell: unwell, voters: voters)
    }

    /// - Parameter unwell: the members that would pass the leadership on again, because of their disk or their state.
    mutating func successor(among able: [NodeID], unwell: [NodeID], voters: [NodeID]) -> NodeID? {
        let distances = knownDistances[voters] ?? links.current.distances(of: voters)
        knownDistances[voters] = distances
        let fit = others.filter { able.contains($0.id) && voters.contains($0.id) }
        guard let rank = fit.map(\.rank).min() else { return nil }
        let best = fit.filter { $0.rank == rank }
        var targets: [Host] = []
        if rank < own.rank {
            let linked = best.filter { !links.current.broken.separates($0.id, fromAnyOf: voters) }
            targets = distances.nearest(of: linked.isEmpty ? best : linked)
        } else if rank == own.rank, !isDraining {
            targets = betterHosts(among: best.filter { !unwell.contains($0.id) }, voters: voters, distances)
        }
        guard let chosen = targets.min(by: { $0.leaderCount < $1.leaderCount }),
            let at = others.firstIndex(where: { $0.id == chosen.id })
        else { return nil }
        own.leaderCount -= 1
        others[at].leaderCount += 1
        return chosen.id
    }

    /// The hosts of this host's rank that should rather lead a group.
    private func betterHosts(among equals: [Host], voters: [NodeID], _ distances: QuorumDistances) -> [Host] {
        // A host before 0.6.0 only counts, and would hand the group back.
        if links.lasting.separates(own.id, fromAnyOf: voters), links.current.areReported(by: voters) {
            // Fewer broken links are not enough. No host sees all links, so two could each think the other better.
            return distances.nearest(of: equals.filter { !links.current.broken.separates($0.id, fromAnyOf: voters) })
        }
        guard !distances.isMeasuring else { return [] }
        let linked = equals.filter { !links.doubtful.separates($0.id, fromAnyOf: voters) }
        let near = distances.nearest(of: linked + [own]).filter { $0.id != own.id }
        if distances.isFar(own.id, comparedWith: near.map(\.id)) { return near }
        // Hosts that the network rules out lead nothing, and would lower the mean below what the others can reach.
        let share = near.count == equals.count ? share : Share(of: own, beside: near)
        return near.filter { share.allowsMove(from: own, to: $0) }
    }
}

extension QuorumDistances {
    fileprivate func nearest(of hosts: [BalanceRules.Host]) -> [BalanceRules.Host] {
        let ids = hosts.map(\.id)
        return hosts.filter { isNear($0.id, comparedWith: ids) }
    }
}
