internal import Logging
internal import Raft

// Surveys the groups of a `GroupLayout`, and creates them for a new service. `GroupHost+Planner.swift` moves them.

/// What a host keeps between two surveys of the groups.
struct Placement {
    /// Whether this host may begin a new service.
    var bootstraps = false
    fileprivate var isBusy = false
    fileprivate var dueAt = Instant.zero
    fileprivate var warning: String?
    /// Why some actors cannot be served until an operator acts.
    fileprivate(set) var problem: String?
}

extension GroupHost {
    private static var changeTimeout: Duration { .seconds(60) }
    /// Three of the pauses between the calls to a host that does not answer.
    private static var beatsUntilCalled: Int { 15 }

    /// A new group of actors begins with the service's version. Its first messages would otherwise be refused, or be treated
    /// as by the first release.
    var firstPolicy: ClusterConfiguration.Policy {
        guard settings.layout != nil, template.raisesClusterVersion, template.applicationVersion > 0 else {
            return .init()
        }
        return .init(version: .places, applicationVersion: template.applicationVersion)
    }

    /// Ends once every group of the layout has a leader.
    package func awaitLayout(within timeout: Duration, _ call: HostCall) {
        run(call, "electing the leaders of all groups", timeout) { [self] in
            awaitLeaders(of: settings.layout?.names ?? [], call)
        }
    }

    /// Asks about a few at a time, so that waiting costs little.
    private func awaitLeaders(of names: [String], _ call: HostCall) {
        guard !names.isEmpty else { return call.end(.success(())) }
        let asked = Array(names.prefix(8))
        survey(asked) { [self] reports, _ in
            let open = zip(asked, reports).filter { EndingRules.leader(in: $1) == nil }.map(\.0)
            let left = open + names.dropFirst(asked.count)
            guard let first = open.first else { return awaitLeaders(of: left, call) }
            retry(call, because: placement.warning ?? "group \(first) has none") { [self] in
                awaitLeaders(of: left, call)
            }
        }
    }

    /// Called once per heartbeat interval.
    func placeGroups() {
        guard let layout = settings.layout, isStarted, !isStopping else { return }
        if !replicas.isEmpty, !memory.isFounding { memory.firstStart = nil }
        watchHosts()
        let isDue = placement.dueAt <= loop.now
        guard !placement.isBusy, isDue || !planner.moving.isEmpty else { return }
        guard isFounder || isPlanner else {
            planner.pause()
            // This host then calls all members. Otherwise the planner, or the leader of a move, might never hear of it.
            if connections.beatCount % (Self.beatsUntilCalled * (replicas.isEmpty ? 1 : 10)) == 0 {
                survey(layout.names) { _, _ in }
            }
            return tell(nil)
        }
        placement.isBusy = true
        let indexes = isDue ? Array(layout.names.indices) : planner.moving
        survey(indexes.map { layout.names[$0] }) { [self] reports, silent in
            let all = Countdown(on: loop) { [self] in placement.isBusy = false }
            defer { all.begin() }
            guard isDue else { return plan(layout, reports, about: indexes, all) }
            placement.dueAt = loop.now + patience / 2
            guard !isStopping, !found(layout, reports, silent: silent, all) else { return }
            let missing = zip(layout.names, reports).filter { EndingRules.living(in: $1).isEmpty }.map(\.0)
            tell(
                missing.isEmpty || !silent.isEmpty
                    ? nil
                    : "no host has \(missing.count) of the groups, such as \(missing[0]); bring their hosts back, or restore a backup. To go on without their actors, use `raft group create`",
                isProblem: true)
            plan(layout, reports, about: indexes, all)
        }
    }

    private var isFounder: Bool {
        memory.isFounding
            || placement.bootstraps && replicas.isEmpty && tombstones.isEmpty
                && connections.listed.keys.allSatisfy { $0 >= id }
    }

    private func tell(_ warning: String?, isProblem: Bool = false) {
        if let warning, warning != placement.warning { logger.log(level: isProblem ? .error : .notice, "\(warning)") }
        (placement.warning, placement.problem) = (warning, isProblem ? warning : nil)
    }

