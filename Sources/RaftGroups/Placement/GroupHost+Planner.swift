internal import Logging
internal import Raft

// Makes the steps of `PlacementRules`. One host plans. If two do, they waste moves but harm no group: its leader makes a step
// only while the voters are those for which it was planned.

/// What a host keeps between two rounds of steps.
struct Planner {
    fileprivate var history: PlacementHistory
    /// The last answers about each group; empty while another host plans.
    fileprivate var reports: [Reports] = []
    /// The groups that had a step in the last round. The others are asked about only now and then.
    fileprivate(set) var moving: [Int] = []
    /// Why the last step of a group has failed.
    fileprivate var obstacles: [Int: String] = [:]
    /// The beat since which a host has been silent, and since which it has not written.
    fileprivate var (silentSince, stalledSince) = ([NodeID: Int](), [NodeID: Int]())

    init(timeout: Duration) { history = PlacementHistory(timeout: timeout) }

    mutating func pause() { (reports, moving) = ([], []) }
}

extension GroupHost {
    /// Whether the planner moves the replicas of a group.
    func isPlanned(_ name: String) -> Bool { placesGroups && settings.layout?.index(of: name) != nil }

    /// Of the hosts that can write, the one that reaches most others plans, and of those the one with the lowest id.
    var isPlanner: Bool {
        let own = connections.beat
        guard !own.isStalled else { return false }
        return !connections.peers.values.contains { peer in
            guard peer.isReachable, let beat = peer.beat, beat.groupCount == own.groupCount else { return false }
            return !beat.isStalled && (beat.unreachable.count, peer.id) < (own.unreachable.count, id)
        }
    }

    /// Called once per heartbeat interval, on every host, so that a new planner need not begin to count.
    func watchHosts() {
        let count = connections.beatCount
        for peer in connections.peers.values {
            let isHeard = peer.isReachable || connections.isCalled(by: peer.id)
            let isStalled = peer.beat?.isStalled == true
            planner.silentSince[peer.id] = isHeard ? nil : planner.silentSince[peer.id] ?? count
            planner.stalledSince[peer.id] = isStalled ? planner.stalledSince[peer.id] ?? count : nil
        }
    }

    func placementRules(_ layout: GroupLayout, isFounding: Bool = false) -> PlacementRules {
        func isLong(_ since: Int?) -> Bool {
            guard let since, let limit = settings.replacesHostsAfter else { return false }
            return hasLasted(connections.beatCount - since, limit)
        }
        func host(_ id: NodeID, _ beat: HostBeat?, answers: Bool) -> PlacementRules.Host {
            var host = PlacementRules.Host(id: id, zone: beat?.zone, condition: .unfit)
            if beat?.isRetired == true || retiredHosts[id] != nil || isLong(planner.stalledSince[id]) {
                host.condition = .leaving
            } else if isFounding || answers && beat?.groupCount == layout.names.count && beat?.isDraining == false {
                host.condition = .fit
            } else if isLong(planner.silentSince[id]) {
                host.condition = .lost
            }
            planner.history.complete(&host, run: beat?.disk?.run, now: loop.now)
            return host
        }
        let others = connections.sortedPeers.map {
            host($0.id, $0.beat, answers: $0.isReachable && connections.isCalled(by: $0.id))
        }
        return PlacementRules(
            hosts: others + [host(id, connections.beat, answers: true)], replicaCount: layout.replicaCount,
            leaderZones: settings.leaderZones)
    }

    /// Makes one round of steps.
    ///
    /// - Parameter found: new answers about the groups with these indexes; at first about all.
    func plan(_ layout: GroupLayout, _ found: [Reports], about indexes: [Int], _ all: Countdown) {
        guard settings.movesActorGroups, isPlanner, !isStopping else { return planner.pause() }
        if indexes.count == layout.names.count { planner.reports = found }
        guard !planner.reports.isEmpty else { return }
        for (index, reports) in zip(indexes, found) {
            planner.reports[index] = reports
            let target = planner.history.judge(index, reports, run: { beat(of: $0)?.disk?.run }, now: loop.now)
            guard let target else { continue }
            let reason = planner.obstacles[index] ?? "it makes no progress"
            logger.warning("giving up the move of group \(layout.names[index]) to host \(target): \(reason)")
        }
        let groups = planner.reports.indices.map(observe)
        let steps = placementRules(layout).steps(for: groups)
        planner.moving = steps.map(\.group).sorted()
        for index in groups.indices where groups[index].isSettled && !planner.moving.contains(index) {
            planner.history.note(target: nil, of: index, now: loop.now)
        }
        for step in steps { make(step, layout.names[step.group], voters: groups[step.group].voters, all) }
    }

    func beat(of host: NodeID) -> HostBeat? { host == id ? connections.beat : connections.peers[host]?.beat }

    private func observe(_ index: Int) -> PlacementRules.Group {
        let reports = planner.reports[index]
        var group = PlacementRules.Group(reports) { beat(of: $0)?.unreachable }
        for member in group.voters + group.learners {
            if beat(of: member)?.isStalled == true || planner.silentSince[member] != nil { group.ailing.insert(member) }
        }
        let reachable = group.voters.filter { $0 == id || connections.peers[$0]?.isReachable == true }
        planner.history.complete(
            &group, at: index, reports, reachable: reachable, limit: settings.replacesHostsAfter, now: loop.now)
        return group
    }

    private func make(_ step: PlacementRules.Step, _ name: String, voters: [NodeID], _ all: Countdown) {
        guard let leader = EndingRules.leader(in: planner.reports[step.group])?.host else { return }
        if planner.history.note(target: step.target, of: step.group, now: loop.now),
            case .move(let source, let target) = step.change
        {
            let place = source == target ? "" : " in the place of host \(source)"
            logger.notice("giving host \(target) a replica of group \(name)\(place)")
        }
        let answered = all.add()
        connections.ask(leader, .place(step.change, voters: voters), name) { [self] result in
            planner.obstacles[step.group] = result.failure?.message
            if step.target == nil, let left = try? result.get().configuration, left.voters != voters {
                logger.notice("group \(name) had too many voters, and keeps \(left.voters)")
            }
            answered()
        }
    }

    /// The groups that this host leads and that are not placed as they should be, with the reason.
    func misplacedGroups(among leading: [Replica]) -> [String: String] {
        guard let layout = settings.layout, settings.movesActorGroups else { return [:] }
        let rules = placementRules(layout)
        return leading.reduce(into: [:]) { found, replica in
            guard let members = replica.node?.withStatus(\.configuration) else { return }
            found[replica.name] = rules.fault(ofVoters: members.voters, learners: members.learners)
        }
    }
}
