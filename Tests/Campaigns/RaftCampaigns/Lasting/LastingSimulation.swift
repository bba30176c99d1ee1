internal import Raft

/// Three or five single nodes in three zones, with callers at each, under faults that last or recur. A
/// ``LeadershipChecker`` judges while the faults go on. All checks of a ``Simulation`` apply, too. The same seed gives
/// the same run.
package final class LastingSimulation {
    private let world: Simulation
    private var plan: LastingPlan
    private var random: RandomSource
    private var isCalling = true
    /// The writes that have been judged since the last look.
    private var writes: [(node: NodeID, isQuick: Bool)] = []

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        plan = LastingPlan(seed: seed)
        random = RandomSource(seed: seed ^ 0x6361_6C6C)
        world = try Simulation(seed: seed, profile: plan.profile, onLine: onLine)
    }

    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.begin()
        try world.commitWrite(among: world.nodes, "L2", "a sound cluster commits nothing")
        for node in world.nodes where !node.settings.environment.isWitness { callLater(at: node) }
        // Some faults begin before the leadership has found the best voter.
        try world.run(for: plan.time(10_000..<30_000))
        try world.commitWrite(among: world.nodes, "L2", "a sound cluster commits nothing")
        let faultCount = try runWithFaults()
        try world.commitWrite(among: world.nodes, "L2", "nothing is committed after the faults have ended")
        isCalling = false
        try world.run(for: .seconds(4))
        try world.converge(world.nodes, "L4", "the logs did not converge")
        try world.checkHistory()
        let workload = world.workload
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: world.scheduler.now,
            acknowledged: workload.acknowledgedCount, reads: workload.readCount, unknown: workload.unknownCount,
            committed: world.checker.committed.count, faults: faultCount, highestTerm: world.checker.termHighest,
            marks: world.tally.marks, trace: world.trace)
    }

    /// Returns the number of faults.
    private func runWithFaults() throws -> Int {
        while leader == nil { try world.step() }
        guard let first = leader, let members = world.checker.committedConfiguration else { return 0 }
        let truth = truth(of: plan.faults(in: members, leader: first.id), in: members)
        describe(truth, leader: first.id)
        let faults = LastingFaults(scheduler: world.scheduler, network: world.network, nodes: world.nodes) {
            [world] in world.say($0)
        }
        defer { faults.end() }
        for (position, fault) in truth.faults.enumerated() {
            let delay = position == 0 ? .zero : plan.time(0..<20_000)
            world.scheduler.schedule(after: delay.nanoseconds) { faults.begin(fault) }
        }
        var checker = LeadershipChecker(truth, leader: first)
        let begin = world.scheduler.now
        let end = begin + plan.duration(of: truth.faults)
        writes = []
        while world.scheduler.now < end {
            try world.run(for: LeadershipChecker.interval)
            try judge(by: &checker, at: world.scheduler.now - begin, truth.faults)
        }
        return truth.faults.count
    }

    private func truth(of faults: [LastingFault], in members: ClusterConfiguration) -> LastingTruth {
        let distances = world.distances(among: world.nodes)
        let able = members.voters.filter { !members.isWitness($0) }
        return LastingTruth(
            members: members, faults: faults, near: able.filter { distances.isNear($0, comparedWith: able) },
            busyZone: busyZone)
    }

    private func describe(_ truth: LastingTruth, leader: NodeID) {
        let preferences = truth.members.voters.map { "\($0) \(truth.members.preference(of: $0))" }
        world.say("plan: \(world.profile.layout); \(preferences.joined(separator: ", "))")
        world.say("plan: node \(leader) leads; most writes come from \(busyZone ?? "no zone"); faults \(truth.faults)")
        world.say(
            "plan: sound \(truth.soundVoters), stable \(truth.stableVoters), exposed \(truth.exposedVoters), near \(truth.near)"
        )
    }

    private var leader: LeadershipChecker.Leader? {
        world.nodes.compactMap { node in node.termAsLeader.map { LeadershipChecker.Leader(id: node.id, term: $0) } }
            .max { $0.term < $1.term }
    }

    private func judge(by checker: inout LeadershipChecker, at now: Duration, _ faults: [LastingFault]) throws {
        let leader = leader
        let reachesAll = leader.map { leader in world.nodes.allSatisfy { world.network.reaches(leader.id, $0.id) } }
        defer { writes = [] }
        do throws(Violation) {
            try checker.look(leader: leader, reachesAll: reachesAll ?? false, at: now)
            for write in writes { try checker.wrote(at: write.node, isQuick: write.isQuick, at: now) }
        } catch {
            throw world.failed(error.invariant, "\(error.text); faults \(faults)")
        }
    }

    // MARK: Callers

    private var busyZone: String? { plan.busyMember.flatMap(world.node)?.settings.zone }

    /// A caller writes every second or two, whatever became of its earlier writes. A quarter of the writes are large.
    private func callLater(at node: SimulatedNode) {
        let pause = Int64(1_000_000_000 + random.next() % 1_000_000_000)
        world.scheduler.schedule(after: node.settings.zone == busyZone ? pause / 10 : pause) { [self] in
            guard isCalling else { return }
            let isDone = Locked(false)
            let byteCount = random.next() % 4 == 0 ? LastingPlan.largeWriteBytes : 0
            world.workload.write(byteCount: byteCount, through: node, within: .seconds(3)) {
                isDone.withLock { $0 = true }
            }
            world.scheduler.schedule(after: LeadershipChecker.quickWrite.nanoseconds) { [self] in
                writes.append((node.id, isDone.withLock { $0 }))
            }
            callLater(at: node)
        }
    }
}
