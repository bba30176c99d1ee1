internal import Raft

/// Decides which groups a host hands to other leaders.
struct BalanceRules {
    struct Host {
        let id: NodeID
        /// Lower is better: 0 in a zone for leaders, 1 in another one, 2 when draining.
        let rank: Int
        var leaderCount: Int
        let unreachable: [NodeID]

        init(_ id: NodeID, _ beat: HostBeat, leaderZones: Set<String>) {
            (self.id, unreachable) = (id, beat.unreachable)
            let isInZone = leaderZones.isEmpty || beat.zone.map(leaderZones.contains) == true
            rank = beat.isDraining ? 2 : isInZone ? 0 : 1
            leaderCount = min(beat.leaderCount, 1 << 30)
        }
    }

    private var own: Host
    private var others: [Host]
    private let balances: Bool
    /// The mean of the hosts of this host's rank, rounded up. Each stops giving there, so that two of them do not overfill a
    /// third.
    private let share: Int
    private let isAboveShare: Bool

    /// - Parameter others: the hosts that may get leaderships.
    init(own: Host, others: [Host], balances: Bool) {
        self.own = own
        self.others = others
        self.balances = balances
        let counts = ([own] + others).filter { $0.rank == own.rank }.map(\.leaderCount)
        let share = (counts.reduce(0, +) + counts.count - 1) / counts.count
        self.share = share
        isAboveShare = own.leaderCount > share + share / 20 || counts.contains { $0 + 1 < share - share / 20 }
    }

    private var isDraining: Bool { own.rank == 2 }

    var mayGive: Bool {
        let hasBetter = others.contains { $0.rank < own.rank }
        return isDraining ? hasBetter : balances && (hasBetter || isAboveShare)
    }

    /// The host that should lead a group that this one leads; nil to keep it. Counts the group as handed over.
    mutating func successor(in status: NodeStatus) -> NodeID? {
        guard mayGive, let configuration = status.configuration, !configuration.isJoint, status.transfer == nil else {
            return nil
        }
        // A group's own preference would take the leadership back.
        guard isDraining || !configuration.voters.contains(where: { configuration.preference(of: $0) == .preferred })
        else { return nil }
        let fit = others.indices.filter { at in
            let host = others[at]
            let isLighter =
                own.leaderCount >= share && host.leaderCount < share && host.leaderCount + 1 < own.leaderCount
            return (host.rank < own.rank || host.rank == own.rank && !isDraining && isLighter)
                && configuration.isVoter(host.id) && configuration.preference(of: host.id) != .never
                && configuration.voters.count(where: host.unreachable.contains) * 2 < configuration.voters.count
                && status.peers.contains { $0.id == host.id && $0.isReachable && $0.steadyFor != nil }
        }
        guard
            let best = fit.min(by: {
                (others[$0].rank, others[$0].leaderCount) < (others[$1].rank, others[$1].leaderCount)
            })
        else { return nil }
        own.leaderCount -= 1
        others[best].leaderCount += 1
        return others[best].id
    }
}
