internal import Raft

/// Decides which hosts hold the groups of a ``GroupLayout``: `replicaCount` healthy voters in as many zones as possible, then
/// on as many machines as possible, and then about as many on each host.
///
/// No move leaves a group less safe, by `MoveSafety`.
///
/// It remembers nothing. Each step follows from what is observed, so it continues from any state, whoever has made that.
struct PlacementRules {
    struct Host {
        enum Condition {
            case fit
            /// The host neither gets nor loses replicas: it is drained, or has only briefly been silent or stalled.
            case unfit
            /// The host has been silent for long enough to be replaced.
            case lost
            /// The host is retired, or has been unable to write for long enough to be replaced.
            case leaving
        }
        var id: NodeID
        /// A host without one is a zone of its own.
        var zone: String?
        /// Equal for the hosts of one machine. A host without one is a machine of its own.
        var machine: String?
        var condition = Condition.fit
        /// Whether the last move to it has failed. A repair then prefers any other host.
        var hasFailed = false
        /// Whether that failure was recent. The host then gets only replicas that no other host can take.
        var isAvoided = false
        /// The hosts that it cannot call.
        var unreached: [NodeID] = []
    }

    struct Group {
        var voters: [NodeID]
        var learners: [NodeID] = []
        /// Whether it has a leader, and is not between two sets of voters.
        var isSettled = true
        /// The members that do not store its entries at the moment.
        var ailing: Set<NodeID> = []
        /// The members that have stored no entries for long enough to be replaced.
        var stuck: Set<NodeID> = []
        /// The members whose replica is gone or unusable. The same host can take a new one.
        var broken: Set<NodeID> = []
        /// The hosts that cannot take a new replica: they still have an old one, or a move to them has failed.
        var closed: Set<NodeID> = []
        /// The members that its leader reaches. Two hosts with a broken link would otherwise replace each other without end.
        var reached: Set<NodeID> = []
        /// In how many zones each write needs a copy.
        var durableZones = 1
    }

    struct Step: Equatable {
        var group: Int
        var change: PlacementChange
        /// The host that is being given a replica.
        var target: NodeID?
    }

    private typealias Loads = [NodeID: Int]
    private typealias Swap = (source: NodeID, target: NodeID, gain: (cost: Int, load: Int))

    /// How many groups get a new replica at once, because they lack one, and for a better spread.
    private static let (maximumRepairCount, maximumSpreadCount) = (8, 4)

    private let hosts: [NodeID: Host]
    private let fit: [NodeID]
    private let replicaCount: Int
    private let zones: [NodeID: ZoneID]
    private let leaderZones: Set<ZoneID>
    /// Without one, most moves need no check.
    private let hasUnreachedHost: Bool

    init(hosts: [Host], replicaCount: Int, leaderZones: Set<String> = []) {
        self.hosts = Dictionary(hosts.map { ($0.id, $0) }) { first, _ in first }
        fit = hosts.filter { $0.condition == .fit }.map(\.id).sorted()
        zones = self.hosts.compactMapValues { $0.zone.map(ZoneID.init) }
        self.replicaCount = replicaCount
        self.leaderZones = Set(leaderZones.map(ZoneID.init))
        hasUnreachedHost = hosts.contains { !$0.unreached.isEmpty }
    }

    /// The first voters of each group.
    func founders(ofGroups count: Int) -> [[NodeID]] {
        var loads: Loads = [:]
        return (0..<count).map { _ in
            var voters: [NodeID] = []
            while voters.count < replicaCount,
                let next = best(of: fit.filter { !voters.contains($0) }, beside: voters, loads)
            {
                voters.append(next)
                loads[next, default: 0] += 1
            }
            return voters.sorted()
        }
    }

