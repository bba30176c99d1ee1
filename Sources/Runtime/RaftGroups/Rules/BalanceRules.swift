internal import Raft

/// Decides which groups a host hands to other leaders.
///
/// It tells ``LeaderRanking`` what the beats say about the hosts. Among the hosts that rank equal, a group goes to one that
/// leads fewer.
struct BalanceRules {
    struct Host {
        let id: NodeID
        /// Lower is better: 0 in a zone for leaders, 1 in another one, 2 when draining.
        let rank: Int
        var leaderCount: Int
        let unreachable: [NodeID]
        /// Whether it is on probation in some group. Its disk or its process is probably the cause, so that counts for all.
        var isDoubted = false

        init(_ id: NodeID, _ beat: HostBeat, leaderZones: Set<String>) {
            self.id = id
            unreachable = beat.unreachable
            let isInZone = leaderZones.isEmpty || leaderZones.contains { ZoneID.areSame($0, beat.zone) }
            rank = beat.isDraining ? 2 : isInZone ? 0 : 1
            leaderCount = min(beat.leaderCount, 1 << 30)
        }

        fileprivate func voter(isCutOff: Bool) -> LeaderRanking.Voter {
            var voter = LeaderRanking.Voter(id)
            (voter.health, voter.isPermitted) = (rank == 2 ? .leaving : .sound, rank == 0)
            voter.missedCount = isCutOff ? 1 : 0
            return voter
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
        isNetworkEven =
            links.current.broken.isEmpty && links.healed.isEmpty
            && links.current.longestRoundTrip <= QuorumDistances.noise
    }

    private var isDraining: Bool { own.rank == 2 }

    var mayGive: Bool {
        let hasBetter = others.contains { $0.rank < own.rank }
        return isDraining ? hasBetter : balances && (hasBetter || share.isUneven || !isNetworkEven)
    }

    /// The host that should lead a group that this one leads; nil to keep it. Counts the group as handed over.
    mutating func successor(in status: NodeStatus, now: Instant) -> NodeID? {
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
        return successor(
            among: able.map(\.id), unwell: unwell, onProbation: status.peersOnProbation(now: now), voters: voters)
    }

    /// - Parameter unwell: the members that would pass the leadership on again, because of their disk or their state.
    mutating func successor(among able: [NodeID], unwell: [NodeID], onProbation: [NodeID], voters: [NodeID]) -> NodeID?
    {
        let distances = knownDistances[voters] ?? links.current.distances(of: voters)
        knownDistances[voters] = distances
        // Only whether a link is broken counts. No host sees all links, so by their number two could each think the other
        // better.
        let isCutOff = links.lasting.separates(own.id, fromAnyOf: voters)
        let candidates = others.filter { able.contains($0.id) && voters.contains($0.id) }.map { host in
            var voter = host.voter(isCutOff: links.current.broken.separates(host.id, fromAnyOf: voters))
            if unwell.contains(host.id), voter.health == .sound { voter.health = .slow }
            // Neither keeps a group out of the zones for leaders, because no link would move it away again.
            let isDoubted = host.isDoubted || links.healedCount(host.id, voters) > links.healedCount(own.id, voters)
            voter.isOnProbation = onProbation.contains(host.id) || isDoubted && host.rank == own.rank
            return voter
        }
        let leader = own.voter(isCutOff: isCutOff)
        let ranking = LeaderRanking(leader: leader, candidates: candidates, distances: distances)
        func best(of voters: [LeaderRanking.Voter]) -> [Host] {
            ranking.best(of: voters).compactMap { voter in others.first { $0.id == voter.id } }
        }
        var targets = best(of: candidates.filter { ranking.advantage(of: $0) != nil })
        if targets.isEmpty, !isCutOff {
            let near = best(of: ranking.equals + [leader])
            // Hosts that the network rules out lead nothing, and would lower the mean below what the others can reach.
            let alike = candidates.count { $0.health == .sound && $0.isPermitted == leader.isPermitted }
            let share = near.count == alike ? share : Share(of: own, beside: near)
            targets = near.filter { share.allowsMove(from: own, to: $0) }
        }
        guard let chosen = targets.min(by: { $0.leaderCount < $1.leaderCount }),
            let at = others.firstIndex(where: { $0.id == chosen.id })
        else { return nil }
        own.leaderCount -= 1
        others[at].leaderCount += 1
        return chosen.id
    }
}
