internal import Logging
internal import Raft

/// The actor that moves the groups of a ``GroupLayout`` by the steps of ``PlacementRules``.
///
/// One host plans. If two do, they waste moves but harm no group: its leader makes a step only while the voters are those
/// for which it was planned.
actor Planner<Machine: StateMachine>: HostActor {
    enum Message: Sendable {
        case tick
        /// Makes one round of steps, with new answers about the groups that have these indexes; at first about all. Each
        /// step is added to the countdown.
        case plan(GroupLayout, [Reports], indexes: [Int], Countdown)
        /// Another host plans.
        case pause
    }

    nonisolated let unownedExecutor: UnownedSerialExecutor
    nonisolated let context: HostContext
    private let directory: HostDirectory<Machine>
    private var history: PlacementHistory
    /// The last answers about each group; empty while another host plans.
    private var reports: [Reports] = []
    /// The groups that had a step in the last round. The others are asked about only now and then.
    private var moving: [Int] = []
    /// Why the last step of a group has failed.
    private var obstacles: [Int: String] = [:]
    /// The beat since which a host has been silent.
    private var silentSince: [NodeID: Int] = [:]
    /// The beat since which a host has not written.
    private var stalledSince: [NodeID: Int] = [:]

    init(_ context: HostContext, directory: HostDirectory<Machine>) {
        self.context = context
        self.directory = directory
        unownedExecutor = context.executor.asUnownedSerialExecutor()
        history = PlacementHistory(timeout: context.template.electionTimeout.upperBound * 15)
    }

    func receive(_ message: Message) {
        switch message {
        case .tick: watchHosts()
        case .plan(let layout, let found, let indexes, let round): plan(layout, found, about: indexes, round)
        case .pause: pause()
        }
    }

    // MARK: For other parts

    /// Whether this host is the planner: the one that reaches most others among the hosts that can write. The lowest id breaks
    /// a tie.
    nonisolated var isInCharge: Bool {
        let own = connections.beat
        guard !own.isStalled else { return false }
        return !connections.peers.values.contains { peer in
            guard peer.isReachable, let beat = peer.beat, beat.groupCount == own.groupCount else { return false }
            return !beat.isStalled && (beat.unreachable.count, peer.id) < (own.unreachable.count, id)
        }
    }

    nonisolated var movingIndexes: [Int] { onLoop { $0.moving } }

    /// The first voters of each group of a new service.
    nonisolated func founders(of layout: GroupLayout) -> [[NodeID]] {
        onLoop { $0.placementRules(layout, isFounding: true) }.founders(ofGroups: layout.names.count)
    }

    /// The groups that this host leads and that are not placed as they should be, with the reason.
    nonisolated func misplacedGroups(among leading: [Replica<Machine>]) -> [String: String] {
        guard let layout = settings.layout, settings.movesActorGroups else { return [:] }
        let rules = onLoop { $0.placementRules(layout) }
        return leading.reduce(into: [:]) { found, replica in
            guard let members = replica.node?.withStatus(\.configuration) else { return }
            found[replica.name] = rules.fault(ofVoters: members.voters, learners: members.learners)
        }
    }

    // MARK: Hosts

    /// Called once per heartbeat interval, on every host, so that a new planner need not begin to count.
    private func watchHosts() {
        let count = connections.beatCount
        for peer in connections.peers.values {
            let isHeard = peer.isReachable || connections.isCalled(by: peer.id)
            let isStalled = peer.beat?.isStalled == true
            silentSince[peer.id] = isHeard ? nil : silentSince[peer.id] ?? count
            stalledSince[peer.id] = isStalled ? stalledSince[peer.id] ?? count : nil
        }
    }

    private func placementRules(_ layout: GroupLayout, isFounding: Bool = false) -> PlacementRules {
        func isLong(_ since: Int?) -> Bool {
            guard let since, let limit = settings.replacesHostsAfter else { return false }
            return context.hasLasted(connections.beatCount - since, limit)
        }
        func host(_ id: NodeID, _ beat: HostBeat?, answers: Bool) -> PlacementRules.Host {
            var host = PlacementRules.Host(id: id, zone: beat?.zone, condition: .unfit)
            host.machine = beat.flatMap { MemberAddress($0.address).machine }
            if beat?.isRetired == true || directory.isRetiring(id) || isLong(stalledSince[id]) {
                host.condition = .leaving
            } else if isFounding || answers && beat?.groupCount == layout.names.count && beat?.isDraining == false {
                host.condition = .fit
            } else if isLong(silentSince[id]) {
                host.condition = .lost
            }
            // A repeated creation must name the same founders, so their choice ignores links that come and go.
            if !isFounding { host.unreached = beat?.unreachable ?? [] }
            history.complete(&host, run: beat?.disk?.run, now: loop.now)
            return host
        }
        let others = connections.sortedPeers.map {
            host($0.id, $0.beat, answers: $0.isReachable && connections.isCalled(by: $0.id))
        }
        return PlacementRules(
            hosts: others + [host(id, connections.beat, answers: true)], replicaCount: layout.replicaCount,
            leaderZones: settings.leaderZones)
    }

    // MARK: Steps

    private func pause() {
        reports = []
        moving = []
    }

    private func plan(_ layout: GroupLayout, _ found: [Reports], about indexes: [Int], _ round: Countdown) {
        guard settings.movesActorGroups, isInCharge, !phase.isStopping else { return pause() }
        if indexes.count == layout.names.count { reports = found }
        guard !reports.isEmpty else { return }
        for (index, answers) in zip(indexes, found) {
            reports[index] = answers
            let target = history.judge(index, answers, run: { connections.beat(of: $0)?.disk?.run }, now: loop.now)
            guard let target else { continue }
            let reason = obstacles[index] ?? "it makes no progress"
            logger.warning("giving up the move of group \(layout.names[index]) to host \(target): \(reason)")
        }
        let groups = reports.indices.map(observe)
        let steps = placementRules(layout).steps(for: groups)
        moving = steps.map(\.group).sorted()
        for index in groups.indices where groups[index].isSettled && !moving.contains(index) {
            history.note(target: nil, of: index, now: loop.now)
        }
        for step in steps { make(step, layout.names[step.group], voters: groups[step.group].voters, round) }
    }

    private func observe(_ index: Int) -> PlacementRules.Group {
        let reports = reports[index]
        var group = PlacementRules.Group(reports) { connections.beat(of: $0)?.unreachable }
        for member in group.voters + group.learners {
            if connections.beat(of: member)?.isStalled == true || silentSince[member] != nil {
                group.ailing.insert(member)
            }
        }
        let reachable = group.voters.filter { $0 == id || connections.peers[$0]?.isReachable == true }
        history.complete(
            &group, at: index, reports, reachable: reachable, limit: settings.replacesHostsAfter, now: loop.now)
        return group
    }

    private func make(_ step: PlacementRules.Step, _ name: String, voters: [NodeID], _ round: Countdown) {
        guard let leader = EndingRules.leader(in: reports[step.group])?.host else { return }
        if history.note(target: step.target, of: step.group, now: loop.now),
            case .move(let source, let target) = step.change
        {
            let place = source == target ? "" : " in the place of host \(source)"
            logger.notice("giving host \(target) a replica of group \(name)\(place)")
        }
        let answered = round.add()
        ask(leader, .place(step.change, voters: voters), name) { [self] result in
            obstacles[step.group] = result.failure?.message
            if step.target == nil, let left = try? result.get().configuration, left.voters != voters {
                logger.notice("group \(name) had too many voters, and keeps \(left.voters)")
            }
            answered()
        }
    }
}