    /// The next step of each group that has one. Each is a repair, lowers a group's cost or evens the loads, so they end.
    func steps(for groups: [Group]) -> [Step] {
        var loads: Loads = [:]
        for group in groups {
            for voter in group.voters where !group.broken.contains(voter) { loads[voter, default: 0] += 1 }
        }
        var (steps, repairCount, idle): ([Step], Int, [Int]) = ([], 0, [])
        func fill(_ index: Int, from source: NodeID, to target: NodeID) {
            steps.append(Step(group: index, change: .move(from: source, to: target), target: target))
            if source != target, !groups[index].broken.contains(source) { loads[source, default: 0] -= 1 }
            loads[target, default: 0] += 1
        }
        // First the moves that are under way, and then the groups with the fewest replicas.
        let order = groups.indices.filter { groups[$0].isSettled }.map { index in
            let group = groups[index]
            return (group.learners.isEmpty ? 1 : 0, group.voters.count { !group.ailing.contains($0) }, index)
        }
        for (_, _, index) in order.sorted(by: <) {
            let group = groups[index]
            if let removal = removal(from: group, loads) {
                steps.append(Step(group: index, change: removal))
            } else if let (source, target) = repair(of: group, loads) {
                repairCount += 1
                if repairCount <= Self.maximumRepairCount { fill(index, from: source, to: target) }
            } else if let learner = group.learners.first {
                if let swap = bestSwap(in: group, to: [learner], loads) {
                    fill(index, from: swap.source, to: learner)
                } else {
                    steps.append(Step(group: index, change: Self.removal(of: learner, from: group)))
                }
            } else if group.voters.allSatisfy({ fit.contains($0) && !group.ailing.contains($0) }) {
                idle.append(index)
            }
        }
        let open = fit.filter { hosts[$0]?.isAvoided == false }
        while repairCount == 0, steps.count(where: { $0.target != nil }) < Self.maximumSpreadCount {
            let swaps = idle.compactMap { index in bestSwap(in: groups[index], to: open, loads).map { (index, $0) } }
            guard let (index, swap) = swaps.max(by: { $0.1.gain < $1.1.gain }) else { break }
            fill(index, from: swap.source, to: swap.target)
            idle.removeAll { $0 == index }
        }
        return steps
    }

    /// Why a group with these members is not placed as it should be; nil if it is.
    func fault(ofVoters voters: [NodeID], learners: [NodeID]) -> String? {
        if voters.count != replicaCount {
            return "it has \(voters.count) voter\(voters.count == 1 ? "" : "s"), and replicaCount is \(replicaCount)"
        }
        if let learner = learners.first { return "host \(learner) is a learner" }
        if let voter = voters.first(where: { hosts[$0]?.condition == .leaving }) {
            return "host \(voter) is retired or cannot write"
        }
        let (count, possible) = (zoneCount(of: voters), min(zoneCount(of: fit), replicaCount))
        return count < possible ? "its voters are in \(count) of \(possible) possible zones" : nil
    }

    // MARK: One group

    private func mustLeave(_ member: NodeID, _ group: Group) -> Bool {
        let condition = hosts[member]?.condition
        return group.broken.contains(member) || group.stuck.contains(member) || condition == .leaving
            || condition == .lost && !group.reached.contains(member)
    }

    /// Leaves at most `replicaCount` voters, and one learner that can become one.
    private func removal(from group: Group, _ loads: Loads) -> PlacementChange? {
        if group.voters.count > replicaCount {
            var kept = group.voters
            // All at once: with only some of them gone, the loss of one zone might take the majority.
            while kept.count > replicaCount {
                let ranks = kept.map { voter in
                    (
                        group.ailing.contains(voter) ? 0 : 1, mustLeave(voter, group) ? 0 : 1,
                        -brokenLinkCount(of: voter, to: kept), cost(of: kept.filter { $0 != voter }),
                        -loads[voter, default: 0], voter
                    )
                }
                kept.removeAll { $0 == ranks.min(by: <)?.5 }
            }
            return .keep(kept)
        }
        let usable = group.learners.filter { !mustLeave($0, group) && !group.closed.contains($0) }
        let chosen = best(of: usable, beside: group.voters, loads)
        return group.learners.first { $0 != chosen }.map { Self.removal(of: $0, from: group) }
    }

    private static func removal(of learner: NodeID, from group: Group) -> PlacementChange {
        .move(from: learner, to: group.voters.first { !group.ailing.contains($0) } ?? group.voters[0])
    }

    private func repair(of group: Group, _ loads: Loads) -> (source: NodeID, target: NodeID)? {
        let leaving = group.voters.filter { mustLeave($0, group) }
        let sources: [NodeID?] =
            leaving.filter(group.ailing.contains) + (group.voters.count < replicaCount ? [nil] : []) + leaving
        for source in sources {
            let others = group.voters.filter { $0 != source }
            if let learner = group.learners.first {
                guard isSafe(replacing: source, by: learner, in: group) else { continue }
                return (source ?? learner, learner)
            }
            let free = fit.filter {
                !others.contains($0) && !group.closed.contains($0) && ($0 != source || group.broken.contains($0))
                    && isSafe(replacing: source, by: $0, in: group)
            }
            let proven = free.filter { hosts[$0]?.hasFailed == false }
            if let target = best(of: proven.isEmpty ? free : proven, beside: others, loads) {
                return (source ?? target, target)
            }
        }
        return nil
    }

