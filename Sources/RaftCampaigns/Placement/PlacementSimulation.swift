internal import Raft
internal import RaftGroups

/// Brings the hosts of a service of actors into a random state, turns the planner on, and adds faults. Every group must
/// become healthy (H12), and no step may make one less safe (H13). The same seed gives the same run.
package final class PlacementSimulation: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.

    /// What is wrong with a host for the rest of the run.
    enum Defect: CaseIterable { case lost, hungDisk, smallDisk }

    static let replicaCount = 3
    /// How long the planner may act on what was true before a fault began or ended.
    private static let noticeTime = Duration.seconds(20)

    let world: HostSimulation
    let layout: GroupLayout
    private var defects: [NodeID: Defect] = [:]
    /// The last voters that each group has committed.
    private var voters: [String: (entry: LogIndex, ids: [NodeID])] = [:]
    private var calmFrom = Instant.zero

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) {
        world = HostSimulation(seed: seed, onLine: onLine)
        layout = GroupLayout(groupCount: world.pick([2, 5, 11]), replicaCount: Self.replicaCount, bootstraps: true)
        // Those checks know one disk for each host.
        world.safety = nil
        (world.settings.layout, world.settings.replacesHostsAfter) = (layout, .seconds(20))
        world.template.snapshotPolicy = SnapshotPolicy(entryCount: 10, logBytes: nil)
        world.template.maximumKeptEntries = world.pick([0, 0, 100])
        for host in world.hosts { world.zones[host.id] = world.random.next() % 4 }
    }

    /// - Throws: a ``Violation``.
    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.watch()
        world.settings.movesActorGroups = false
        try begin()
        call()
        for _ in 0..<world.pick([0, 3, 8]) { try disarrange() }
        try interruptMoves()
        world.say("the planner begins")
        world.settings.movesActorGroups = true
        for host in world.hosts { host.start() }
        (calmFrom, voters) = (world.scheduler.now + .seconds(4), [:])
        watchVoters()
        for _ in 0..<world.pick([1, 4, 8]) {
            try world.run(for: .milliseconds(world.pick([100, 3000, 8000, 30_000])))
            if world.pick([true, false]) { try addDefect() } else { disturb() }
        }
        try world.run(for: .seconds(10))
        try world.wait("H12", within: .seconds(900), misplaced)
        // Whoever plans now must still be able to.
        try addDefect()
        try world.wait("H12", within: .seconds(900), misplaced)
        try world.run(for: .seconds(20))
        if let host = sound.last(where: isDispensable) {
            fault("the disk of host \(host.id) is lost")
            host.loseDisk()
            host.start()
        }
        try world.wait("H12", within: .seconds(900), misplaced)
        return world.report()
    }

    private func call() {
        let name = world.pick(layout.names)
        if let node = leader(of: name) {
            if world.random.next() % 4 == 0 { world.read(name, node) {} } else { world.write(name, node) {} }
        }
        world.scheduler.schedule(after: world.time(upTo: 300), call)
    }

    // MARK: The truth

    private var sound: [SimulatedHost] { world.hosts.filter { defects[$0.id] == nil } }

    func leader(of name: String) -> RaftNode<Chain>? {
        world.hosts.filter(\.isAwake).compactMap { $0.host?.group(name)?.node }
            .filter { $0.withStatus { $0.role == .leader } }.max { $0.status.currentTerm < $1.status.currentTerm }
    }

    /// The members that run the replica which the leader knows, on a host that can write.
    private func healthy(in name: String, _ configuration: ClusterConfiguration) -> Set<NodeID> {
        let running = sound.filter { host in
            guard host.isAwake, let group = host.host?.group(name), let member = configuration.member(host.id) else {
                return false
            }
            return member.incarnation == group.incarnation && group.node.withStatus { $0.role != .stopped }
        }
        return Set(running.map(\.id))
    }

    /// Whether every group keeps its majority without this host, whichever change is under way.
    func isDispensable(_ host: SimulatedHost) -> Bool {
        layout.names.allSatisfy { name in
            guard let status = leader(of: name)?.status, let configuration = status.configuration,
                status.configurationID.index <= status.commitIndex
            else { return false }
            let left = healthy(in: name, configuration).subtracting([host.id])
            return configuration.voterSets.allSatisfy { $0.count(where: left.contains) > max($0.count / 2, 1) }
        }
    }

    private func misplaced() -> String? {
        let possibleZones = min(Set(sound.map { world.zone(of: $0.id) }).count, Self.replicaCount)
        for name in layout.names {
            guard let status = leader(of: name)?.status, let members = status.configuration else {
                return "group \(name) has no leader"
            }
            // A small disk may be large enough.
            let fitting = status.peers.filter { defects[$0.id] == .smallDisk && $0.lag == 0 && $0.isReachable }.map(
                \.id)
            let good = healthy(in: name, members).union(fitting + (defects[status.id] == .smallDisk ? [status.id] : []))
            guard !members.isJoint, members.learners.isEmpty, members.voters.count == Self.replicaCount,
                members.voters.allSatisfy(good.contains), Set(members.voters.map(world.zone)).count >= possibleZones
            else {
                let zones = world.hosts.map { "\($0.id) in \(world.zone(of: $0.id))" }
                return "group \(name) has \(members); healthy are \(good.sorted()), and the hosts are \(zones)"
            }
        }
        return sound.lazy.compactMap { host in host.host?.status.lack.map { "host \(host.id) is not ready: \($0)" } }
            .first
    }

    /// Compares how many more voters each group can lose, when it enters a joint configuration.
    private func watchVoters() {
        world.scheduler.schedule(after: 2_000_000 + world.time(upTo: 20), watchVoters)
        for name in layout.names {
            let found = leader(of: name)?.withStatus { status in
                status.configurationID.index > voters[name]?.entry ?? 0
                    ? (status.configurationID, status.configuration) : nil
            }
            guard case (let id, let members?)? = found, let new = members.voterSets.last else { continue }
            let old = voters.updateValue((id.index, new), forKey: name)?.ids ?? new
            guard old != new, world.scheduler.now >= calmFrom,
                !(old + new).contains(where: { defects[$0] == .smallDisk })
            else { continue }
            func spareCount(_ ids: [NodeID]) -> Int {
                let alive = ids.count { id in
                    guard defects[id] == nil, let group = world.host(id).host?.group(name) else { return false }
                    let known = members.member(id)?.incarnation ?? members.removed.last { $0.id == id }?.incarnation
                    return known == group.incarnation && group.node.withStatus { $0.role != .stopped }
                }
                return alive - ids.count / 2 - 1
            }
            if spareCount(new) < min(spareCount(old), 1) {
                world.fail("H13", "group \(name) has gone from the voters \(old) to \(new), and can lose fewer of them")
            }
        }
    }

    // MARK: Faults

    private func fault(_ text: String, lasting nanoseconds: Int64 = 0) {
        world.say("fault: \(text)")
        world.counts.faults += 1
        calmFrom = max(calmFrom, world.scheduler.now + .nanoseconds(nanoseconds) + Self.noticeTime)
    }

    private func addDefect() throws {
        // Often the host that plans.
        let (host, defect) = (world.pick([sound[0], world.pick(sound)]), world.pick(Defect.allCases))
        guard sound.count > Self.replicaCount, host.isAwake, isDispensable(host) else { return }
        fault("host \(host.id): \(defect)")
        (defects[host.id], host.isExcused) = (defect, true)
        switch defect {
        case .lost: host.crash(losingPower: true)
        case .hungDisk: host.hangDisk(nanoseconds: 100_000_000_000_000)
        case .smallDisk:
            // A host with a full log says so. One that has room only for that looks sound, and never opens a state.
            let isDeceptive = world.seed % 4 == 1
            host.loseDisk()
            if isDeceptive { host.hangingStartCount = .max }
            host.start()
            if isDeceptive { return }
            host.fileSystem.limitCapacity(host.fileSystem.byteCount + world.pick([0, 20_000]))
        }
    }

    /// A fault that passes.
    private func disturb() {
        let (host, duration) = (world.pick(sound), world.time(upTo: 9000))
        func later(_ body: @escaping () -> Void) { world.scheduler.schedule(after: duration, body) }
        switch world.random.next() % 4 {
        case 0:
            fault("host \(host.id) loses its power", lasting: duration)
            host.crash(losingPower: true)
            later { [self] in if defects[host.id] == nil { host.start() } }
        case 1:
            let cuts = Set(world.pick([world.hosts, [world.pick(world.hosts)]]).map { Set([host.id, $0.id]) })
                .filter { $0.count == 2 }
            fault("host \(host.id) is cut off from \(cuts.count) others", lasting: duration)
            world.wires.cuts.formUnion(cuts)
            later { [self] in world.wires.cuts.subtract(cuts) }
        case 2:
            fault("host \(host.id) is paused", lasting: duration)
            if let lifetime = host.lifetime { world.scheduler.pause(lifetime, nanoseconds: duration) }
        default:
            guard isDispensable(host) else { return }
            let name = world.pick(layout.names)
            fault("the state machine of group \(name) fails on host \(host.id)", lasting: duration)
            host.isExcused = true
            host.failingGroups.insert(name)
            if let node = leader(of: name) { world.write(name, node) {} }
            world.scheduler.schedule(after: 200_000_000) { host.failingGroups = [] }
        }
    }
}
