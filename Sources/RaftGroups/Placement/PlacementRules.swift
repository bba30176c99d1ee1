internal import Raft

/// Decides which hosts hold the groups of a ``GroupLayout``: in as many zones as possible, and then about as many each.
struct PlacementRules {
    struct Host {
        enum Condition {
            case fit
            /// It gets no replica and loses none: it is drained, stalled, or has not been silent for long.
            case unfit
            case lost
        }
        var id: NodeID
        /// A host without one is a zone of its own.
        var zone: String?
        var condition = Condition.fit
    }

    struct Group {
        var voters: [NodeID]
        var learners: [NodeID] = []
        /// Whether it has a leader, no stopped replica, and no change under way.
        var isSettled = true
        /// The members that answer, but have lost their replica.
        var emptied: [NodeID] = []
        /// The hosts that cannot take a new replica, such as those that still have an old one.
        var occupied: [NodeID] = []
        /// The members that its leader reaches. Two hosts with a broken link would otherwise replace each other without end.
        var reached: [NodeID] = []
    }

    /// With the same host twice, it gives that host a replica. From a learner to a voter, it removes the learner.
    struct Step: Equatable {
        var group: Int
        var source, target: NodeID
    }

    private let hosts: [NodeID: Host]
    private let fit: [NodeID]
    private let replicaCount: Int
    private let leaderZones: Set<String>

    init(hosts: [Host], replicaCount: Int, leaderZones: Set<String> = []) {
        self.hosts = Dictionary(hosts.map { ($0.id, $0) }) { first, _ in first }
        fit = hosts.filter { $0.condition == .fit }.map(\.id).sorted()
        (self.replicaCount, self.leaderZones) = (replicaCount, leaderZones)
    }

    /// The first voters of each group.
    func founders(ofGroups count: Int) -> [[NodeID]] {
        var loads: [NodeID: Int] = [:]
        return (0..<count).map { _ in
            var voters: [NodeID] = []
            while voters.count < replicaCount, let next = best(beside: voters, except: [], loads) {
                voters.append(next)
                loads[next, default: 0] += 1
            }
            return voters.sorted()
        }
    }

    /// The most urgent move. Each one that is no repair lowers a group's cost or evens the loads, so the moves end.
    func next(_ groups: [Group]) -> Step? {
        let loads = Dictionary(groups.flatMap(\.voters).map { ($0, 1) }, uniquingKeysWith: +)
        var chosen: (step: Step?, gain: (cost: Int, load: Int)) = (nil, (0, 1))
        for (index, group) in groups.enumerated() where group.isSettled {
            if let (source, target) = repair(of: group, loads) {
                return Step(group: index, source: source, target: target)
            }
            guard group.voters.allSatisfy(fit.contains) else { continue }
            for source in group.voters {
                let others = group.voters.filter { $0 != source }
                guard let target = best(beside: others, except: group.occupied + [source], loads) else { continue }
                let gain = (
                    cost(of: group.voters) - cost(of: others + [target]),
                    loads[source, default: 0] - loads[target, default: 0]
                )
                if gain > chosen.gain { chosen = (Step(group: index, source: source, target: target), gain) }
            }
        }
        return chosen.step
    }

    private func repair(of group: Group, _ loads: [NodeID: Int]) -> (source: NodeID, target: NodeID)? {
        func isLost(_ host: NodeID) -> Bool { hosts[host]?.condition == .lost && !group.reached.contains(host) }
        if let host = group.voters.filter(group.emptied.contains).first(where: fit.contains) { return (host, host) }
        // The target of a move that was lost on the way. As a member it would hold back the group's version.
        if let learner = group.learners.first(where: { isLost($0) || group.emptied.contains($0) }),
            let voter = group.voters.first(where: fit.contains)
        {
            return (learner, voter)
        }
        let lost = group.voters.first(where: isLost)
        guard lost != nil || group.voters.count < replicaCount else { return nil }
        return best(beside: group.voters.filter { $0 != lost }, except: group.occupied, loads).map { (lost ?? $0, $0) }
    }

    private func best(beside voters: [NodeID], except: [NodeID], _ loads: [NodeID: Int]) -> NodeID? {
        fit.filter { !voters.contains($0) && !except.contains($0) }
            .map { (cost(of: voters + [$0]), loads[$0, default: 0], $0) }.min(by: <)?.2
    }

    /// Two for each pair of voters in one zone, and one if none is where leaders should be.
    private func cost(of voters: [NodeID]) -> Int {
        let zones = voters.compactMap { hosts[$0]?.zone }
        let pairCount = zones.indices.reduce(0) { sum, at in sum + zones[..<at].count { $0 == zones[at] } }
        return 2 * pairCount + (leaderZones.isDisjoint(with: zones) ? 1 : 0)
    }
}

extension PlacementRules.Group {
    /// - Parameter unreachable: returns the hosts that another host cannot call.
    init(_ reports: Reports, unreachable: (_ from: NodeID) -> [NodeID]?) {
        let leader = EndingRules.leader(in: reports)
        let led = leader?.report.configuration
        let configuration = led ?? reports.compactMap(\.report.configuration).first
        self.init(voters: configuration?.voters ?? [], learners: configuration?.learners ?? [])
        isSettled = led?.isJoint == false
        if let leader, let cut = unreachable(leader.host) { reached = (voters + learners).filter { !cut.contains($0) } }
        for (host, report) in reports {
            if report.knowledge == .replica || report.knowledge == .deleted { occupied.append(host) }
            guard let member = configuration?.member(host) else { continue }
            let isVoter = voters.contains(host)
            if report.knowledge == .replica {
                if !isVoter || report.isStarting || report.stopReason != nil { isSettled = false }
            } else if report.knowledge == .unknown, member.incarnation != report.incarnation {
                emptied.append(host)
            } else if isVoter {
                isSettled = false
            }
        }
    }
}