    /// Asks all hosts about each group, which wakes none.
    private func survey(_ names: [String], _ done: @escaping @Sendable ([Reports], _ silent: [NodeID]) -> Void) {
        let found = Locked((reports: [Reports](repeating: [], count: names.count), silent: Set<NodeID>()))
        let all = Countdown(on: loop) {
            let (reports, silent) = found.withLock { $0 }
            done(reports, silent.sorted())
        }
        for (index, name) in names.enumerated() {
            let answered = all.add()
            connections.askAll(.inquire, name) { reports, failures in
                found.withLock {
                    $0.reports[index] = reports
                    $0.silent.formUnion(failures.keys)
                }
                answered()
            }
        }
        all.begin()
    }

    /// Creates the groups of a new service. Returns false if the service exists.
    ///
    /// An empty group in the place of a lost one would answer wrongly. So this begins only if all hosts answer and none has
    /// ever had any of the groups, and only the directory that has begun it continues it.
    private func found(_ layout: GroupLayout, _ reports: [Reports], silent: [NodeID], _ all: Countdown) -> Bool {
        let unknown = reports.indices.filter { reports[$0].allSatisfy { $0.report.knowledge == .unknown } }
        if unknown.isEmpty { (memory.isFounding, memory.firstStart) = (false, nil) }
        // A restored service is never new, even if the hosts that should have its groups are empty.
        guard generation.id == 0, unknown.count == reports.count || memory.isFounding else { return false }
        placement.dueAt = loop.now
        // A host that has called during the survey was not asked.
        let unheard = connections.sortedPeers.filter { peer in
            peer.beat == nil || !reports.allSatisfy { $0.contains { $0.host == peer.id } }
        }
        let awaited = Set(silent + unheard.map(\.id)).sorted()
        if let other = connections.sortedPeers.first(where: { $0.beat?.groupCount ?? reports.count != reports.count }) {
            tell(
                "host \(other.id) has a groupCount of \(other.beat?.groupCount ?? 0), and this one of \(reports.count); run the same service on all hosts",
                isProblem: true)
        } else if !awaited.isEmpty {
            tell("waiting for the hosts \(awaited): no other host has the groups of actors")
        } else if !isFounder {
            // A lower host has answered during the survey, and may be about to create them.
            guard isPlanner else { return true }
            // Just after their starts, the lowest host may not plan because its last beat names unreachable hosts.
            let lowest = connections.sortedPeers.first { $0.id < id }
            if let lowest, let beat = lowest.beat, beat.isStalled || !beat.unreachable.isEmpty {
                tell("waiting until host \(lowest.id) reaches all others: no host has the groups of actors")
                return true
            }
            tell(
                "no host has the groups of actors; bring their disks back, or restore a backup. For a new service, start the host with the lowest id with bootstrap",
                isProblem: true)
        } else if connections.peers.isEmpty, connections.beatCount < Self.beatsUntilCalled {
            // The service may have grown from this host, which has forgotten the others with its disk.
            tell("waiting a moment for calls from the hosts of an existing service")
        } else {
            tell("creating \(unknown.count) empty groups for a new service")
            memory.makeDurable()
            memory.isFounding = true
            let (founders, begun) = (
                placementRules(layout, isFounding: true).founders(ofGroups: reports.count), all.add()
            )
            memory.flush { [self] in
                for index in unknown {
                    let voters = FoundingRules.claimed(in: reports[index])?.voters ?? founders[index]
                    create(layout.names[index], on: voters, within: Self.changeTimeout, call(all))
                }
                begun()
            }
        }
        return true
    }

    private func call(_ all: Countdown) -> HostCall {
        HostCall { [self, ended = all.add()] result in
            if let error = result.failure, !isStopping {
                logger.warning("a group of actors could not be created, and is tried again: \(error.message)")
                placement.dueAt = loop.now + patience / 2
            }
            ended()
        }
    }
}
