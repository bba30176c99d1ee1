internal import RaftAdminTool

/// An operator maintains single nodes in three data centers, while links break, zones are corrected and disks fill. All
/// checks of a `Simulation` apply, too. The same seed gives the same run.
package final class MaintenanceSimulation {
    private static let episodeCount = 3

    private let world: Simulation
    private var random: RandomSource

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        var random = RandomSource(seed: seed ^ 0x6D61_696E)
        var profile = SimulationProfile(seed: seed, nodeCount: random.pick([3, 3, 4, 5, 5]), name: .calm)
        profile.spareCount = 0
        profile.leaseWindow = nil
        profile.slowdown = .nothing
        profile.layout = ClusterLayout(
            zoneCount: 3, durableZones: random.pick([1, 2]), witness: random.pick([0, 0, 3]),
            delays: [5_000_000, 30_000_000, 40_000_000])
        profile.configuration = Configuration(id: 1, cluster: profile.configuration.cluster)
        profile.variation = 0
        profile.makesSnapshots = false
        profile.preferences = []
        profile.workload.clientCount = 2
        profile.workload.sessionClientCount = 0
        profile.workload.padding = 0
        profile.workload.pause = 200_000_000...900_000_000
        profile.preparesSegments = true
        world = try Simulation(seed: seed, profile: profile, onLine: onLine)
        self.random = random
    }

    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.say("\(world.profile.nodeCount) voters; \(world.profile.layout)")
        world.begin()
        for _ in 0..<Self.episodeCount {
            try world.commitWrite(among: world.nodes, "L2", "a sound cluster commits nothing")
            try pick([breakLinks, breakLinks, correctZone, fillDisks])()
        }
        try awaitNearLeader()
        world.workload.isActive = false
        try world.run(for: .seconds(4))
        try world.converge(world.nodes, "L4", "the logs did not converge")
        try world.checkHistory()
        let workload = world.workload
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: world.scheduler.now,
            acknowledged: workload.acknowledgedCount, reads: workload.readCount, unknown: workload.unknownCount,
            committed: world.checker.committed.count, faults: Self.episodeCount,
            highestTerm: world.checker.termHighest, marks: world.tally.marks, trace: world.trace)
    }

    private func pick<Value>(_ values: [Value]) -> Value { random.pick(values) }

    private var leader: SimulatedNode? {
        world.nodes.filter { $0.role == .leader }.max { $0.term < $1.term }
    }

    // MARK: Episodes

    private func breakLinks() throws {
        var cut: [(from: NodeID, to: NodeID)] = []
        for _ in 0..<pick([1, 1, 2, 3]) {
            let ends = world.nodes.shuffled(using: &random).map(\.id)
            cut.append((ends[0], ends[1]))
            if pick([true, true, false]) { cut.append((ends[1], ends[0])) }
        }
        world.breakLinks(cut)
        // No check can know of a link that has only just broken.
        try world.run(for: .seconds(pick([8, 15, 30])))
        try restartAnyNode()
        world.breakLinks([])
    }

    private func correctZone() throws {
        let node = pick(world.nodes)
        let zone = "zone-\(pick([1, 2, 3, 4]))"
        world.say("node \(node.id) is recorded in \(zone)")
        leader?.change(.zone(node.id, zone))
        try world.run(for: .seconds(pick([1, 8])))
        try restartAnyNode()
    }

    /// N3: once all disks are full, in whichever order, a leader tells its clients not to wait.
    private func fillDisks() throws {
        for node in world.nodes.shuffled(using: &random) {
            world.say("the disk of node \(node.id) is full")
            node.fillDisk(leaving: 0)
            for _ in 0..<pick([1, 10, 30]) { try writeMuch() }
        }
        for _ in 0..<30 { try writeMuch() }
        var refusal = try temporaryRefusal()
        if refusal != nil, awaitsFullFollower() {
            // The leader gives up on a silent voter after two seconds, which is well before a write's timeout.
            try world.run(for: .seconds(3))
            refusal = try temporaryRefusal()
        }
        if let refusal {
            throw world.failed("N3", "all disks are full, but a client would repeat its write: \(refusal)")
        }
        for node in world.nodes { node.freeDisk() }
    }

    /// Tries a write at a full leader. Returns the refusal if a client would repeat the write.
    private func temporaryRefusal() throws -> RaftError? {
        guard let leader, leader.node?.status.logShortage != nil, let error = try world.failure(ofWriteAt: leader),
            error.code == .outOfSpace, !error.isQuorumFull, !waitsForZone(leader)
        else { return nil }
        return error
    }

    /// A full follower may be unable to store a new leader's term, and then it does not answer. At first the leader cannot
    /// tell it from a slow voter that has room and could take over.
    private func awaitsFullFollower() -> Bool {
        guard let status = leader?.node?.status else { return false }
        let unknown = status.peers.filter { $0.matchIndex == 0 }.map(\.id)
        return world.nodes.contains { unknown.contains($0.id) && $0.node?.status.logShortage != nil }
    }

    /// Writes wait while they lack a zone for their copies. The other voters then store nothing, so they never notice that
    /// their disks are full.
    private func waitsForZone(_ leader: SimulatedNode) -> Bool {
        guard let configuration = leader.node?.status.configuration, configuration.policy.durableZones > 1 else {
            return false
        }
        let withRoom = world.nodes.filter { $0.node?.status.logShortage == nil && !configuration.isWitness($0.id) }
        let zones = Set((withRoom + [leader]).compactMap { configuration.zone(of: $0.id) })
        return !withRoom.isEmpty && zones.count < configuration.policy.durableZones
    }

    private func writeMuch() throws {
        if let leader { _ = try world.failure(ofWriteAt: leader, byteCount: 2000) }
        try world.run(for: .milliseconds(300))
    }

    // MARK: Checks

    /// O1: the others commit without a node that `raft member may-stop` lets stop.
    private func restartAnyNode() throws {
        let answers = world.nodes.compactMap(\.node).map { MemberStatus($0.status) }
        let allowed = world.nodes.filter { answers.refusal(ofStopping: $0.id) == nil }
        guard !allowed.isEmpty else { return }
        let node = pick(allowed)
        world.say("the operator stops node \(node.id)")
        node.crash(losingPower: pick([true, false]))
        try world.commitWrite(
            among: world.nodes, "O1", "node \(node.id) was allowed to stop, but nothing is committed without it")
        node.start()
    }

    /// Invariant L20: On a sound network, leadership leaves a voter that is far from a quorum, and then stays.
    private func awaitNearLeader() throws {
        let distances = world.distances(among: world.nodes)
        let able = world.nodes.filter { !$0.settings.environment.isWitness }.map(\.id)
        func isSettled() -> Bool {
            world.leader(of: world.nodes).map { !distances.isFar($0.id, comparedWith: able) } ?? false
        }
        try world.run(for: .seconds(10))
        // A member that has lost the leadership through a fault is on probation for some minutes.
        let deadline = world.scheduler.now + .seconds(300)
        while !isSettled() {
            guard world.scheduler.now < deadline else { throw world.failed("L20", "a far node keeps leading") }
            try world.run(for: .seconds(1))
        }
        let term = leader?.term
        try world.run(for: .seconds(30))
        guard leader?.term == term else { throw world.failed("L20", "a near leader did not stay") }
    }
}

extension SimulatedNode {
    fileprivate var term: Term { node?.withStatus(\.currentTerm) ?? 0 }
}