    private func bestSwap(in group: Group, to targets: [NodeID], _ loads: Loads) -> Swap? {
        let free = targets.filter { !group.voters.contains($0) && !group.closed.contains($0) }
        // While a voter is away, only its own replacement leaves the group as safe as it was.
        let away = group.voters.filter(group.ailing.contains)
        let swaps = (away.isEmpty ? group.voters : away).compactMap { source -> Swap? in
            let others = group.voters.filter { $0 != source }
            let safe = free.filter { isSafe(replacing: source, by: $0, in: group) }
            guard let target = best(of: safe, beside: others, loads) else { return nil }
            let load = loads[source, default: 0] - loads[target, default: 0]
            return (source, target, (cost(of: group.voters) - cost(of: others + [target]), load))
        }
        return swaps.filter { $0.gain > (0, 1) }.max { $0.gain < $1.gain }
    }

    private func best(of candidates: [NodeID], beside voters: [NodeID], _ loads: Loads) -> NodeID? {
        let ranks = candidates.map {
            (brokenLinkCount(of: $0, to: voters), cost(of: voters + [$0]), loads[$0, default: 0], $0)
        }
        return ranks.min(by: <)?.3
    }

    /// - Parameter source: nil if the group gains a voter.
    private func isSafe(replacing source: NodeID?, by target: NodeID, in group: Group) -> Bool {
        guard let source, hasUnreachedHost || group.durableZones > 1 else { return true }
        let members = group.voters.map { voter in
            var member = describe(voter)
            member.answers = !group.ailing.contains(voter)
            return member
        }
        var described = StopRules.Group(leader: nil, members: members)
        described.durableZones = group.durableZones
        return MoveSafety.refusal(ofReplacing: source, by: describe(target), in: described) == nil
    }

    /// Counts only links with hosts that work, because nobody reaches one that is down.
    private func brokenLinkCount(of host: NodeID, to others: [NodeID]) -> Int {
        guard hasUnreachedHost else { return 0 }
        return others.count { fit.contains($0) && !describe(host).isLinked(with: describe($0)) }
    }

    private func describe(_ id: NodeID) -> StopRules.Member {
        var member = StopRules.Member(id)
        member.zone = hosts[id]?.zone
        member.unreached = hosts[id]?.unreached ?? []
        return member
    }

    /// A pair of voters in one zone outweighs all pairs on one machine, and such a pair outweighs that no voter is where
    /// leaders should be.
    private func cost(of voters: [NodeID]) -> Int {
        let zones = voters.compactMap { self.zones[$0] }
        let machines = voters.compactMap { hosts[$0]?.machine }
        let sharing = Self.pairCount(in: zones) * voters.count * voters.count + Self.pairCount(in: machines)
        return 2 * sharing + (leaderZones.isDisjoint(with: zones) ? 1 : 0)
    }

    /// How many pairs of equal places there are.
    private static func pairCount(in places: [some Equatable]) -> Int {
        places.indices.reduce(0) { sum, at in sum + places[..<at].count { $0 == places[at] } }
    }

    private func zoneCount(of members: [NodeID]) -> Int {
        let zones = members.compactMap { self.zones[$0] }
        return Set(zones).count + members.count - zones.count
    }
}

extension PlacementRules.Group {
    /// What the answers of the hosts say. A member that has given none is ailing.
    ///
    /// - Parameter unreachable: returns the hosts that another host cannot call.
    init(_ reports: Reports, unreachable: (_ from: NodeID) -> [NodeID]?) {
        let leader = EndingRules.leader(in: reports)
        let led = leader?.report.configuration
        let configuration = led ?? reports.compactMap(\.report.configuration).first
        self.init(voters: configuration?.voters ?? [], learners: configuration?.learners ?? [])
        durableZones = configuration?.policy.durableZones ?? 1
        isSettled = led?.isJoint == false && EndingRules.ambiguity(of: "", in: reports) == nil
        if let leader, let cut = unreachable(leader.host) { reached = Set(voters + learners).subtracting(cut) }
        ailing = Set(voters + learners)
        for (host, report) in reports {
            guard let member = configuration?.member(host) else {
                let isRemoved = configuration?.removed.contains(.init(id: host, incarnation: report.incarnation))
                if report.knowledge == .deleted || report.hasData && isRemoved != true { closed.insert(host) }
                continue
            }
            if report.knowledge != .replica {
                // A founder that has never had its replica gets it from the others, without a change of members.
                let isAbsent = report.knowledge == .unknown && member.incarnation == report.incarnation
                if !isAbsent || reports.contains(where: { $0.report.met.contains(report.incarnation) }) {
                    broken.insert(host)
                }
            } else if report.isDamaged || member.incarnation ?? report.incarnation != report.incarnation {
                broken.insert(host)
            } else if !report.isStarting, report.stopReason == nil, leader?.report.stalled.contains(host) != true {
                ailing.remove(host)
            }
        }
    }
}
