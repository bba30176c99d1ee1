internal import Raft

/// Lets impatient callers offer a slow state machine many times what it can apply, and times the recovery. The same seed gives
/// the same run.
package final class OverloadSimulation {
    private enum Fault: CaseIterable { case nothing, handover, lostLeader }

    private static let loadTime = Duration.seconds(4)
    private static let recoveryTime = Duration.seconds(2)
    private static let tick = Duration.milliseconds(10)

    private let callers: OverloadCallers
    private let world: Simulation
    private var random: RandomSource

    package init(seed: UInt64, onLine: (@Sendable (String) -> Void)? = nil) throws {
        random = RandomSource(seed: seed ^ 0x6C6F_6164)
        var profile = SimulationProfile(seed: seed, nodeCount: random.pick([3, 3, 5]), name: .calm)
        profile.leaseWindow = nil
        profile.slowdown = .nothing
        profile.layout = ClusterLayout(witness: 0)
        profile.configuration = Configuration(id: 1, cluster: profile.configuration.cluster)
        profile.makesSnapshots = false
        callers = OverloadCallers(price: .milliseconds(random.pick([1, 2, 5, 10])))
        world = try Simulation(seed: seed, profile: profile, guest: callers, onLine: onLine)
        world.tally.sessions = nil
        for node in world.nodes { node.isProgramCorrect = true }
    }

    /// Invariant L23: Whatever impatient callers have offered, a write at any member succeeds within two seconds after they have
    /// left. Meanwhile they get at least half of what the state machine can apply.
    package func run() throws -> SimulationReport {
        defer { world.end() }
        world.begin()
        try awaitWrites(within: .seconds(30), "the cluster does not start")
        let factor = random.pick([2, 5, 20])
        let timeout = Duration.milliseconds(random.pick([250, 500, 1000]))
        let proposalShare: UInt64 = random.pick([0, 0, 50, 100])
        let fault = random.pick(Fault.allCases)
        world.say(
            "\(callers.price) for a command; \(factor) times that load; timeout \(timeout); \(proposalShare) % proposals; \(fault)"
        )

        let before = callers.counts.acknowledged
        let tickCount = Int(Self.loadTime / Self.tick)
        for tick in 0..<tickCount {
            for _ in 0..<factor * Int(Self.tick / callers.price) {
                let proposes = random.next() % 100 < proposalShare
                callers.call(at: random.pick(world.nodes).id, proposes: proposes, timeout: timeout)
            }
            if tick == tickCount / 4 { strike(fault) }
            try pass(Self.tick)
        }
        let share = callers.price * (callers.counts.acknowledged - before) / Self.loadTime
        world.say("the callers have got \(Int(share * 100)) % of the capacity")
        if fault == .nothing, share < 0.5 {
            throw world.failed("L23", "only \(Int(share * 100)) % of the work was useful")
        }
        try pass(timeout)
        try awaitWrites(within: Self.recoveryTime, "the overload outlasts its load")
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: now, acknowledged: callers.counts.acknowledged, reads: 0,
            unknown: callers.counts.unknown, committed: world.checker.committed.count,
            faults: fault == .nothing ? 0 : 1,
            highestTerm: world.checker.termHighest, marks: world.tally.marks, trace: world.trace)
    }

    private var now: Instant { world.scheduler.now }

    private func strike(_ fault: Fault) {
        guard let leader = callers.leader.flatMap(world.node) else { return }
        switch fault {
        case .nothing: break
        case .handover: leader.node?.transferLeadership(to: nil)
        case .lostLeader: leader.crash(losingPower: false)
        }
    }

    private func awaitWrites(within limit: Duration, _ what: String) throws {
        let running = world.nodes.map(\.id).filter { callers.nodes[$0] != nil }
        let answeredCount = Locked(0)
        for id in running {
            callers.call(at: id, proposes: false, timeout: limit) { answeredCount.withLock { $0 += 1 } }
        }
        let deadline = now + limit
        while answeredCount.withLock({ $0 }) < running.count {
            guard now < deadline else { throw world.failed("L23", what) }
            try pass(Self.tick)
        }
    }

    private func pass(_ time: Duration) throws {
        let end = now + time
        world.scheduler.schedule(after: time.nanoseconds) {}
        while now < end { try world.step() }
    }
}
