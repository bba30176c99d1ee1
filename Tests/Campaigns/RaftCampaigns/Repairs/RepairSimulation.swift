internal import Raft
internal import RaftStorage

/// Damages, stalls and silences one member after another, under load, and checks that the cluster repairs itself. All
/// checks of a ``Simulation`` apply, too. The same seed gives the same run.
package final class RepairSimulation {
    static let delay = Duration.seconds(3)
    /// How long a leader waits at least for a member that answers but stores nothing.
    private static let shortestStall = Duration.seconds(10)

    let world: Simulation
    var random: RandomSource
    /// Since when each node has been down on purpose, and when that has ended.
    var outages: [NodeID: (since: Instant, until: Instant?)] = [:]
    var removed: Set<NodeID> = []
    /// How many more leaders crash just after they have changed the configuration.
    var leaderCrashCount = 0
    /// Whether a wrong state has reached so many voters before its detection that no majority contradicts it.
    var isBeyondRepair = false
    /// The last entry on the disk of each node, and since when.
    private var stored: [NodeID: (index: LogIndex, since: Instant)] = [:]
    private var judged = LogID.zero
    private var appended = LogID.zero

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        var random = RandomSource(seed: seed ^ 0x7265_7061)
        func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
        var profile = SimulationProfile(seed: seed, nodeCount: pick([3, 3, 5]), name: .calm)
        (profile.spareCount, profile.leaseWindow, profile.slowdown) = (3, nil, .nothing)
        profile.layout = ClusterLayout(zoneCount: pick([0, 3, 3]), durableZones: pick([1, 2]), witness: pick([0, 3]))
        profile.configuration.heartbeatInterval = .milliseconds(100)
        profile.configuration.electionTimeout = .milliseconds(400)...(.milliseconds(800))
        profile.configuration.sessionTimeout = .seconds(3600)
        profile.configuration.steadyInterval = .milliseconds(pick([100, 500]))
        (profile.workload.clientCount, profile.workload.sessionClientCount, profile.workload.padding) = (2, 0, 0)
        profile.workload.pause = 50_000_000...600_000_000
        (profile.network.duplicatePerMille, profile.network.strayPerMille) = (pick([0, 100]), pick([0, 10]))
        profile.makesSnapshots = true
        // So small that a member which applies nothing asks for a pause.
        let budget = pick([nil, 100, 2000]).map {
            StateBudget(capacity: 0, maximumBacklogBytes: $0)
        }
        world = try Simulation(seed: seed, profile: profile, onLine: onLine)
        for node in world.nodes {
            (node.settings.maximumBackoff, node.flaw) = (.milliseconds(300), Locked(0))
            (node.settings.environment.trustsMajority, node.settings.environment.stateBudget) = (true, budget)
        }
        self.random = random
    }

    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.say("\(world.profile.nodeCount) voters; \(world.profile.layout)")
        world.begin()
        let spares = world.nodes.dropFirst(world.profile.nodeCount).map(\.id)
        for id in spares { try ask(.membership(.add(id, address: "simulated:\(id)"))) { $0.contains(id) } }
        for id in spares { try ask(.standby(.mark(id, true))) { $0.member(id)?.isStandby == true } }
        try ask(.standby(.delay(Self.delay))) { $0.policy.standbyDelay == Self.delay }
        let episodeCount = 4
        for episode in 1...episodeCount {
            try settle()
            leaderCrashCount = pick([0, 0, 1, 3])
            try pick([
                damage, damage, restoreOldCopy, silence, silence, dieWhileRejoining, doubtTogether, hang, spoilState,
            ])()
            if isBeyondRepair {
                try world.checkHistory(isCutShort: true)
                return report(faults: episode, excuse: .lostData)
            }
        }
        try settle()
        if pick([true, false]) { try removeWhileRejoining() }
        let (core, workload) = (world.nodes.filter { !removed.contains($0.id) }, world.workload)
        workload.isActive = false
        workload.beginAudit(writes: 10, through: core)
        try wait("L2", "ten writes and reads did not succeed") { workload.auditIsDone }
        try world.run(for: .seconds(4))
        try world.converge(core, "L4", "the logs did not converge")
        try world.checkHistory()
        return report(faults: episodeCount)
    }

    private func report(faults: Int, excuse: SimulationReport.Excuse? = nil) -> SimulationReport {
        let workload = world.workload
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: now, acknowledged: workload.acknowledgedCount,
            reads: workload.readCount, unknown: workload.unknownCount, committed: world.checker.committed.count,
            faults: faults, highestTerm: world.checker.termHighest, marks: world.tally.marks, trace: world.trace,
            excuse: excuse)
    }

    func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }
    var now: Instant { world.scheduler.now }
    var members: ClusterConfiguration? { world.checker.committedConfiguration }
    var leader: SimulatedNode? { world.nodes.last { $0.role == .leader } }
    var voters: [SimulatedNode] { world.nodes.filter { members?.isVoter($0.id) == true } }

    // MARK: Time

    func wait(_ invariant: String, _ what: String, until isDone: () throws -> Bool) throws {
        let deadline = now + .seconds(60)
        while try !isDone() {
            guard now < deadline else {
                throw world.failed(
                    invariant, "\(what): \(members?.description ?? ""); \(leader?.node?.status.repairs ?? [])")
            }
            try step()
        }
    }

    func pass(_ time: Duration) throws {
        let end = now + time
        while now < end { try step() }
    }

    private func step() throws {
        try world.step()
        if world.checker.committedMembers != judged { try judge() }
        guard let node = world.scheduler.lastNode.flatMap(world.node), let running = node.node else { return }
        if node.settings.environment.isRejoining { try node.discardDamagedData() }
        let (id, durable) = running.withStatus { ($0.role == .leader ? $0.configurationID : .zero, $0.durableIndex) }
        if stored[node.id]?.index != durable { stored[node.id] = (durable, now) }
        guard id > appended else { return }
        appended = id
        guard leaderCrashCount > 0, pick([true, false]) else { return }
        leaderCrashCount -= 1
        world.scheduler.schedule(after: pick([0, 500_000, 2_000_000, 20_000_000])) {
            guard node.isUp, !node.isRotten else { return }
            node.crash(losingPower: true)
            node.start()
        }
    }

    func ask(_ request: ConfigurationRequest, until isDone: (ClusterConfiguration) -> Bool) throws {
        var next = now
        try wait("L4", "\(request) was not done") {
            if members.map(isDone) == true { return true }
            if now >= next {
                leader?.change(request)
                next = now + .milliseconds(200)
            }
            return false
        }
    }

    // MARK: Checks

    /// Invariant I40: A standby replaces only a member of its kind and zone that has failed for the delay, and none
    /// during a pause.
    ///
    /// Invariant I42: A rejoin neither begins a cluster nor undoes a removal.
    private func judge() throws {
        let before = world.checker.configurations[judged]
        judged = world.checker.committedMembers
        guard let members, let before else { return }
        if let id = removed.first(where: members.contains) { throw world.failed("I42", "removed node \(id) is back") }
        guard members.isJoint, !before.isJoint else { return }
        for new in voters where before.member(new.id)?.isStandby == true {
            let old = world.nodes.first {
                members.member($0.id)?.isStandby == true && before.member($0.id)?.isStandby == false
            }
            guard let old, old.place == new.place, !members.policy.areStandbysPaused, wasDown(old) || hasStalled(old)
            else { throw world.failed("I40", "standby \(new.id) got a vote without cause: \(members)") }
        }
    }

    private func wasDown(_ node: SimulatedNode) -> Bool {
        guard let outage = outages[node.id] else { return false }
        // A leader notices a return only with its next attempt to connect.
        return (outage.until.map { $0 + .seconds(1) } ?? now) - outage.since >= Self.delay - .milliseconds(500)
    }

    /// Whether a node stores nothing because it waits for the repair of its state, with a full backlog.
    private func hasStalled(_ node: SimulatedNode) -> Bool {
        guard node.isFlawed, let stored = stored[node.id] else { return false }
        return stored.index.rawValue < world.checker.committed.count
            && now - stored.since >= Self.shortestStall - .milliseconds(500)
    }

    /// Waits until every node is a member again, the voters are in their first places, and all others are standbys.
    ///
    /// Invariant L18: Without an operator, every member returns in its role, and each zone has as many voters and
    /// witnesses as before.
    private func settle() throws {
        let places = world.nodes.prefix(world.profile.nodeCount).map(\.place).sorted()
        try wait("L18", "the cluster has not repaired itself") {
            guard let members, !members.isJoint, !world.nodes.contains(where: \.settings.environment.isRejoining) else {
                return false
            }
            return world.nodes.allSatisfy { node in
                guard let status = node.node?.status, let member = members.member(node.id) else { return false }
                return status.configurationID == judged && status.commitIndex.rawValue == world.checker.committed.count
                    && member.incarnation == status.incarnation && member.zone == node.settings.zone
                    && member.isStandby != members.isVoter(node.id)
            } && voters.map(\.place).sorted() == places
        }
        leaderCrashCount = 0
        try pass(.seconds(1))
        try wait("L1", "no leader") { world.leader(of: world.nodes) != nil }
        outages = [:]
    }
}

extension SimulatedNode {
    /// Its true zone and kind.
    var place: String { "\(settings.zone ?? "")\(settings.environment.isWitness ? " witness" : "")" }

    var isFlawed: Bool { flaw?.withLock { $0 != 0 } ?? false }

    var damagedData: DamagedData { DamagedData(in: path, cluster: settings.cluster, node: id, fileSystem: fileSystem) }

    /// Invariant I41: Data that was set aside is deleted in the end, but only when the new incarnation has all
    /// committed entries that it held.
    fileprivate func discardDamagedData() throws {
        guard let status = node?.status, try damagedData.discard(ifReplacedBy: status, now: 0) else { return }
        settings.environment.isRejoining = false
        let had = zip(checker.lost[id]?.entries ?? [], checker.committed).prefix { $0.prefix == $1.prefix }.count
        if max(checker.mirrors[id]?.entries.count ?? 0, Int(checker.snapshotEnd(of: id).rawValue)) < had {
            checker.fail("I41", "node \(id) deleted its old data before it had entry \(had) again")
        }
        if fileSystem.snapshot().keys.contains(where: { $0.hasPrefix(damagedData.path) }) {
            checker.fail("I41", "node \(id) keeps its old data for ever")
        }
    }
}
